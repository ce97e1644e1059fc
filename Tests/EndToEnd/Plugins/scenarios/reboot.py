"""A host loses power: its mounts and containers are gone, and the driver's pod must start first."""

from harness.checks import check
from harness.workloads import Workloads

CLAIMS = ["reboot-kept", "reboot-deleted", "reboot-removed"]


def run(cluster, host):
    workloads = Workloads(cluster, host)
    workloads.create_with_claims(CLAIMS)
    workloads.await_running("pods run", CLAIMS)
    workloads.write(CLAIMS)

    host.control("reboot")
    workloads.delete(["reboot-deleted"])
    workloads.delete(["reboot-removed"], force=True)
    host.control("start")
    check("the kept pod restarts", 1, lambda: workloads.restarts("reboot-kept"))
    check(
        "with its volume",
        "written",
        lambda: workloads.shell("reboot-kept", "cat /reboot-kept/file"),
    )
    check("the other volumes are released", [], lambda: workloads.uses(CLAIMS[1:]))
    workloads.delete(["reboot-kept"])
    workloads.read_back(CLAIMS, CLAIMS)
    workloads.await_clean(CLAIMS)
