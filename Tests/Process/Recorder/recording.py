"""A `taffrail record` process on a cluster of the corpus's harness, and the commands that read its directory."""
import json
import os
import pathlib
import signal
import sys
import uuid

sys.path[1:1] = [str(pathlib.Path(__file__).resolve().parents[1] / name) for name in ("Corpus", "TimelinePage")]

from harness import make, until


class Recording:
    def __init__(self, cluster, name, *flags):
        self.cluster, self.flags, self.data = cluster, flags, f"{cluster.directory}/{name}"
        self.log = pathlib.Path(self.data + ".log")

    def start(self, waits=True):
        with self.log.open("w") as log:
            self.process = self.cluster.start("taffrail", "record", "--data", self.data, *self.flags, stderr=log)
        if waits:
            self.printed(" Recording ")
        return self

    def printed(self, text, times=1):
        until(f"the recorder to print {text}", lambda: self.log.read_text().count(text) >= times or self.process.poll())
        assert self.log.read_text().count(text) >= times, self.log.read_text()

    def stop(self, number=signal.SIGKILL):
        self.process.send_signal(number)
        return self.process.wait()

    def run(self, arguments, status=0):
        result = self.cluster.run(f"taffrail {arguments} --data {self.data}")
        assert status in (None, result.returncode), f"{arguments}: {result.stdout}{result.stderr}"
        return result

    def lines(self, arguments):
        return [json.loads(line) for line in self.run(arguments + " -o json").stdout.splitlines()]

    def catch_up(self, namespace="default"):
        """Waits until a write that is made now has been recorded, and returns its revision."""
        name = f"mark-{uuid.uuid4().hex}"
        path = f"/api/v1/namespaces/{namespace}/configmaps?fieldManager={name}"
        self.cluster.api(path, "POST", make("ConfigMap", name, data={"a": "b"}))
        return until("the recorder", lambda: self.lines(f"log list configmaps/{namespace}/{name}"))[0]["revision"]


def restart_api_server(cluster, *flags):
    """Restarts upstream's API server on a compacted etcd, so that every earlier position gets 410."""
    path = f"{cluster.directory}/server/restart"
    pathlib.Path(path + ".new").write_text(" ".join(flags))
    os.rename(path + ".new", path)
    assert cluster.server.stdout.readline() == "ready\n"
