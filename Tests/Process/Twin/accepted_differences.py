"""The deliberate differences of Taffrail's controllers. Each has a row in Docs/reference/differences.md."""

from objects import is_ready
from template_fields import ROOT


def spec(mirror, kind):
    return (mirror.get(kind) or {}).get("spec", {})


def has_unready_pod(mirror):
    return not all(map(is_ready, mirror.list("Pod")))


def is_updating(mirror):
    update = mirror.get("StatefulSet")["status"].get("updateRevision")
    return any(
        pod["metadata"].get("labels", {}).get("controller-revision-hash") != update for pod in mirror.list("Pod")
    )


# The row's topic, and whether it explains a difference, given upstream's namespace and the kinds that differ.
ACCEPTED = {
    "Service that loses its selector or becomes `ExternalName`": lambda upstream, kinds: (
        kinds <= {"Endpoints", "EndpointSlice"}
        and upstream.get("Service")
        and not spec(upstream, "Service").get("selector")
    ),
    "Ordered StatefulSet whose broken template is reverted or corrected": lambda upstream, kinds: (
        "Pod" in kinds
        and spec(upstream, "StatefulSet").get("podManagementPolicy") == "OrderedReady"
        and has_unready_pod(upstream)
        and is_updating(upstream)
    ),
    "Update of a `Parallel` StatefulSet while a pod is unavailable": lambda upstream, kinds: (
        "Pod" in kinds
        and spec(upstream, "StatefulSet").get("podManagementPolicy") == "Parallel"
        and has_unready_pod(upstream)
        and len(upstream.hashes) > 1
    ),
    "Deleted ControllerRevision of a StatefulSet's template": lambda upstream, kinds: (
        "ControllerRevision" in kinds and upstream.get("StatefulSet") and not upstream.list("ControllerRevision")
    ),
    "CronJob whose schedule or time zone is edited": lambda upstream, kinds: (
        "CronJob" in kinds and spec(upstream, "CronJob").get("schedule") == "@every 9000h"
    ),
    "Deployment changed to `Recreate` and scaled during a rolling update": lambda upstream, kinds: (
        spec(upstream, "Deployment").get("strategy", {}).get("type") == "Recreate"
        and sum(each["spec"]["replicas"] > 0 for each in upstream.list("ReplicaSet")) > 1
    ),
}
# Further rows, and whether each explains a difference, given the last step's title and the paths that differ.
ACCEPTED_STEPS = {
    "`managedFields: []` in a pod template": lambda title, paths: title.endswith(".managedFields = []"),
    '`lifecycle` with only `stopSignal: ""`': lambda title, paths: title.endswith('.stopSignal = ""'),
    "Pod that leaves a PodDisruptionBudget's selector": lambda title, paths: (
        "kubectl label pod" in title and all(path.startswith("PodDisruptionBudget ") for path in paths)
    ),
    "StatefulSet that fails to set the owner of a claim": lambda title, paths: (
        paths == ["Events.StatefulSet Warning FailedUpdate"]
    ),
    "DaemonSet pod on a node that gets a `NoSchedule` taint": lambda title, paths: (
        "NoSchedule" in title and all(path.startswith("DaemonSet web.0.status.") for path in paths)
    ),
    "Patch that repeats a Deployment's tolerations": lambda title, paths: (
        title.startswith("kubectl patch deployment") and '"tolerations"' in title and paths == ["Output.lines.0"]
    ),
    "Indexed Job whose `parallelism` is lowered": lambda title, paths: (
        '"Indexed"' in title and len(paths) == 2 and all(path.startswith("Pod web-") for path in paths)
    ),
}
OVERCHARGED_QUOTA = "Quota usage after a create that fails with `AlreadyExists`"


def is_overcharged(upstream, location, upstreams_value, our_value):
    """Returns whether only upstream counts more pods than exist, while an orphan has a StatefulSet's pod name."""
    pods = [pod for pod in upstream.list("Pod") if pod["status"]["phase"] in ("Pending", "Running")]
    return (
        ".".join(location) == "ResourceQuota web.0.status.used.pods"
        and upstream.get("StatefulSet")
        and any(not pod["metadata"].get("ownerReferences") for pod in pods)
        and our_value == str(len(pods))
        and upstreams_value.isdigit()
        and int(upstreams_value) > len(pods)
    )


def explanation(upstream, title, differences):
    if all(is_overcharged(upstream, *difference) for difference in differences):
        return OVERCHARGED_QUOTA
    locations = [location for location, *_ in differences]
    kinds, paths = {location[0].split()[0] for location in locations}, [".".join(each) for each in locations]
    return next((topic for topic, explains in ACCEPTED_STEPS.items() if explains(title, paths)), None) or next(
        (topic for topic, explains in ACCEPTED.items() if explains(upstream, kinds)), None
    )


def undocumented():
    with open(f"{ROOT}/Docs/reference/differences.md") as file:
        page = file.read()
    return [topic for topic in [*ACCEPTED, *ACCEPTED_STEPS, OVERCHARGED_QUOTA] if f"\n| {topic} |" not in page]
