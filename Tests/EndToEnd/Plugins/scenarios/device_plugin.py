"""A device plugin: capacity, health, and allocations across kills of the kubelet."""

from drivers.device_plugin import WIDGETS
from drivers.faults import Action
from support.checks import Containing, check, expect
from support.pod_resources import PodResources
from support.workloads import Workloads

RESOURCE = "test.example/widget"


def run(cluster, host):
    workloads, resources = Workloads(cluster, host), PodResources(cluster, host)

    def counts():
        status = cluster.api.get("Node", host.name)["status"]
        return status["capacity"][RESOURCE], status["allocatable"][RESOURCE]

    def create(pod, count):
        workloads.create_pod(pod, container={"resources": {"limits": {RESOURCE: str(count)}}})

    def calls(method, phase="done"):
        return len(cluster.journal.find(phase=phase, plugin=RESOURCE, method=method))

    def kill_during_allocate(pod, meanwhile):
        withheld, registrations = calls("Allocate", "fault"), calls("Register")
        fault = cluster.fault(Action.WITHHOLD, host, RESOURCE, "Allocate")
        create(pod, 1)
        check(
            f"Allocate has taken effect for {pod}",
            True,
            lambda: calls("Allocate", "fault") > withheld,
        )
        with host.kubelet_killed():
            fault.clear()
            meanwhile()
        check(
            "the plugin registers with the next kubelet",
            True,
            lambda: calls("Register") > registrations,
        )

    cluster.start_plugin(host, "device_plugin", RESOURCE)
    check("the Node has the plugin's devices", ("6", "6"), counts)
    (cluster.shared / "unhealthy-w5").touch()
    check("an unhealthy one is not allocatable", ("6", "5"), counts)
    check("nor in the pod resources API", WIDGETS[:5], resources.allocatable)

    create("widgets", 2)
    workloads.await_running("a pod with devices runs", ["widgets"])
    expect(
        "it has the preferred devices, their variable and their mount",
        f"w3,w4\n{host.name}\n4",
        workloads.shell(
            "widgets",
            "echo $WIDGETS; cat /driver; { head -c 2 /dev/w3; head -c 2 /dev/w4; } | wc -c",
        ),
    )
    expect("the plugin was called before the container started", 1, calls("PreStartContainer"))

    kill_during_allocate("widget-kept", lambda: None)
    workloads.await_running("the interrupted pod runs", ["widget-kept"])
    check(
        "it gets a device that is not in use",
        "w2",
        lambda: workloads.shell("widget-kept", "echo $WIDGETS"),
    )
    kill_during_allocate("widget-removed", lambda: workloads.delete(["widget-removed", "widget-kept"], force=True))
    check("only the first pod has devices", {"widgets": ["w3", "w4"]}, resources.allocated)

    (cluster.shared / "unhealthy-w5").unlink()
    check("a device recovers", ("6", "6"), counts)
    create("other-widgets", 4)
    check(
        "all the others can be allocated",
        "w0,w1,w2,w5",
        lambda: workloads.shell("other-widgets", "echo $WIDGETS"),
    )
    expect("the first pod never restarted", 0, workloads.restarts("widgets"))
    create("no-widget", 1)
    check(
        "a further pod is unschedulable",
        Containing(f"Insufficient {RESOURCE}"),
        lambda: workloads.events("no-widget", "FailedScheduling"),
    )
    workloads.delete(["no-widget", "widgets", "other-widgets"])
    check("deleted pods release their devices", {}, resources.allocated)
