"""The features of CSI volumes on a healthy node."""

import hashlib
import json

from drivers.plugin import KUBELET
from support.checks import Containing, check, expect
from support.cluster import DRIVER
from support.host import HOME
from support.workloads import Workloads, claim_spec, inline_handle, pod_spec

SECRET_CALLS = {
    "node-stage": "NodeStageVolume",
    "node-publish": "NodePublishVolume",
    "node-expand": "NodeExpandVolume",
}
PASSWORD = "hunter2-for-"
PREFIX = "csi.storage.k8s.io/"


def last_request(cluster, method, key):
    return cluster.journal.find(phase="done", method=method, key=key)[-1]["request"]


def registration(cluster, host):
    entry = cluster.drivers(host.name)[DRIVER]
    topology = {f"{DRIVER}/rack": host.name, f"{DRIVER}/zone": "a"}
    expect(
        "the CSINode has the node's ID and topology keys",
        (f"id-of-{host.name}", list(topology)),
        (entry["nodeID"], sorted(entry["topologyKeys"])),
    )
    check(
        "the Node has the topology labels",
        topology,
        lambda: {key: cluster.api.get("Node", host.name)["metadata"]["labels"][key] for key in topology},
    )
    check(
        "the driver learns that it is registered",
        {"plugin_registered": True},
        lambda: cluster.journal.find(node=host.name, plugin=DRIVER, method="NotifyRegistrationStatus")[-1]["request"],
    )
    expect(
        "the kubelet's directory has upstream's layout",
        set(),
        {"pods", "plugins", "plugins_registry", "device-plugins"} - {p.name for p in host.path(KUBELET).iterdir()},
    )


def create_pod(cluster, host):
    """The pod has a file system, a block and an inline volume. Only its class selects its node."""
    api = cluster.api
    for call in SECRET_CALLS:
        api.create("Secret", call, "kube-system", stringData={"password": PASSWORD + call})
    api.create("Secret", "inline", stringData={"password": PASSWORD + "inline"})
    cluster.create_class(
        "featured",
        DRIVER,
        mountOptions=["noexec"],
        parameters={f"{PREFIX}{call}-secret-name": call for call in SECRET_CALLS},
        allowedTopologies=[{"matchLabelExpressions": [{"key": f"{DRIVER}/rack", "values": [host.name]}]}],
    )
    api.create("PersistentVolumeClaim", "files", spec=claim_spec("featured"))
    api.create("PersistentVolumeClaim", "block", spec=claim_spec(volumeMode="Block"))
    container = {
        "volumeMounts": [{"name": name, "mountPath": f"/{name}"} for name in ("files", "inline")],
        "volumeDevices": [{"name": "block", "devicePath": "/dev/block"}],
    }
    spec = pod_spec(None, ["files", "block"], container, securityContext={"fsGroup": 2000})
    inline = {
        "driver": DRIVER,
        "volumeAttributes": {"colour": "red"},
        "nodePublishSecretRef": {"name": "inline"},
    }
    spec["volumes"].append({"name": "inline", "csi": inline})
    return api.create("Pod", "featured", spec=spec)["metadata"]["uid"]


def file_system(cluster, workloads, uid):
    publish = last_request(cluster, "NodePublishVolume", "files")
    digest = hashlib.sha256(publish["volume_id"].encode()).hexdigest()
    paths = [
        f"{KUBELET}/plugins/kubernetes.io/csi/{DRIVER}/{digest}/globalmount",
        f"{KUBELET}/pods/{uid}/volumes/kubernetes.io~csi/pv-files/mount",
    ]
    expect(
        "the driver gets upstream's paths",
        paths,
        [publish["staging_target_path"], publish["target_path"]],
    )
    workloads.shell("featured", "echo written >/files/file")
    expect(
        "the host sees the pod's file there",
        "written\n",
        workloads.host.path(paths[1] + "/file").read_text(),
    )
    expect(
        "mount options apply",
        Containing("noexec"),
        workloads.shell("featured", "grep ' /files ' /proc/mounts"),
    )
    expect(
        "fsGroup owns old and new files",
        "2000 2000 2000".split(),
        workloads.shell("featured", "stat -c %g /files /files/seed /files/file").split(),
    )

    context = dict(publish["volume_context"])
    token = json.loads(context.pop(PREFIX + "serviceAccount.tokens"))["vault"]["token"]
    pod = {
        "pod.name": "featured",
        "pod.namespace": "default",
        "pod.uid": uid,
        "serviceAccount.name": "default",
    }
    expected = {PREFIX + key: value for key, value in (pod | {"ephemeral": "false"}).items()}
    expect("the driver gets attributes and pod information", expected | {"tier": "gold"}, context)
    review = cluster.api.create("TokenReview", "", spec={"token": token, "audiences": ["vault"]})
    expect(
        "and a token for its audience",
        "system:serviceaccount:default:default",
        review["status"]["user"]["username"],
    )
    return token


