"""A host loses power. Its mounts and containers are gone, and its drivers start late."""

from support.checks import check, expect
from support.resource_claims import ResourceClaims
from support.workloads import Workloads

CLAIMS = ["reboot-kept", "reboot-deleted", "reboot-removed"]
BLOCK_CLAIMS = ["reboot-block-kept", "reboot-block-removed"]
KEPT = ["reboot-kept", "reboot-block-kept", "reboot-device", "reboot-claim"]
RESOURCE, DRA_DRIVER = "test.example/sprocket", "gizmo.test"


def run(cluster, host):
    workloads = Workloads(cluster, host)
    resource_claims = ResourceClaims(workloads, DRA_DRIVER)
    workloads.create_with_claims(CLAIMS)
    inline = [workloads.create_with_block_and_inline_volume(name) for name in BLOCK_CLAIMS]
    cluster.start_plugin(host, "device_plugin", RESOURCE)
    workloads.create_pod("reboot-device", container={"resources": {"limits": {RESOURCE: "1"}}})
    resource_claims.install(["reboot-claim"])
    resource_claims.create_pod("reboot-claim")
    workloads.await_running("pods run", CLAIMS + BLOCK_CLAIMS + KEPT)
    workloads.write(CLAIMS)
    workloads.shell("reboot-block-kept", "printf raw | dd of=/dev/block conv=fsync")

    host.control("reboot")
    workloads.delete(["reboot-deleted"])
    workloads.delete(["reboot-removed", "reboot-block-removed"], force=True)
    host.control("start")
    check(
        "a kept pod has its volume",
        "written",
        lambda: workloads.shell("reboot-kept", "cat /reboot-kept/file"),
    )
    check(
        "another its inline and block volumes",
        f"{inline[0]}\nraw",
        lambda: workloads.shell("reboot-block-kept", "cat /inline/seed; head -c 3 /dev/block"),
    )
    check(
        "the other volumes are released",
        [],
        lambda: workloads.uses(CLAIMS[1:] + BLOCK_CLAIMS[1:] + inline[1:]),
    )

    expect(
        "pods with devices wait for their drivers",
        [0, 0],
        [workloads.restarts(pod) for pod in KEPT[2:]],
    )
    cluster.start_plugin(host, "device_plugin", RESOURCE)
    cluster.start_plugin(host, "dra_driver", DRA_DRIVER)
    check(
        "each kept pod restarts once",
        [1] * len(KEPT),
        lambda: [workloads.restarts(pod) for pod in KEPT],
    )
    check("with its device", "w5", lambda: workloads.shell("reboot-device", "echo $WIDGETS"))
    expect("or with its claim prepared again", {"reboot-claim"}, resource_claims.prepared())

    workloads.delete(KEPT)
    workloads.read_back(CLAIMS, CLAIMS)
    workloads.await_clean(CLAIMS + BLOCK_CLAIMS + inline)
