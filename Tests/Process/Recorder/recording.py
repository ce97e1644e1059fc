"""A `taffrail record` process, and the commands that read its directory."""

import json
import re
import signal
import uuid

from Harness.wait import until
from objects import make


class Recording:
    def __init__(self, cluster, name, *flags):
        self.cluster, self.flags, self.data = cluster, flags, f"{cluster.directory}/{name}"

    def start(self, waits=True):
        self.process = self.cluster.start("taffrail", "record", "--data", self.data, *self.flags)
        if waits:
            self.printed(" Recording ")
        return self

    def printed(self, text, times=1):
        self.process.printed(re.escape(text), times)

    def stop(self, number=signal.SIGKILL):
        return self.process.stop(number)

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
        self.cluster.api.request("POST", path, make("ConfigMap", name, data={"a": "b"}))
        return self.await_object(f"configmaps/{namespace}/{name}")

    def await_object(self, reference):
        """Returns the revision of an object's first recorded write."""
        return until("the recorder", lambda: self.lines(f"log list {reference}"))[0]["revision"]
