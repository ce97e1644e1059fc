"""A local cluster with a recorder and a busy writer."""

import contextlib
import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time

from Harness.client import CONNECTION_ERRORS, APIError, Client
from Harness.process import Process
from Harness.wait import LIMIT, until
from manifests import cm

WRITES_PER_SECOND = 4
CONFIGURATION = os.path.join(os.path.dirname(__file__), "cluster.conf")


def enter_network_namespace():
    if not os.environ.pop("REPORTS_UNSHARED", None):
        os.execvpe(
            "unshare",
            ["unshare", "-n", sys.executable, "-B", *sys.argv],
            {**os.environ, "REPORTS_UNSHARED": "1"},
        )
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)


def run(command):
    """Return the exit code (124 on a timeout), standard output and standard error."""
    p = subprocess.Popen(
        command,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
        start_new_session=True,
    )
    try:
        out, err = p.communicate(timeout=LIMIT)
        return p.returncode, out, err
    except subprocess.TimeoutExpired:
        os.killpg(p.pid, signal.SIGKILL)
        return (124, *p.communicate())


def output(*command):
    """Returns the standard output of a command that must succeed."""
    code, out, err = run(command)
    if code:
        raise RuntimeError(f"{' '.join(command)} exited with {code}: {err}")
    return out


class BusyWriter(threading.Thread):
    """Updates ConfigMaps in the namespace `busy`, as a service account."""

    PATH = "/api/v1/namespaces/busy/configmaps"
    OBJECTS = 5

    def __init__(self, api):
        super().__init__(daemon=True)
        create = ("kubectl", "-n", "busy", "create")
        output(*create, "namespace", "busy")
        output(*create, "serviceaccount", "writer")
        output(*create, "rolebinding", "writer", "--clusterrole=edit", "--serviceaccount=busy:writer")
        token = output(*create, "token", "writer", "--duration=24h").strip()
        for index in range(self.OBJECTS):
            api.call("POST", self.PATH, cm(f"progress-{index}", offset=""))
        self.api = Client(api.url, api.ca, headers={"Authorization": f"Bearer {token}", "User-Agent": "busy-writer"})
        self.stopped = threading.Event()
        self.writes = self.errors = 0

    def run(self):
        due = time.monotonic()
        while not self.stopped.wait(due - time.monotonic()):
            due = time.monotonic() + 1 / WRITES_PER_SECOND
            path = f"{self.PATH}/progress-{self.writes % self.OBJECTS}"
            try:
                self.api.call("PATCH", path, {"data": {"offset": str(self.writes)}})
                self.writes += 1
            except (APIError, *CONNECTION_ERRORS):
                self.errors += 1


class EditLock:
    """Separates a guilty change from the edits of concurrent cases, which a recording would group with it."""

    QUIET_SECONDS = 1.1

    def __init__(self):
        self._entry = threading.Lock()
        self._in_flight = set()
        self._last_edit = 0

    @contextlib.contextmanager
    def shared(self):
        with self._entry:
            self._in_flight.add(threading.get_ident())
        try:
            yield
        finally:
            self._last_edit = time.monotonic()
            self._in_flight.remove(threading.get_ident())

    @contextlib.contextmanager
    def exclusive(self):
        with self._entry:
            until("other edits", lambda: not self._in_flight)
            time.sleep(max(0, self._last_edit + self.QUIET_SECONDS - time.monotonic()))
            yield
            time.sleep(self.QUIET_SECONDS)


class Testbed:
    """Runs in a temporary working directory. With `keep`, leaves the directories `server` and `recording` in `out`."""

    def __init__(self, binary, out, keep=False, configuration=CONFIGURATION, recorder_flags=()):
        self.configuration, self.recorder_flags = configuration, recorder_flags
        self.binary, self.out, self.keep = binary, out, keep
        self.edits = EditLock()

    def __enter__(self):
        self.directory = tempfile.mkdtemp(prefix="taffrail-reports-")
        self.home, self.recording = self.directory + "/.taffrail", self.directory + "/recording"
        os.chdir(self.directory)
        shutil.copy(self.configuration, self.directory)
        os.environ.update(KUBECONFIG=self.home + "/kubeconfig", KUBECACHEDIR=self.directory + "/cache")
        with contextlib.ExitStack() as stack:
            stack.callback(self._wipe)
            with open(self.out + "/cluster.log", "w") as log:
                if subprocess.run([self.binary, "up"], stdout=log, stderr=log, timeout=LIMIT).returncode:
                    sys.exit(f"The cluster did not start. See {log.name}.")
            if self.keep:
                stack.callback(self._save)
            url, pki = output("kubectl", "config", "view", "-o", "jsonpath={..server}"), self.home + "/pki"
            self.api = Client(url, pki + "/ca.crt", (pki + "/admin.crt", pki + "/admin.key"))
            record = [self.binary, "record", "--data", self.recording, *self.recorder_flags]
            self.recorder = Process(record, self.out + "/recorder")
            stack.callback(self.recorder.stop, signal.SIGTERM)
            self.recorder.printed("Recording")
            self.writer = BusyWriter(self.api)
            self.writer.start()
            stack.callback(self.writer.stopped.set)
            self._cleanup = stack.pop_all()
        return self

    def __exit__(self, *error):
        signal.signal(signal.SIGTERM, signal.SIG_IGN)
        signal.signal(signal.SIGINT, signal.SIG_IGN)
        self._cleanup.close()

    def revision(self):
        return int(self.api.call("GET", "/api/v1/namespaces?limit=1")["metadata"]["resourceVersion"])

    def events(self, *arguments):
        """Returns the events that `log list` selects in all namespaces."""
        lines = output(self.binary, "log", "list", "-A", "-o", "json", *arguments).splitlines()
        return [json.loads(line) for line in lines]

    def await_recorded(self, revision, *objects):
        """Waits until the recording has passed a revision of the cluster, and returns its own latest revision.

        Resources are recorded out of order, so without the busy writer, `objects` must name the write's object.
        """

        def latest():
            self.recorder.assert_running()
            return next(iter(self.events(*objects, "--data", self.recording, "--tail", "1")), {})

        return until("the recorder", latest, lambda event: resource_version(event) >= revision, pause=0.5)["revision"]

    def _save(self):
        output(self.binary, "down")
        for name, source in (("server", self.home + "/server-1"), ("recording", self.recording)):
            shutil.rmtree(f"{self.out}/{name}", ignore_errors=True)
            shutil.copytree(source, f"{self.out}/{name}")

    def _wipe(self):
        code, out, err = run([self.binary, "down", "--wipe"])
        os.chdir("/")
        if code:
            print(f"down failed in {self.directory}: {out}{err}", file=sys.stderr)
        else:
            shutil.rmtree(self.directory, ignore_errors=True)


def resource_version(event):
    """Returns the cluster's revision of a recorded event, or 0 if it has none."""
    return int(event.get("evidence", {}).get("resourceVersion", 0))
