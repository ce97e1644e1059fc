"""One side of the twin test: a one-node cluster, with a cache of its pods and Events."""
import collections
import http.client
import json
import pathlib
import socket
import subprocess
import threading
import time

SCRIPT = pathlib.Path(__file__).resolve().parent.parent / "Host" / "twin-cluster"
NAMESPACE = "/api/v1/namespaces/default"


class APIError(Exception):
    pass


class Connection(http.client.HTTPConnection):
    def __init__(self, path, timeout):
        super().__init__("localhost", timeout=timeout)
        self.path = path

    def connect(self):
        self.sock = socket.socket(socket.AF_UNIX)
        self.sock.connect(self.path)
        self.sock.settimeout(self.timeout)


class Side:
    def __init__(self, kind):
        """Begins to start the cluster; `kind` is "upstream" or "taffrail"."""
        self.kind = kind
        self.pods = {}
        self.events = collections.defaultdict(dict)
        self.process = subprocess.Popen(
            [SCRIPT, kind], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, start_new_session=True)

    def wait_until_ready(self):
        line = next((line for line in self.process.stdout if line.startswith("ready ")), None)
        if line is None:
            raise SystemExit(f"The {self.kind} cluster did not start.")
        self.socket = line.split(" ", 1)[1].strip()
        self.ready_at = time.monotonic()
        self.node = json.loads(self.request("GET", "/api/v1/nodes/one"))
        for resource, store in ("pods", self.store_pod), ("events", self.store_event):
            threading.Thread(target=self.watch, args=(resource, store), daemon=True).start()

    def stop(self):
        self.process.stdin.close()

    def request(self, method, path, body=None):
        connection = Connection(self.socket, timeout=120)
        media = "application/strategic-merge-patch+json" if method == "PATCH" else "application/json"
        try:
            connection.request(
                method, path if path.startswith("/") else f"{NAMESPACE}/{path}",
                None if body is None else json.dumps(body), {"Content-Type": media})
            response = connection.getresponse()
            text = response.read().decode(errors="backslashreplace")
        finally:
            connection.close()
        if response.status >= 300:
            raise APIError(f"{self.kind}: {method} {path}: {response.status} {text[:500]}")
        return text

    def create(self, item):
        self.request("POST", item["kind"].lower() + "s", {"apiVersion": "v1", **item})

    def store_pod(self, pod):
        self.pods[pod["metadata"]["name"]] = pod

    def store_event(self, event):
        self.events[event["involvedObject"].get("name")][event["metadata"]["name"]] = event

    def watch(self, resource, store):
        while not self.process.stdin.closed:
            connection = Connection(self.socket, timeout=None)
            try:
                connection.request("GET", f"{NAMESPACE}/{resource}?watch=true")
                for line in connection.getresponse():
                    change = json.loads(line)
                    if change.get("type") in ("ADDED", "MODIFIED"):
                        store(change["object"])
            except (OSError, ValueError, http.client.HTTPException):
                time.sleep(1)
            finally:
                connection.close()
