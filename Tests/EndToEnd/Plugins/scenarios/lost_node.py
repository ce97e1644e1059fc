"""A StatefulSet moves with its data off a node that was cut from the network."""

from drivers.csi_controller import OUT_OF_SERVICE
from support.checks import Containing, check, expect
from support.cluster import SERVER
from support.workloads import Workloads, claim_spec, pod_spec

PODS = ["db-0", "db-1"]
CLAIMS = [f"data-{pod}" for pod in PODS]


def create_database(api):
    # Pods are evicted as soon as their node is unreachable.
    toleration = {
        "key": "node.kubernetes.io/unreachable",
        "operator": "Exists",
        "effect": "NoExecute",
    }
    template = pod_spec(
        None,
        container={"volumeMounts": [{"name": "data", "mountPath": "/data"}]},
        nodeSelector={"database": "allowed"},
        tolerations=[toleration | {"tolerationSeconds": 0}],
    )
    spec = {
        "replicas": len(PODS),
        "podManagementPolicy": "Parallel",
        "selector": {"matchLabels": {"app": "db"}},
        "template": {"metadata": {"labels": {"app": "db"}}, "spec": template},
        "volumeClaimTemplates": [{"metadata": {"name": "data"}, "spec": claim_spec()}],
    }
    api.create("StatefulSet", "db", spec=spec)


def run(cluster, host):
    api, workloads = cluster.api, Workloads(cluster, host)
    label = {"metadata": {"labels": {"database": "allowed"}}}
    api.patch("Node", host.name, label)
    create_database(api)
    workloads.await_running("the StatefulSet runs", PODS)
    for pod in PODS:
        workloads.shell(pod, f"echo {pod} >/data/file")
    # Of the other nodes, only the server is in the zone of the volumes.
    for node in cluster.hosts:
        api.patch("Node", node, label)

    host.control("cut")
    check(
        "the pods are evicted",
        True,
        lambda: all("deletionTimestamp" in api.get("Pod", pod)["metadata"] for pod in PODS),
    )
    workloads.delete(["db-1"], force=True)
    check(
        "a replacement waits for its volume",
        Containing("Multi-Attach"),
        lambda: workloads.events("db-1", "FailedAttachVolume"),
    )
    expect(
        "without the taint, the volumes stay attached to the lost node",
        [[host.name]] * 2,
        [workloads.volume(claim).state["attached"] for claim in CLAIMS],
    )
    expect("and no pod moves", set(), set(PODS) & set(workloads.running()))

    taint = f"{OUT_OF_SERVICE}=nodeshutdown:NoExecute"
    check(
        "the node is declared out of service",
        Containing(host.name),
        lambda: cluster.kubectl("taint", "node", host.name, taint, "--overwrite"),
    )
    check(
        "the pods move within their zone",
        [SERVER] * 2,
        lambda: [workloads.running()[pod] for pod in PODS],
    )
    expect("with their data", PODS, [workloads.shell(pod, "cat /data/file") for pod in PODS])

    host.control("reconnect")
    workloads.await_clean(CLAIMS)
    expect(
        "the returning node has deleted no data",
        [f"{pod}\ndata-{pod}" for pod in PODS],
        [workloads.shell(pod, "cat /data/file /data/seed") for pod in PODS],
    )
    api.delete("StatefulSet", "db")
