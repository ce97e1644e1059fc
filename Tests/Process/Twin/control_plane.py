"""One side of the controller twin test: a cluster, its watched objects, and a user's view of a namespace."""

import collections
import json
import os
import re
import shutil
import threading
import time

from Harness.client import CONNECTION_ERRORS
from Harness.cluster import Cluster
from objects import is_ready

RESOURCES = {
    "Deployment": "apis/apps/v1 deployments",
    "ReplicaSet": "apis/apps/v1 replicasets",
    "StatefulSet": "apis/apps/v1 statefulsets",
    "DaemonSet": "apis/apps/v1 daemonsets",
    "CronJob": "apis/batch/v1 cronjobs",
    "Job": "apis/batch/v1 jobs",
    "ReplicationController": "api/v1 replicationcontrollers",
    "ControllerRevision": "apis/apps/v1 controllerrevisions",
    "Pod": "api/v1 pods",
    "Service": "api/v1 services",
    "Endpoints": "api/v1 endpoints",
    "EndpointSlice": "apis/discovery.k8s.io/v1 endpointslices",
    "ResourceQuota": "api/v1 resourcequotas",
    "PodDisruptionBudget": "apis/policy/v1 poddisruptionbudgets",
    "PersistentVolumeClaim": "api/v1 persistentvolumeclaims",
    "ServiceAccount": "api/v1 serviceaccounts",
    "Event": "api/v1 events",
}
# A `kubectl` that dispatches to the server's version would be another program on each side.
KUBECTL = (
    shutil.which("kubectl.1.33", path=os.path.dirname(os.path.realpath(shutil.which("kubectl") or "."))) or "kubectl"
)
# Gates that 1.34 has, that are on by default in 1.36, and that affect workloads.
FEATURE_GATES = (
    "ContainerRestartRules",
    "DeploymentReplicaSetTerminatingReplicas",
    "EnvFiles",
    "HostnameOverride",
    "ImageVolume",
)
# Pods with this scheduler stay pending until a step writes their status.
NO_SCHEDULER = "none"
# Upstream records these Events only if it loses a race with its own caches.
RACY_EVENTS = {
    "FailedToUpdateEndpoint",
    "FailedToCreateEndpoint",
    "FailedToUpdateEndpointSlices",
    "NoPods",
    "FailedCreate",
    "FailedDelete",
    "CalculateExpectedPodCountFailed",
    "UnmanagedPods",
    "MissingJob",
    "UnexpectedJob",
    "RecreatingFailedPod",
    "RecreatingTerminatedPod",
}
# Which of these a stalled rollout shows depends on the order of upstream's status writes.
IN_PROGRESS = {"NewReplicaSetCreated", "FoundNewReplicaSet", "ReplicaSetUpdated"}
GENERATED = [
    (re.compile(pattern), name)
    for pattern, name in [
        (r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}", "UID"),
        (r"\b20(?!20)\d\d-\d\d-\d\dT[\d:.]+Z", "TIME"),
        (r"\b(10|100|172|198)(\.\d+){3}\b", "IP"),
        (r"(?<=-)[bcdfghjklmnpqrstvwxz2456789]{5}\b", "RANDOM"),
    ]
]


def path(kind, namespace, name=""):
    prefix, plural = RESOURCES[kind].split()
    return f"/{prefix}/namespaces/{namespace}/{plural}/{name}".rstrip("/")


