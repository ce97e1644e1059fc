"""The kubelet is killed after each CSI call has taken effect, before it has the response."""

from drivers.faults import Action
from support.checks import check, expect
from support.cluster import DRIVER
from support.workloads import Workloads

SETUP = {"stage": "NodeStageVolume", "publish": "NodePublishVolume"}
TEARDOWN = {"unpublish": "NodeUnpublishVolume", "unstage": "NodeUnstageVolume"}
CALLS = {**SETUP, "expand": "NodeExpandVolume", **TEARDOWN}
# The pod's fate while the kubelet is down. A removed pod is deleted without a grace period, so the
# next kubelet never sees it. A kept pod that was already terminating has a successor.
FATES = ["kept", "deleted", "removed"]


def cases(steps, fates=FATES):
    """Returns the names of the pods and claims for the combinations."""
    return [f"{step}-{fate}" for step in steps for fate in fates]


def kill_during_registration(cluster, host, workloads):
    calls = {"info": "GetInfo", "node-info": "NodeGetInfo", "status": "NotifyRegistrationStatus"}
    claims = ["registered", *cases(calls, ["removed"])]
    workloads.create_with_claims(claims)
    workloads.await_running("pods run", claims)
    workloads.write(claims)
    for step, method in calls.items():
        with host.kubelet_killed():
            fault = cluster.fault(Action.WITHHOLD, host, DRIVER, method)
        check(f"a new kubelet calls {method}", [], lambda: cluster.unreached([fault]))
        with host.kubelet_killed():
            fault.clear()
            workloads.delete(cases([step], ["removed"]), force=True)
        check(
            f"after a kill at {method}, a removed pod's volume is released",
            [],
            lambda: workloads.uses(cases([step], ["removed"])),
        )
    check("the driver is in the CSINode", True, lambda: DRIVER in cluster.drivers(host.name))
    check(
        "the kept pod still has its file",
        "written",
        lambda: workloads.shell("registered", "cat /*/file"),
    )
    expect(
        "it never restarted or lost its volume",
        (0, []),
        (
            workloads.restarts("registered"),
            cluster.journal.find(key="registered", method="NodeUnpublishVolume"),
        ),
    )
    workloads.delete(["registered"])
    return claims


def kill_during_volume_calls(cluster, host, workloads):
    """Each case has its own volume, so a single kill interrupts them all."""
    started = cases(["expand", *TEARDOWN])
    workloads.create_with_claims(started)
    workloads.await_running("pods run", started)
    workloads.write(started)
    faults = [
        cluster.fault(Action.WITHHOLD, host, DRIVER, method, claim)
        for step, method in CALLS.items()
        for claim in cases([step])
    ]
    workloads.create_with_claims(cases(SETUP))
    for claim in cases(["expand"]):
        workloads.expand(claim, claim)
    workloads.delete(cases(TEARDOWN))
    check("each call has taken effect", [], lambda: cluster.unreached(faults))

    with host.kubelet_killed():
        for fault in faults:
            fault.clear()
        workloads.delete(cases(CALLS, ["deleted"]))
        workloads.delete(cases(CALLS, ["removed"]) + cases(TEARDOWN, ["kept"]), force=True)
        for claim in cases(TEARDOWN, ["kept"]):
            workloads.create_pod(claim, [claim])

    kept = cases(CALLS, ["kept"])
    workloads.await_running("the kept pods run", kept)
    for claim in kept:
        check(f"{claim} has its volume", claim, lambda: workloads.shell(claim, f"cat /{claim}/seed"))
    workloads.write(cases(SETUP, ["kept"]))
    check("the expansion finishes", "2Mi", lambda: workloads.capacity("expand-kept"))
    check(
        "the other volumes are released",
        [],
        lambda: workloads.uses(cases(CALLS, ["deleted", "removed"])),
    )
    workloads.delete(kept)
    return cases(CALLS), started + kept


def kill_during_block_publish(cluster, host, workloads):
    """Each pod also has an inline volume, which is already published."""
    kept, removed = claims = cases(["block"], ["kept", "removed"])
    faults = [cluster.fault(Action.WITHHOLD, host, DRIVER, "NodePublishVolume", claim) for claim in claims]
    inline = [workloads.create_with_block_and_inline_volume(claim) for claim in claims]
    check("block volumes are published", [], lambda: cluster.unreached(faults))
    check(
        "and inline volumes",
        True,
        lambda: all(cluster.journal.find(phase="done", key=key) for key in inline),
    )
    with host.kubelet_killed():
        for fault in faults:
            fault.clear()
        workloads.delete([removed], force=True)
    script = "printf raw | dd of=/dev/block conv=fsync; cat /inline/seed"
    check("the kept pod has both", inline[0], lambda: workloads.shell(kept, script))
    expect("its write is in the image", b"raw", workloads.volume(kept).data.read_bytes()[:3])
    workloads.delete([kept])
    workloads.await_clean(claims + inline)


def run(cluster, host):
    workloads = Workloads(cluster, host)
    registration = kill_during_registration(cluster, host, workloads)
    claims, written = kill_during_volume_calls(cluster, host, workloads)
    claims += registration
    workloads.await_clean(claims)
    workloads.read_back(claims, written + registration)
    check(
        "interrupted expansions finish at the next mount",
        ["2Mi"] * len(FATES),
        lambda: [workloads.capacity(claim) for claim in cases(["expand"])],
    )
    workloads.await_clean(claims)
    kill_during_block_publish(cluster, host, workloads)
