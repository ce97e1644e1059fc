"""A driver that neither attaches nor stages, and allows one volume per node."""

from drivers.plugin import KUBELET
from support.checks import Containing, check, expect
from support.workloads import Workloads

DRIVER = "small.test"


def run(cluster, host):
    workloads = Workloads(cluster, host)
    cluster.api.create("CSIDriver", DRIVER, spec={"attachRequired": False})
    cluster.create_class(DRIVER, DRIVER)
    cluster.start_plugin(host, "csi_node", DRIVER, "--limit", "1")
    check(
        "the CSINode has the limit",
        {"count": 1},
        lambda: cluster.drivers(host.name)[DRIVER]["allocatable"],
    )
    workloads.create_with_claims(["within-limit"], DRIVER)
    workloads.await_running("one pod runs", ["within-limit"])
    workloads.write(["within-limit"])
    workloads.create_with_claims(["over-limit"], DRIVER)
    check(
        "the next is unschedulable",
        Containing("exceed max volume count"),
        lambda: workloads.events("over-limit", "FailedScheduling"),
    )
    workloads.delete(["within-limit"])
    workloads.await_running("until the first has ended", ["over-limit"])
    workloads.delete(["over-limit"])
    workloads.read_back(["within-limit"], ["within-limit"])
    expect("nothing was attached", [], cluster.journal.find(method="Attach", key="within-limit"))
    request = cluster.journal.find(method="NodePublishVolume", key="within-limit")[0]["request"]
    expect("the driver gets no pod information", {"tier": "gold"}, request["volume_context"])

    check("the volumes are released", [], lambda: workloads.uses(["within-limit", "over-limit"]))
    host.path(KUBELET / "plugins_registry" / f"{DRIVER}-reg.sock").unlink()
    check(
        "without its socket, the driver leaves the CSINode",
        False,
        lambda: DRIVER in cluster.drivers(host.name),
    )
