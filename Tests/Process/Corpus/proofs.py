"""Observations of failures in a cluster. None of them uses `taffrail check` or `plan`.

Each takes the namespace and the revision before the change, and fails unless the outage shows.
"""

import json

from Harness.wait import LIMIT, until
from objects import is_ready


def event(reason, text="", restart="web"):
    """After a restart, a controller, the scheduler or a kubelet reports this Event."""

    def proof(ns, revision):
        def is_reported():
            if any(each["reason"] == reason and text in each["message"] for each in ns.list("events")):
                return True
            # Admission and the scheduler learn of the change with a delay, so a pod may still start.
            if restart and any(map(is_ready, ns.pods(restart))):
                ns.restart(restart)
            return False

        until(f"{reason} {text}", is_reported)

    return proof


def scheduled_run(reason):
    """The next run of the CronJob reports this Event."""

    def proof(ns, revision):
        ns.do("create job run --from cronjob/report")
        event(reason, restart=None)(ns, revision)

    return proof


def state(description, condition):
    return lambda ns, revision: until(description, lambda: condition(ns))


def no_endpoints(port=None):
    return state("no endpoints", lambda ns: not ns.endpoints("web", port))


def unroutable(resource, version, backend):
    """The route's backend, resolved as an ingress controller does, has no ready endpoint."""

    def is_unroutable(ns):
        name, number = backend(ns.get(f"{resource}/web", version)["spec"])
        ports = ns.get(f"services/{name}").get("spec", {}).get("ports", [])
        return not any(port["port"] == number and ns.endpoints(name, port["name"]) for port in ports)

    return state("an unroutable backend", is_unroutable)


def forbidden(ns, revision):
    """The API server denies the account what it could do before."""
    until(
        "a denial",
        lambda: "Forbidden" in ns.cluster.run(ns.script("get configmaps --as system:serviceaccount:NS:app")).stderr,
    )


def gap(ns, revision):
    """In the watch of the pods, there is a moment without a ready one."""
    ready = {
        pod["metadata"]["uid"]
        for pod in ns.list(f"pods?resourceVersion={revision}&resourceVersionMatch=Exact")
        if is_ready(pod)
    }
    assert ready
    path = ns.path(f"pods?watch=true&resourceVersion={revision}&timeoutSeconds={LIMIT}")
    with ns.cluster.api.stream("GET", path) as watch:
        for change in map(json.loads, watch):
            ready.discard(change["object"]["metadata"]["uid"])
            if change["type"] != "DELETED" and is_ready(change["object"]):
                ready.add(change["object"]["metadata"]["uid"])
            if not ready:
                return
    raise AssertionError("a pod was ready all the time")


def drops_to(replicas):
    """In the watch of the Deployment, there is a version with this number of replicas."""

    def proof(ns, revision):
        path = ns.path(f"deployments?watch=true&resourceVersion={revision}&timeoutSeconds={LIMIT}", "apps/v1")
        with ns.cluster.api.stream("GET", path) as watch:
            assert any(change["object"]["spec"]["replicas"] == replicas for change in map(json.loads, watch))

    return proof


class InContainer:
    """A command in a workload's container succeeds before the change, and fails after it."""

    def __init__(self, command, workload="client", prepare=None):
        self.command, self.workload, self.prepare = command, workload, prepare

    def succeeds(self, ns):
        pods = [pod["metadata"]["name"] for pod in ns.pods(self.workload) if is_ready(pod)]
        output = (
            pods
            and ns.cluster.run(
                ns.script(f"exec {pods[0]} -- sh -c '{self.command} && echo passed || echo failed'")
            ).stdout
        )
        return {"passed": True, "failed": False}.get(output.split()[-1]) if output else None

    def control(self, ns):
        if self.prepare:
            ns.do(f"exec deploy/{self.workload} -- {self.prepare}")
        until(f"{self.command} to succeed", lambda: self.succeeds(ns))

    def __call__(self, ns, revision):
        until(f"{self.command} to fail", lambda: self.succeeds(ns) is False)


fetch_fails = InContainer("timeout 2 wget -qO- http://web:80/")
