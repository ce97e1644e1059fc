"""A stand-in for k3s's volume provisioner."""

import contextlib
import threading
import time
from collections.abc import Callable
from typing import Any

from .client import CONNECTION_ERRORS, APIError, Client

_NAME = "rancher.io/local-path"
_VOLUMES = "/api/v1/persistentvolumes"


def start_provisioner(api: Client, is_running: Callable[[], bool]) -> None:
    """Creates the default StorageClass, and serves its claims in a thread while `is_running` holds."""

    def serve() -> None:
        while is_running():
            # A test may restart the API server.
            with contextlib.suppress(APIError, *CONNECTION_ERRORS):
                _reconcile(api)
            time.sleep(0.3)

    storage_class = {
        "metadata": {"name": "local-path", "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}},
        "provisioner": _NAME,
        "volumeBindingMode": "WaitForFirstConsumer",
    }
    api.call("POST", "/apis/storage.k8s.io/v1/storageclasses", storage_class)
    threading.Thread(target=serve, daemon=True).start()


def _reconcile(api: Client) -> None:
    for claim in api.call("GET", "/api/v1/persistentvolumeclaims")["items"]:
        provisioner = claim["metadata"].get("annotations", {}).get("volume.kubernetes.io/storage-provisioner")
        if provisioner == _NAME and not claim["spec"].get("volumeName"):
            api.request("POST", _VOLUMES, _volume(claim))
    for volume in api.call("GET", _VOLUMES)["items"]:
        if volume["status"].get("phase") == "Released":
            api.request("DELETE", f"{_VOLUMES}/{volume['metadata']['name']}")


def _volume(claim: dict[str, Any]) -> dict[str, Any]:
    """Returns a volume on the claim's selected node."""
    meta, spec = claim["metadata"], claim["spec"]
    node = {
        "key": "kubernetes.io/hostname",
        "operator": "In",
        "values": [meta["annotations"]["volume.kubernetes.io/selected-node"]],
    }
    return {
        "metadata": {"name": f"pvc-{meta['uid']}", "annotations": {"pv.kubernetes.io/provisioned-by": _NAME}},
        "spec": {
            "capacity": spec["resources"]["requests"],
            "accessModes": spec["accessModes"],
            "storageClassName": spec["storageClassName"],
            "persistentVolumeReclaimPolicy": "Delete",
            "hostPath": {"path": f"/storage/{meta['uid']}"},
            "nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [node]}]}},
            "claimRef": {key: meta[key] for key in ("namespace", "name", "uid")},
        },
    }