class ControlPlane:
    def __init__(self, is_upstream, nodes):
        self.cluster = Cluster(is_upstream=is_upstream, nodes=nodes, feature_gates=FEATURE_GATES)
        self.lock = threading.Lock()
        self.namespaces = collections.defaultdict(lambda: NamespaceMirror(self))
        self.is_stopped = False
        for kind, resource in RESOURCES.items():
            url = "/" + resource.replace(" ", "/")
            version = self.cluster.api.call("GET", url)["metadata"]["resourceVersion"]
            threading.Thread(target=self.watch, args=[kind, url, version], daemon=True).start()

    def stop(self):
        self.is_stopped = True
        self.cluster.close()

    def watch(self, kind, url, version):
        while not self.is_stopped:
            try:
                with self.cluster.api.stream(
                    "GET", f"{url}?watch&allowWatchBookmarks=true&resourceVersion={version}"
                ) as stream:
                    for line in stream:
                        event = json.loads(line)
                        assert event.get("type", "ERROR") != "ERROR" or self.is_stopped, event
                        meta = event["object"]["metadata"]
                        version = meta["resourceVersion"]
                        if event["type"] != "BOOKMARK":
                            self.namespace(meta["namespace"]).record(kind, event)
            except (*CONNECTION_ERRORS, json.JSONDecodeError):
                continue  # An idle watch times out, and resumes at its version.

    def namespace(self, name):
        with self.lock:
            return self.namespaces[name]

    def request(self, method, url, body=None, media_type="application/json"):
        """Returns the status code and the object of the response."""
        response = self.cluster.api.request(method, url, body, {"Content-Type": media_type})
        return response.status, response.json()

    def kubectl(self, namespace, words, body=None):
        result = self.cluster.execute(
            KUBECTL, "-n", namespace, *words, input=json.dumps(body), variables={"GOGC": "off"}
        )
        return result.returncode, result.stdout + result.stderr


