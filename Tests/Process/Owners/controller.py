"""The requests of a simulated controller."""

import datetime


def now():
    return datetime.datetime.now(datetime.timezone.utc).strftime("%Y-%m-%dT%H:%M:%SZ")


def path_of(body):
    version, metadata = body["apiVersion"], body["metadata"]
    plural = (body["kind"].lower() + "s").replace("ys", "ies")
    prefix = "api" if version == "v1" else "apis"
    return f"/{prefix}/{version}/namespaces/{metadata['namespace']}/{plural}/{metadata['name']}"


def condition(kind, status, reason, message):
    return {"type": kind, "status": status, "reason": reason, "message": message}


def reconciling(message):
    return condition("Reconciling", "True", "Progressing", message)


class Controller:
    """Writes only when the test calls it. A subclass sets the field managers `manager` and `status_manager`."""

    def __init__(self, api):
        self.api = api

    def get(self, body):
        return self.api.call("GET", path_of(body))

    def apply(self, body):
        headers = {"Content-Type": "application/apply-patch+yaml"}
        self.api.call("PATCH", f"{path_of(body)}?fieldManager={self.manager}&force=true", body, headers)

    def report(self, body, *conditions, **fields):
        """Replaces the conditions in one status patch, and then sets the other fields in a second."""
        stamp = {"observedGeneration": body["metadata"]["generation"], "lastTransitionTime": now()}
        for status in conditions and {"conditions": [each | stamp for each in conditions]}, fields:
            if status:
                self.api.call("PATCH", f"{path_of(body)}/status?fieldManager={self.status_manager}", {"status": status})
