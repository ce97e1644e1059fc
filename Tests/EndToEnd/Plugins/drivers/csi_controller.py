"""The provisioner, attacher and resizer of the test CSI drivers, which work through the API."""

import subprocess
import threading

from .journal import Journal
from .volumes import Volume

FINALIZER = "test.example/attacher"
OUT_OF_SERVICE = "node.kubernetes.io/out-of-service"
SECRETS = {
    "node-stage": "nodeStageSecretRef",
    "node-publish": "nodePublishSecretRef",
    "node-expand": "nodeExpandSecretRef",
}


def size_of(quantity):
    return int(quantity.removesuffix("Mi")) << 20


class Controller:
    def __init__(self, api, shared):
        self.api, self.shared, self.journal = api, shared, Journal(shared)
        self._loop_devices = []

    def start(self):
        for kind, reconcile in [
            ("PersistentVolumeClaim", self.provision_or_resize),
            ("VolumeAttachment", self.attach_or_detach),
        ]:
            threading.Thread(name="controller", target=self.api.reconcile, args=(kind, reconcile), daemon=True).start()

    def provision_or_resize(self, claim):
        annotations = claim["metadata"].get("annotations", {})
        if claim.get("status", {}).get("phase") == "Bound":
            self.resize(claim)
        elif "volume.kubernetes.io/storage-provisioner" in annotations:
            if node := annotations.get("volume.kubernetes.io/selected-node"):
                self.provision(claim, node)

    def provision(self, claim, node):
        metadata, spec = claim["metadata"], claim["spec"]
        volume, size = (
            Volume(self.shared, metadata["name"]),
            spec["resources"]["requests"]["storage"],
        )
        if self.api.get("PersistentVolume", f"pv-{volume.name}"):
            return
        if not volume.directory.exists():
            is_block = spec["volumeMode"] == "Block"
            volume.create(size_of(size), self.loop_device(volume, size_of(size)) if is_block else None)
        storage_class = self.api.get("StorageClass", spec["storageClassName"])
        driver, parameters = storage_class["provisioner"], storage_class.get("parameters", {})
        source = {
            "driver": driver,
            "volumeHandle": volume.handle,
            "volumeAttributes": {"tier": "gold"},
        }
        for call, field in SECRETS.items():
            if name := parameters.get(f"csi.storage.k8s.io/{call}-secret-name"):
                source[field] = {"namespace": "kube-system", "name": name}
        zone = self.api.get("Node", node)["metadata"]["labels"][f"{driver}/zone"]
        term = {"matchExpressions": [{"key": f"{driver}/zone", "operator": "In", "values": [zone]}]}
        self.api.create(
            "PersistentVolume",
            f"pv-{volume.name}",
            metadata={"annotations": {"pv.kubernetes.io/provisioned-by": driver}},
            spec={
                "csi": source,
                "capacity": {"storage": size},
                "claimRef": {key: metadata[key] for key in ("namespace", "name", "uid")},
                "mountOptions": storage_class.get("mountOptions", []),
                "nodeAffinity": {"required": {"nodeSelectorTerms": [term]}},
                **{key: spec[key] for key in ("accessModes", "storageClassName", "volumeMode")},
            },
        )

    def loop_device(self, volume, size):
        """Returns a loop device that the kernel releases once this process has ended."""
        volume.directory.mkdir()
        volume.data.write_bytes(bytes(size))
        device = subprocess.check_output(["losetup", "--find", "--show", volume.data], text=True).strip()
        self._loop_devices.append(open(device, "rb"))
        subprocess.run(["losetup", "--detach", device], check=True)
        return device

    def resize(self, claim):
        name, size = claim["metadata"]["name"], claim["spec"]["resources"]["requests"]["storage"]
        status = claim["status"]
        if size in (
            status["capacity"]["storage"],
            status.get("allocatedResources", {}).get("storage"),
        ):
            return
        with Volume(self.shared, name).edit() as state:
            state["size"] = size_of(size)
        self.api.patch("PersistentVolume", f"pv-{name}", {"spec": {"capacity": {"storage": size}}})
        status = {
            "allocatedResources": {"storage": size},
            "allocatedResourceStatuses": {"storage": "NodeResizePending"},
            "conditions": [{"type": "FileSystemResizePending", "status": "True"}],
        }
        self.api.patch("PersistentVolumeClaim", f"{name}/status", {"status": status})

    def attach_or_detach(self, attachment):
        metadata, node = attachment["metadata"], attachment["spec"]["nodeName"]
        volume = Volume(self.shared, attachment["spec"]["source"]["persistentVolumeName"].removeprefix("pv-"))

        def set_finalizers(*names):
            change = {"finalizers": names, "resourceVersion": metadata["resourceVersion"]}
            self.api.patch("VolumeAttachment", metadata["name"], {"metadata": change})

        if FINALIZER not in metadata.get("finalizers", []):
            if "deletionTimestamp" not in metadata:
                set_finalizers(FINALIZER)
        elif "deletionTimestamp" in metadata:
            self.detach(volume, node)
            set_finalizers()
        elif not attachment.get("status", {}).get("attached"):
            self.attach(volume, node)
            status = {"attached": True, "attachmentMetadata": {"node": node}}
            self.api.patch("VolumeAttachment", metadata["name"] + "/status", {"status": status})

    def attach(self, volume, node):
        with volume.edit() as state:
            if others := set(state["attached"]) - {node}:
                self.journal.violation(volume.name, f"attached to {node} and {others}")
            state["attached"] = sorted({node, *state["attached"]})
        self.journal.append(phase="done", node=node, method="Attach", key=volume.name)

    def detach(self, volume, node):
        taints = [taint["key"] for taint in self.api.get("Node", node)["spec"].get("taints", [])]
        with volume.edit() as state:
            if node in state["staged"] and OUT_OF_SERVICE not in taints:
                self.journal.violation(volume.name, f"detached from {node} while staged")
            state["attached"] = [other for other in state["attached"] if other != node]
        self.journal.append(phase="done", node=node, method="Detach", key=volume.name)