class NamespaceMirror:
    """The objects of one namespace, as the watches report them."""

    def __init__(self, plane):
        self.plane = plane
        self.objects = {}
        self.events = set()
        # Template hashes differ between implementations, so they are numbered in order of appearance.
        self.hashes = {}
        self.changed_at = 0

    def record(self, kind, event):
        body = event["object"] | {"kind": kind}
        meta = body["metadata"]
        with self.plane.lock:
            if kind == "Event":
                subject = body["involvedObject"]["kind"]
                if subject not in ("Pod", "PersistentVolumeClaim") and body["reason"] not in RACY_EVENTS:
                    self.events.add(f"{subject} {body['type']} {body['reason']}")
                return
            if event["type"] == "DELETED":
                self.objects.pop((kind, meta["name"]), None)
            else:
                self.objects[kind, meta["name"]] = body
            if kind == "ControllerRevision" or kind == "ReplicaSet" and "pod-template-hash" in meta.get("labels", {}):
                self.hashes.setdefault(meta["name"].split("-")[-1], f"HASH{len(self.hashes) + 1}")
            self.changed_at = time.monotonic()

    def list(self, *kinds):
        with self.plane.lock:
            return [body for (kind, _), body in self.objects.items() if not kinds or kind in kinds]

    def get(self, kind, name="web"):
        return self.objects.get((kind, name))

    def anonymize(self, text):
        """Replaces hashes, random suffixes, UIDs, times and addresses with placeholders."""
        for value, name in self.hashes.copy().items():
            text = text.replace(value, name)
        for pattern, name in GENERATED:
            text = pattern.sub(name, text)
        return text

    def visible(self, body):
        """Returns the parts of an object that are deterministic upstream."""
        body = json.loads(self.anonymize(json.dumps(body)))
        kind, meta, status = body["kind"], body["metadata"], body.get("status", {})
        for name in "managedFields", "resourceVersion":
            meta.pop(name, None)
        annotations = meta.setdefault("annotations", {})
        annotations.pop("endpoints.kubernetes.io/last-change-trigger-time", None)
        status["conditions"] = {each["type"]: each for each in status.get("conditions") or []}
        if kind == "Pod":
            body["status"] = {
                "phase": status["phase"],
                "ready": is_ready(body | {"status": {"conditions": status["conditions"].values()}}),
            }
        elif kind == "Job" and body["spec"]["suspend"]:
            # 1.36 clears it at the suspension, and 1.34 does not.
            status.pop("startTime", None)
        elif kind == "Deployment" and status["conditions"].get("Progressing", {}).get("reason") in IN_PROGRESS:
            status["conditions"]["Progressing"] |= {"reason": "IN_PROGRESS", "message": ""}
        elif kind == "PodDisruptionBudget" and "SyncFailed" in str(status) and status.get("observedGeneration", 0) <= 1:
            # A failed sync keeps these, so they are set only if the first sync preceded the first pod.
            status.pop("observedGeneration", None)
            status["conditions"]["DisruptionAllowed"].pop("observedGeneration", None)
        elif kind == "CronJob":
            status["active"] = sorted(job["name"] for job in status.get("active", []))
        elif kind == "PersistentVolumeClaim":
            return {"kind": kind, "metadata": meta | {"annotations": {}}}
        elif kind == "EndpointSlice":
            del meta["generation"]
            body["endpoints"] = in_order(body.get("endpoints") or [])
            body["ports"] = in_order(body.get("ports") or [])
        elif kind == "Endpoints":
            body["subsets"] = in_order(
                {name: in_order(members) for name, members in subset.items()} for subset in body.get("subsets", [])
            )
        elif kind == "ReplicaSet" and "pod-template-hash" in meta.get("labels", {}):
            # The number of steps in a rolling update depends on timing.
            del meta["generation"]
            status.pop("observedGeneration", None)
        return body

    def view(self):
        groups = collections.defaultdict(list)
        for body in map(self.visible, self.list()):
            groups[f"{body['kind']} {body['metadata']['name']}"].append(body)
        with self.plane.lock:
            events = dict.fromkeys(self.events, "recorded")
        return {name: in_order(members) for name, members in groups.items()} | {"Events": events}

    def pods(self):
        """Returns the pods in an order that is the same on both sides."""
        return sorted(self.list("Pod"), key=lambda pod: json.dumps(self.visible(pod), sort_keys=True))

    def pending_work(self):
        """Returns a description of work that a controller or node has yet to do, or None."""
        objects = self.list()
        uids = {body["metadata"]["uid"] for body in objects}
        is_quota_full = any(
            int(quota["status"].get("used", {}).get("pods", 0)) >= int(quota["spec"]["hard"]["pods"])
            for quota in objects
            if quota["kind"] == "ResourceQuota"
        )
        for body in objects:
            kind, meta, spec, status = body["kind"], body["metadata"], body.get("spec", {}), body.get("status", {})
            name = f"{kind} {meta['name']}"
            if "deletionTimestamp" in meta:
                return f"{name} is terminating"
            if any(owner["uid"] not in uids for owner in meta.get("ownerReferences", [])):
                return f"{name} has lost its owner"
            if kind == "Pod":
                if (
                    status["phase"] == "Pending"
                    and spec["schedulerName"] != NO_SCHEDULER
                    and not any(each.get("reason") == "Unschedulable" for each in status.get("conditions", []))
                ):
                    return f"{name} is starting"
                if status["phase"] in ("Succeeded", "Failed") and meta.get("finalizers"):
                    return f"{name} is not counted"
            elif "selector" in spec and kind not in ("Service", "Job"):
                if status.get("observedGeneration") != meta["generation"] and "SyncFailed" not in str(status):
                    return f"{name} is not observed"
            if kind in ("ReplicaSet", "ReplicationController", "Job"):
                active = [
                    pod
                    for pod in objects
                    if pod["kind"] == "Pod"
                    and pod["status"]["phase"] in ("Pending", "Running")
                    and any(owner["uid"] == meta["uid"] for owner in pod["metadata"].get("ownerReferences", []))
                ]
                counts = (
                    status.get("active" if kind == "Job" else "replicas", 0),
                    status.get("ready" if kind == "Job" else "readyReplicas", 0),
                )
                if counts != (len(active), sum(map(is_ready, active))) or not status:
                    return f"{name} has a stale status"
                if (
                    kind != "Job"
                    and len(active) != spec["replicas"]
                    and not (is_quota_full and status.get("conditions"))
                ):
                    return f"{name} is scaling"
        return None


def in_order(values):
    return sorted(values, key=lambda value: json.dumps(value, sort_keys=True))
