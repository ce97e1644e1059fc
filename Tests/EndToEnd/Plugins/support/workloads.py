"""Pods and claims of the scenarios, and observations of them."""

import hashlib

from drivers.plugin import KUBELET
from drivers.volumes import Volume

from .checks import check, expect
from .cluster import DRIVER, IMAGE


def claim_spec(storage_class=DRIVER, **fields):
    return {
        "storageClassName": storage_class,
        "accessModes": ["ReadWriteOnce"],
        "resources": {"requests": {"storage": "1Mi"}},
        **fields,
    }


def pod_spec(node, claims=(), container=None, **fields):
    """A pod that waits, with each claim at /CLAIM. Without a node, it may run anywhere."""
    container = {
        "name": "main",
        "image": IMAGE,
        "command": ["sh", "-c", "trap exit TERM; sleep 3600 & wait"],
        "volumeMounts": [{"name": claim, "mountPath": f"/{claim}"} for claim in claims],
        **(container or {}),
    }
    return {
        "nodeSelector": {"kubernetes.io/hostname": node} if node else {},
        "automountServiceAccountToken": False,
        "containers": [container],
        "volumes": [{"name": claim, "persistentVolumeClaim": {"claimName": claim}} for claim in claims],
        **fields,
    }


def inline_handle(uid):
    """Returns the handle that upstream's kubelet gives the pod's volume `inline`."""
    return "csi-" + hashlib.sha256(f"{uid}inline".encode()).hexdigest()


class Workloads:
    def __init__(self, cluster, host):
        self.cluster, self.api, self.host = cluster, cluster.api, host

    def create_pod(self, name, claims=(), **fields):
        return self.api.create("Pod", name, spec=pod_spec(self.host.name, claims, **fields))

    def create_with_claims(self, names, storage_class=DRIVER):
        """Creates for each name a claim, and a pod that uses it."""
        for name in names:
            self.api.create("PersistentVolumeClaim", name, spec=claim_spec(storage_class))
            self.create_pod(name, [name])

    def create_with_block_and_inline_volume(self, name):
        """Creates a claim and a pod with /dev/block and /inline. Returns the inline handle."""
        self.api.create("PersistentVolumeClaim", name, spec=claim_spec(volumeMode="Block"))
        container = {
            "volumeMounts": [{"name": "inline", "mountPath": "/inline"}],
            "volumeDevices": [{"name": name, "devicePath": "/dev/block"}],
        }
        spec = pod_spec(self.host.name, [name], container)
        spec["volumes"].append({"name": "inline", "csi": {"driver": DRIVER}})
        return inline_handle(self.api.create("Pod", name, spec=spec)["metadata"]["uid"])

    def delete(self, names, force=False):
        for name in names:
            self.api.delete("Pod", name, force)

    def running(self):
        """Returns the node of each pod whose container runs and that is not being deleted."""
        return {
            pod["metadata"]["name"]: pod["spec"]["nodeName"]
            for pod in self.api.list("Pod")
            if "deletionTimestamp" not in pod["metadata"]
            and any("running" in status["state"] for status in pod["status"].get("containerStatuses", []))
        }

    def await_running(self, description, names):
        check(description, set(), lambda: set(names) - set(self.running()))

    def shell(self, pod, script):
        return self.cluster.kubectl("exec", pod, "--", "sh", "-ec", script)

    def restarts(self, pod):
        return self.api.get("Pod", pod)["status"]["containerStatuses"][0]["restartCount"]

    def events(self, pod, reason):
        selector = f"involvedObject.name={pod},reason={reason}"
        return "\n".join(event["message"] for event in self.api.list("Event", fieldSelector=selector))

    def volume(self, name):
        return Volume(self.cluster.shared, name)

    def expand(self, claim, pod):
        """Expands the claim, and annotates its pod so that the kubelet notices at once."""
        change = {"spec": {"resources": {"requests": {"storage": "2Mi"}}}}
        self.api.patch("PersistentVolumeClaim", claim, change)
        check(
            f"the resizer expands {claim}",
            {"storage": "2Mi"},
            lambda: self.api.get("PersistentVolumeClaim", claim)["status"]["allocatedResources"],
        )
        self.api.patch("Pod", pod, {"metadata": {"annotations": {"expanded": "true"}}})

    def capacity(self, claim):
        return self.api.get("PersistentVolumeClaim", claim)["status"]["capacity"]["storage"]

    def uses(self, claims):
        """Returns what still ties the claims' volumes to this node, in the driver or in the API."""
        node, found = self.host.name, []
        status = self.api.get("Node", node)["status"]
        attachments = [attachment["spec"] for attachment in self.api.list("VolumeAttachment")]
        for claim in claims:
            volume = self.volume(claim)
            state, name = volume.state, f"kubernetes.io/csi/{DRIVER}^{volume.handle}"
            ties = {
                "attached": node in state["attached"],
                "staged": node in state["staged"],
                "published": node in state["published"].values(),
                "volumesInUse": name in status.get("volumesInUse", []),
                "volumesAttached": any(entry["name"] == name for entry in status.get("volumesAttached", [])),
                "VolumeAttachment": any(
                    (spec["nodeName"], spec["source"]["persistentVolumeName"]) == (node, f"pv-{claim}")
                    for spec in attachments
                ),
            }
            found += [f"{claim}: {tie}" for tie, holds in ties.items() if holds]
        return found

    def leftovers(self):
        """Returns all traces of CSI volumes and of pods, other than the driver's, on this node."""
        kubelet, node = self.host.path(KUBELET), self.host.name
        status = self.api.get("Node", node)["status"]
        driver = self.api.get("Pod", f"driver-{node}", "kube-system")["metadata"]["uid"]
        return (
            [path for path in self.host.mount_points() if "io~csi" in path or "io/csi" in path]
            + [str(path) for path in (kubelet / "plugins/kubernetes.io").rglob("*") if not path.is_dir()]
            + [f"pods/{path.name}" for path in (kubelet / "pods").iterdir() if path.name != driver]
            + status.get("volumesInUse", [])
            + status.get("volumesAttached", [])
        )

    def await_clean(self, claims):
        check("the volumes are unpublished, unstaged and detached", [], lambda: self.uses(claims))
        check("no mount, record or pod directory is left", [], self.leftovers)

    def write(self, claims):
        """Writes a file to each claim through the pod of the same name."""
        for claim in claims:
            self.shell(claim, f"echo written >/{claim}/file")

    def read_back(self, claims, written):
        """Mounts all the claims in a new pod, checks their files, and deletes the pod."""
        reader = f"reader-of-{claims[0]}"
        self.create_pod(reader, claims)
        self.await_running("a new pod mounts the volumes", [reader])
        expected = [word for claim in claims for word in ["written"] * (claim in written) + [claim]]
        files = " ".join(f"/{claim}/*" for claim in claims)
        expect("their data is whole", expected, self.shell(reader, f"cat {files}").split())
        self.delete([reader])
