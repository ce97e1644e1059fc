"""One side of the twin test: a one-node cluster, with a cache of its pods and Events."""

import collections
import json
import pathlib
import subprocess
import threading
import time

from Harness.client import CONNECTION_ERRORS, APIError, Client

SCRIPT = pathlib.Path(__file__).resolve().parent.parent / "Host" / "twin-cluster"
NAMESPACE = "/api/v1/namespaces/default"


class Side:
    def __init__(self, kind, runtime=()):
        """Begins to start the cluster; `kind` is "upstream" or "taffrail", and `runtime` is as --runtime."""
        self.kind = kind
        self.pods = {}
        self.events = collections.defaultdict(dict)
        self.process = subprocess.Popen(
            [SCRIPT, kind, *runtime], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, start_new_session=True
        )

    def wait_until_ready(self):
        line = next((line for line in self.process.stdout if line.startswith("ready ")), None)
        if line is None:
            raise SystemExit(f"The {self.kind} cluster did not start.")
        self.api = Client("unix:" + line.split(" ", 1)[1].strip())
        self.ready_at = time.monotonic()
        self.node = json.loads(self.request("GET", "/api/v1/nodes/one"))
        for resource, store in ("pods", self.store_pod), ("events", self.store_event):
            threading.Thread(target=self.watch, args=(resource, store), daemon=True).start()

    def stop(self):
        self.process.stdin.close()

    def request(self, method, path, body=None):
        media = "application/strategic-merge-patch+json" if method == "PATCH" else "application/json"
        target = path if path.startswith("/") else f"{NAMESPACE}/{path}"
        response = self.api.request(method, target, body, {"Content-Type": media})
        if response.status >= 300:
            raise APIError(f"{self.kind}: {method} {path}: {response.status} {response.text[:500]}")
        return response.text

    def create(self, item):
        self.request("POST", item["kind"].lower() + "s", {"apiVersion": "v1", **item})

    def store_pod(self, pod):
        self.pods[pod["metadata"]["name"]] = pod

    def store_event(self, event):
        self.events[event["involvedObject"].get("name")][event["metadata"]["name"]] = event

    def watch(self, resource, store):
        while not self.process.stdin.closed:
            try:
                with self.api.stream("GET", f"{NAMESPACE}/{resource}?watch=true") as changes:
                    for change in map(json.loads, changes):
                        if change.get("type") in ("ADDED", "MODIFIED"):
                            store(change["object"])
            except (ValueError, *CONNECTION_ERRORS):
                time.sleep(1)
