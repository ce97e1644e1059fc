"""A driver hangs, fails, leaves a mount behind and crashes. Only its own volumes are affected."""

from drivers.faults import Action
from support.checks import Containing, check, expect
from support.workloads import Workloads

DRIVER = "faulty.test"


def others_go_on(workloads, name):
    """Runs and deletes a pod with a volume of the healthy driver."""
    workloads.create_with_claims([name])
    workloads.await_running(f"a pod of another driver starts {name}", [name])
    workloads.write([name])
    workloads.delete([name])
    check("and ends", ({}, []), lambda: (workloads.api.get("Pod", name), workloads.uses([name])))


def run(cluster, host):
    workloads = Workloads(cluster, host)
    cluster.api.create("CSIDriver", DRIVER, spec={"attachRequired": False})
    cluster.create_class(DRIVER, DRIVER)
    cluster.start_plugin(host, "csi_node", DRIVER, "--stages")
    check("the driver registers", True, lambda: DRIVER in cluster.drivers(host.name))
    workloads.create_with_claims(["stuck", "steady"], DRIVER)
    workloads.await_running("pods run", ["stuck", "steady"])
    workloads.write(["stuck", "steady"])

    faults = [
        cluster.fault(Action.HANG, host, DRIVER, "NodeStageVolume", "hanging"),
        cluster.fault(Action.FAIL, host, DRIVER, "NodePublishVolume", "failing"),
        cluster.fault(Action.PRETEND, host, DRIVER, "NodeUnpublishVolume", "stuck"),
    ]
    workloads.create_with_claims(["hanging", "failing"], DRIVER)
    workloads.delete(["stuck"])
    check("calls hang, fail, and leave a mount in place", [], lambda: cluster.unreached(faults))
    others_go_on(workloads, "during-hang")
    check(
        "an Event has the driver's error",
        Containing("the disk is on fire"),
        lambda: workloads.events("failing", "FailedMount"),
    )
    check(
        "an Event names the hanging driver",
        Containing(DRIVER),
        lambda: workloads.events("hanging", "FailedMount"),
    )
    expect("their pods have not started", set(), {"hanging", "failing"} & set(workloads.running()))
    check(
        "the kubelet repeats the unpublish that left a mount",
        True,
        lambda: len(cluster.journal.find(phase="fault", **faults[2].call)) > 1,
    )
    expect(
        "and deletes nothing through it",
        ["file", "seed"],
        sorted(p.name for p in workloads.volume("stuck").data.iterdir()),
    )
    for fault in faults:
        fault.clear()
    workloads.await_running("the pods start once the driver works", ["hanging", "failing"])
    check("and the mount is removed", [], lambda: workloads.uses(["stuck"]))

    crash = cluster.fault(Action.CRASH, host, DRIVER, "NodePublishVolume", "crashing")
    workloads.create_with_claims(["crashing"], DRIVER)
    check("the driver crashes", [], lambda: cluster.unreached([crash]))
    workloads.delete(["hanging", "failing"])
    others_go_on(workloads, "during-crash")
    check(
        "an Event names the crashed driver",
        Containing(DRIVER),
        lambda: workloads.events("crashing", "FailedMount"),
    )
    expect("a running pod keeps its volume", "written", workloads.shell("steady", "cat /steady/file"))
    crash.clear()
    cluster.start_plugin(host, "csi_node", DRIVER, "--stages")
    workloads.await_running("the waiting pod starts when the driver is back", ["crashing"])

    workloads.delete(["crashing", "steady"])
    written = ["stuck", "steady", "during-hang", "during-crash"]
    claims = written + ["hanging", "failing", "crashing"]
    workloads.read_back(claims, written)
    check("the volumes are released", [], lambda: workloads.uses(claims))
