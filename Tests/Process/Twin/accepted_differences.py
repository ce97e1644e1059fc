"""The deliberate differences of Taffrail's controllers. Each has a row in Docs/reference/differences.md."""
from harness import is_ready
from template_fields import ROOT


def spec(mirror, kind):
    return (mirror.get(kind) or {}).get("spec", {})


def has_unready_pod(mirror):
    return not all(map(is_ready, mirror.list("Pod")))


def is_updating(mirror):
    update = mirror.get("StatefulSet")["status"].get("updateRevision")
    return any(pod["metadata"].get("labels", {}).get("controller-revision-hash") != update for pod in mirror.list("Pod"))


# The row's topic, and whether it explains a difference, given upstream's namespace and the kinds that differ.
ACCEPTED = {
    "Service that loses its selector or becomes `ExternalName`": lambda upstream, kinds: (
        kinds <= {"Endpoints", "EndpointSlice"} and upstream.get("Service")
        and not spec(upstream, "Service").get("selector")),
    "Ordered StatefulSet whose broken template is reverted or corrected": lambda upstream, kinds: (
        "Pod" in kinds and spec(upstream, "StatefulSet").get("podManagementPolicy") == "OrderedReady"
        and has_unready_pod(upstream) and is_updating(upstream)),
    "Update of a `Parallel` StatefulSet while a pod is unavailable": lambda upstream, kinds: (
        "Pod" in kinds and spec(upstream, "StatefulSet").get("podManagementPolicy") == "Parallel"
        and has_unready_pod(upstream) and len(upstream.hashes) > 1),
    "Deleted ControllerRevision of a StatefulSet's template": lambda upstream, kinds: (
        "ControllerRevision" in kinds and upstream.get("StatefulSet") and not upstream.list("ControllerRevision")),
    "CronJob whose schedule or time zone is edited": lambda upstream, kinds: (
        "CronJob" in kinds and spec(upstream, "CronJob").get("schedule") == "@every 9000h"),
    "Deployment changed to `Recreate` and scaled during a rolling update": lambda upstream, kinds: (
        spec(upstream, "Deployment").get("strategy", {}).get("type") == "Recreate"
        and sum(each["spec"]["replicas"] > 0 for each in upstream.list("ReplicaSet")) > 1),
}


def explanation(upstream, kinds):
    return next((topic for topic, explains in ACCEPTED.items() if explains(upstream, kinds)), None)


def undocumented():
    with open(f"{ROOT}/Docs/reference/differences.md") as file:
        page = file.read()
    return [topic for topic in ACCEPTED if f"\n| {topic} |" not in page]
