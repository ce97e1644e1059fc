"""A small Kubernetes client. Objects are dictionaries, in the namespace `default` unless stated."""

import base64
import json
import threading
import time

import requests

from Harness.wait import LIMIT

from .checks import Failure, report

# The API version of each kind, and whether it is namespaced.
KINDS = {
    "CSIDriver": ("storage.k8s.io/v1", False),
    "CSINode": ("storage.k8s.io/v1", False),
    "DeviceClass": ("resource.k8s.io/v1", False),
    "Event": ("v1", True),
    "Node": ("v1", False),
    "PersistentVolume": ("v1", False),
    "PersistentVolumeClaim": ("v1", True),
    "Pod": ("v1", True),
    "ResourceClaim": ("resource.k8s.io/v1", True),
    "ResourceSlice": ("resource.k8s.io/v1", False),
    "Secret": ("v1", True),
    "ServiceAccount": ("v1", True),
    "StatefulSet": ("apps/v1", True),
    "StorageClass": ("storage.k8s.io/v1", False),
    "TokenReview": ("authentication.k8s.io/v1", False),
    "VolumeAttachment": ("storage.k8s.io/v1", False),
}


def path_of(kind, namespace="default"):
    version, namespaced = KINDS[kind]
    plural = kind.lower() + ("es" if kind.endswith("s") else "s")
    scope = f"/namespaces/{namespace}" if namespaced else ""
    return f"/{'api' if version == 'v1' else 'apis'}/{version}{scope}/{plural}"


class API:
    def __init__(self, server, kubeconfig, directory):
        self._server, self._directory, self._local = server, directory, threading.local()
        fields = kubeconfig["clusters"][0]["cluster"] | kubeconfig["users"][0]["user"]
        for name in ("certificate-authority", "client-certificate", "client-key"):
            (directory / name).write_bytes(base64.b64decode(fields[f"{name}-data"]))

    def request(self, method, path, missing_ok=False, **options):
        if not hasattr(self._local, "session"):
            session = self._local.session = requests.Session()
            session.trust_env, session.verify = (
                False,
                str(self._directory / "certificate-authority"),
            )
            session.cert = (
                str(self._directory / "client-certificate"),
                str(self._directory / "client-key"),
            )
            # The server may close an idle connection.
            session.mount("https://", requests.adapters.HTTPAdapter(max_retries=2))
        response = self._local.session.request(method, self._server + path, timeout=LIMIT, **options)
        if not response.ok and not (missing_ok and response.status_code == 404):
            raise Failure(f"{method} {path}: {response.text}")
        return response

    def get(self, kind, name, namespace="default"):
        """Returns the object, or an empty dictionary if there is none."""
        response = self.request("GET", f"{path_of(kind, namespace)}/{name}", missing_ok=True)
        return response.json() if response.ok else {}

    def list(self, kind, **parameters):
        return self.request("GET", path_of(kind), params=parameters).json().get("items") or []

    def create(self, kind, name, namespace="default", metadata=None, **fields):
        body = {
            "apiVersion": KINDS[kind][0],
            "kind": kind,
            "metadata": {"name": name, **(metadata or {})},
        }
        return self.request("POST", path_of(kind, namespace), json=body | fields).json()

    def patch(self, kind, name, change):
        headers = {"Content-Type": "application/merge-patch+json"}
        self.request("PATCH", f"{path_of(kind)}/{name}", data=json.dumps(change), headers=headers)

    def delete(self, kind, name, force=False):
        options = {"gracePeriodSeconds": 0} if force else {}
        self.request("DELETE", f"{path_of(kind)}/{name}", missing_ok=True, json=options)

    def reconcile(self, kind, function):
        """Calls `function` with each object that changes, and with all after an error."""
        while True:
            try:
                with self.request("GET", path_of(kind), params={"watch": "true"}, stream=True) as events:
                    for line in events.iter_lines(chunk_size=None):
                        name = json.loads(line)["object"]["metadata"].get("name")
                        if name and (current := self.get(kind, name)):
                            function(current)
            except requests.RequestException:
                pass
            except (OSError, LookupError, Failure) as error:
                report(f"watching {kind} again after {error!r}")
            time.sleep(0.3)
