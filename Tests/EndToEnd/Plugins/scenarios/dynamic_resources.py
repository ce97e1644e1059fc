"""DRA claims are allocated, prepared and unprepared, also across a kill of the kubelet."""

import re

from drivers.faults import Action
from support.checks import Containing, check, expect
from support.pod_resources import PodResources
from support.resource_claims import ResourceClaims
from support.workloads import Workloads

DRIVER = "gadget.test"
PREPARING = ["prepare-kept", "prepare-removed"]
UNPREPARING = ["unprepare-kept", "unprepare-removed"]
NAMES = ["gadget", "cdi", *PREPARING, *UNPREPARING]


def check_cdi(workloads):
    """An older containerd would silently start the container without its devices."""
    version = re.search(r"(\d+)\.(\d+)\.(\d+)", workloads.host.run("containerd", "--version"))
    if tuple(map(int, version.groups())) >= (1, 7, 2):
        check(
            "a CDI device reaches its container",
            "cdi",
            lambda: workloads.shell("cdi", "echo $GADGET"),
        )
    else:
        check(
            "a container with a CDI device waits for a newer runtime",
            Containing("containerd 1.7.2"),
            lambda: workloads.api.get("Pod", "cdi")["status"]["containerStatuses"][0]["state"]["waiting"]["message"],
        )


def run(cluster, host):
    api, workloads = cluster.api, Workloads(cluster, host)
    claims = ResourceClaims(workloads, DRIVER)

    def reported(pod):
        claim = PodResources(cluster, host).containers()[pod]["dynamic_resources"][0]
        return claim["claim_name"], claim["claim_resources"][0]["device_name"]

    claims.install(NAMES)
    faults = [cluster.fault(Action.WITHHOLD, host, DRIVER, "NodePrepareResources", name) for name in PREPARING]
    faults += [cluster.fault(Action.WITHHOLD, host, DRIVER, "NodeUnprepareResources", name) for name in UNPREPARING]
    for name in NAMES:
        claims.create_pod(name)
    workloads.await_running("pods with claims run", ["gadget", *UNPREPARING])
    check_cdi(workloads)
    workloads.delete(["cdi", *UNPREPARING])
    check("each call has taken effect", [], lambda: cluster.unreached(faults))
    expect(
        "no pod starts before its claim is prepared",
        set(),
        set(PREPARING) & set(workloads.running()),
    )

    with host.kubelet_killed():
        for fault in faults:
            fault.clear()
        workloads.delete(["prepare-removed", "unprepare-removed"], force=True)
    workloads.await_running("the interrupted pod runs", ["prepare-kept"])
    check("only the claims of running pods are prepared", {"gadget", "prepare-kept"}, claims.prepared)
    check(
        "the interrupted unprepare calls are repeated",
        [True, True],
        lambda: [
            bool(cluster.journal.find(phase="done", method="NodeUnprepareResources", key=name)) for name in UNPREPARING
        ],
    )
    check(
        "the pod resources API has a claim from before the kill",
        ("gadget", "gadget"),
        lambda: reported("gadget"),
    )
    expect("whose pod never restarted", 0, workloads.restarts("gadget"))

    workloads.delete(["gadget", "prepare-kept"])
    check("deleted pods' claims are unprepared", set(), claims.prepared)
    check(
        "and deallocated",
        [],
        lambda: [
            claim["metadata"]["name"]
            for claim in api.list("ResourceClaim")
            if claim.get("status", {}).get("allocation")
        ],
    )