def expansion_and_statistics(cluster, workloads):
    workloads.expand("files", "featured")
    check("a mounted volume expands", "2Mi", lambda: workloads.capacity("files"))
    status = cluster.api.get("PersistentVolumeClaim", "files")["status"]
    expect(
        "no resize is pending",
        ([], {}),
        (status.get("conditions", []), status.get("allocatedResourceStatuses", {})),
    )

    def page(path):
        return cluster.api.request("GET", f"/api/v1/nodes/{workloads.host.name}/proxy/{path}")

    def usage():
        volumes = [volume for pod in page("stats/summary").json()["pods"] for volume in pod.get("volume", [])]
        return [(v["capacityBytes"], v["usedBytes"]) for v in volumes if v.get("pvcRef", {}).get("name") == "files"]

    check("the summary has the driver's statistics", [(2 << 20, len("files\nwritten\n"))], usage)
    check(
        "so do the metrics",
        Containing("kubelet_volume_stats_capacity_bytes", 'persistentvolumeclaim="files"'),
        lambda: page("metrics").text,
    )


def secrets(cluster, host, token):
    for call, method in SECRET_CALLS.items():
        expect(
            f"{method} gets its secret",
            {"password": PASSWORD + call},
            last_request(cluster, method, "files").get("secrets"),
        )
    # The control: one planted file in each directory, and one for each text.
    planted = {f"{HOME}/node/kubelet/control": PASSWORD, f"{HOME}/logs/control": token}
    for path, text in planted.items():
        host.path(path).write_text(text)
    search = f'grep -rlsF --exclude reserve -e "$0" -e "$1" {HOME}/node/kubelet {HOME}/logs || true'
    found = host.run("sh", "-c", search, PASSWORD, token).split()
    for path in planted:
        host.path(path).unlink()
    expect("no secret or token is in the kubelet's files or logs", list(planted), found)
    events = json.dumps(cluster.api.list("Event"))
    expect(
        "or in the pod's Events",
        ["featured"],
        [text for text in ("featured", PASSWORD, token) if text in events],
    )


def inline_volume(cluster, workloads, uid):
    handle = inline_handle(uid)
    request = last_request(cluster, "NodePublishVolume", handle)
    expect(
        "an inline volume gets its attributes and secret",
        ("red", {"password": PASSWORD + "inline"}),
        (request["volume_context"]["colour"], request["secrets"]),
    )
    expect("and is mounted", handle, workloads.shell("featured", "cat /inline/seed"))
    return handle


def second_pod(workloads):
    """Shares the volumes of the first pod, and outlives it."""
    container = {
        "volumeMounts": [{"name": "files", "mountPath": "/files"}],
        "volumeDevices": [{"name": "block", "devicePath": "/dev/block"}],
    }
    spec = pod_spec(workloads.host.name, ["files", "block"], container)
    spec["volumes"][0]["persistentVolumeClaim"]["readOnly"] = True
    workloads.api.create("Pod", "sharing", spec=spec)
    workloads.await_running("a second pod shares the volumes", ["sharing"])
    workloads.delete(["featured"])
    check("the first pod ends", {}, lambda: workloads.api.get("Pod", "featured"))
    expect(
        "the second reads its file and its device",
        "written\nraw",
        workloads.shell("sharing", "cat /files/file; head -c 3 /dev/block"),
    )
    expect(
        "a read-only claim is read-only",
        Containing("Read-only"),
        workloads.shell("sharing", "touch /files/x 2>&1 || true"),
    )
    workloads.delete(["sharing"])


def run(cluster, host):
    workloads = Workloads(cluster, host)
    registration(cluster, host)
    uid = create_pod(cluster, host)
    check(
        "a pod runs in the topology of its class",
        host.name,
        lambda: workloads.running()["featured"],
    )
    token = file_system(cluster, workloads, uid)
    workloads.shell("featured", "test -b /dev/block; printf raw | dd of=/dev/block conv=fsync")
    expect("a block volume reaches its image", b"raw", workloads.volume("block").data.read_bytes()[:3])
    inline = inline_volume(cluster, workloads, uid)
    expansion_and_statistics(cluster, workloads)
    secrets(cluster, host, token)
    # Controls for the checks, in all scenarios, that expect these probes to find nothing.
    check("a volume in use has all six ties", 6, lambda: len(workloads.uses(["files"])))
    expect("its pod is a leftover", True, f"pods/{uid}" in workloads.leftovers())
    expect("it was attached", True, bool(cluster.journal.find(method="Attach", key="files")))
    second_pod(workloads)
    check("the volumes are released", [], lambda: workloads.uses(["files", "block", inline]))
