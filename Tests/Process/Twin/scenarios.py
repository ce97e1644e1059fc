"""The scenarios of the controller twin test. Each is a generator of steps on a workload named `web`.

A generator gets upstream's namespace, which has settled whenever the generator resumes.
"""

import collections
import json
import random

import template_fields
from control_plane import NO_SCHEDULER, path
from objects import VERSIONS, make

# `run(plane, namespace)` returns the output to compare. `is_immediate`: only `observedGeneration` is awaited.
Step = collections.namedtuple("Step", "title run is_immediate", defaults=[False])
KINDS = [
    "Deployment",
    "StatefulSet",
    "DaemonSet",
    "Job",
    "ReplicaSet",
    "CronJob",
    "Deployment",
    "ReplicationController",
]
ROLLING_KINDS = KINDS[:3]
LABELS = {"app": "web"}
COST = "controller.kubernetes.io/pod-deletion-cost"
LONG_AGO = "2020-01-01T00:00:00Z"
# The template fields whose sample upstream has rejected, so that their edits have compared no rollout.
rejected_fields = set()


def kubectl(command, *more, body=None, pod=None):
    """Returns a step that runs kubectl. `POD` stands for the pod at index `pod` of each side."""
    words = command.split() + [each if isinstance(each, str) else json.dumps(each) for each in more]

    def run(plane, namespace):
        mirror = plane.namespace(namespace)
        name = "" if pod is None else mirror.pods()[pod]["metadata"]["name"]
        status, output = plane.kubectl(namespace, [word.replace("POD", name) for word in words], body)
        lines = [line.split() for line in mirror.anonymize(output).splitlines()]
        if words[0] == "get" and status == 0 and "AGE" in lines[0]:
            # Drops ages and durations.
            lines = [[cell for cell in line if not (cell[0].isdigit() and cell[-1] in "smhdy")] for line in lines]
        return {"status": status, "lines": sorted(" ".join(line) for line in lines)}

    title = " ".join(["kubectl"] + words) + (f" <<< {json.dumps(body)}" if body else "")
    return Step(title + ("" if pod is None else f"  # POD is number {pod}"), run)


def apply(*objects):
    return kubectl(
        "apply --validate=false --openapi-patch=false -f -", body={"apiVersion": "v1", "kind": "List", "items": objects}
    )


def workload(kind, template, **spec):
    template = template | {"metadata": template.get("metadata", {})}
    template["metadata"] = template["metadata"] | {"labels": template["metadata"].get("labels", {}) | LABELS}
    spec["template"] = template
    if kind not in ("Job", "CronJob"):
        spec["selector"] = LABELS if kind == "ReplicationController" else {"matchLabels": LABELS}
    return make(kind, "web", spec) | {"apiVersion": (VERSIONS | {"ReplicaSet": "apps/v1"}).get(kind, "v1")}


def field_edits(kind, fields, is_complete):
    """Edits each field from absent to each empty value and back; if `is_complete`, also to its samples."""

    def write(field, value):
        body = workload(kind, template_fields.template(field, value), revisionHistoryLimit=2, replicas=0)
        if kind == "DaemonSet":
            del body["spec"]["replicas"]
            # It selects no node, so it has no pods either.
            template = body["spec"]["template"]
            if template.get("spec"):
                template["spec"] = template["spec"] | (
                    {"nodeName": "none"} if field.name == "nodeSelector" else {"nodeSelector": {"none": "none"}}
                )
        return replace(body, f"{template_fields.key(field)} = {json.dumps(value)}", field, value)

    def replace(body, title, field, value):
        def run(plane, namespace):
            mirror = plane.namespace(namespace)
            if mirror.get(kind):
                status, result = plane.request(
                    "PATCH",
                    path(kind, namespace, "web"),
                    [{"op": "replace", "path": "/spec/template", "value": body["spec"]["template"]}],
                    "application/json-patch+json",
                )
            else:
                status, result = plane.request("POST", path(kind, namespace), body)
            if status >= 300:
                if (
                    plane.cluster.is_upstream
                    and value == template_fields.sample(field)
                    and template_fields.key(field) not in template_fields.FORBIDDEN
                ):
                    rejected_fields.add(field)
                return {"status": status}
            return {"status": status, "generation": result["metadata"]["generation"]}

        return Step(title, run, is_immediate=True)

    def steps(_mirror, _nodes):
        for field in fields:
            yield write(field, None)
            for value in template_fields.empty_values(field):
                yield write(field, value)
                yield write(field, None)
            if is_complete:
                for value in template_fields.other_values(field) + [None]:
                    yield write(field, value)

    return steps


class Sequence:
    """Seeded kubectl operations on one workload, and on a Service, budget and quota beside it."""

    def __init__(self, seed, length):
        self.seed, self.length, self.kind = seed, length, KINDS[seed % len(KINDS)]
        self.target = f"{self.kind.lower()}/web"
        self.is_batch = self.kind in ("Job", "CronJob")

    def __call__(self, mirror, nodes):
        self.random, self.mirror, self.nodes = random.Random(self.seed), mirror, nodes
        self.pick = self.random.choice
        self.immutable = self.immutable_fields()
        yield apply(self.manifest(), *(each() for each in (self.service, self.budget) if self.random.random() < 0.5))
        operations = self.operations()
        for index in range(1, self.length):
            self.index = index
            exists = mirror.get(self.kind) or self.random.random() < 0.3
            yield from (self.pick(operations) if exists else self.reapply)()
        yield from self.inspect()

    def operations(self):
        common = [
            self.reapply,
            self.delete,
            self.delete_pod,
            self.label_pod,
            self.annotate,
            self.neighbor,
            self.inspect,
        ]
        if self.kind == "Job":
            return common + [self.finish_pod] * 6 + [self.suspend, self.parallelism] * 2
        if self.kind == "CronJob":
            return common + [self.finish_pod, self.trigger] * 4 + [self.suspend, self.set_image, self.create_job]
        common += [self.set_image, self.edit_template, self.readiness, self.node, self.evict, self.finish_pod]
        if self.kind != "DaemonSet":
            common += [self.scale] * 3
        if self.kind in ROLLING_KINDS:
            common += [self.rollout] * 4 + [self.set_image, self.strategy, self.delete_revision]
        return common

    # Objects

    def immutable_fields(self):
        pick = self.pick
        if self.kind == "StatefulSet":
            claims = [
                {
                    "metadata": {"name": "data"},
                    "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}},
                }
            ]
            return {
                "serviceName": pick(["web", ""]),
                "podManagementPolicy": pick(["OrderedReady", "Parallel"]),
                "volumeClaimTemplates": pick([[], [], claims]),
                "revisionHistoryLimit": pick([0, 1, 10]),
            }
        if not self.is_batch:
            return {}
        indexed = {"completionMode": "Indexed", "completions": 3}
        policy = {
            "podFailurePolicy": {
                "rules": [
                    {"action": pick(["FailJob", "Ignore", "Count"]), "onExitCodes": {"operator": "In", "values": [42]}}
                ]
            }
        }
        return {"parallelism": pick([1, 2, 3]), "backoffLimit": pick([0, 1, 6])} | pick(
            [
                {},
                {"completions": 1},
                {"completions": 3},
                {"completions": 2} | policy,
                indexed,
                indexed | policy,
                indexed | {"backoffLimitPerIndex": pick([0, 1]), "maxFailedIndexes": pick([0, 2])},
                indexed | {"successPolicy": {"rules": [pick([{"succeededCount": 2}, {"succeededIndexes": "0"}])]}},
            ]
        )

    def manifest(self):
        pick = self.pick
        container = {"name": "app", "image": "app:1", "ports": [{"name": "http", "containerPort": 8080}]}
        # The scheduler's choice is random, so only a DaemonSet has several nodes.
        nodes = self.nodes if self.kind == "DaemonSet" else self.nodes[:1]
        pod = {
            "containers": [container],
            "affinity": {
                "nodeAffinity": {
                    "requiredDuringSchedulingIgnoredDuringExecution": {
                        "nodeSelectorTerms": [
                            {
                                "matchExpressions": [
                                    {"key": "kubernetes.io/hostname", "operator": "In", "values": nodes},
                                    {"key": "excluded", "operator": "DoesNotExist"},
                                ]
                            }
                        ]
                    }
                }
            },
        }
        if self.is_batch:
            pod = {"containers": [container], "restartPolicy": "Never", "schedulerName": NO_SCHEDULER}
            job = workload("Job", {"spec": pod}, **self.immutable)
            if self.kind == "Job":
                job["spec"]["suspend"] = pick([False, False, True])
                return job
            return make(
                "CronJob",
                "web",
                {
                    "schedule": "@every 8760h",
                    "jobTemplate": {"metadata": {"labels": {"from": "web"}}, "spec": job["spec"]},
                    "concurrencyPolicy": pick(["Allow", "Forbid", "Replace"]),
                    "successfulJobsHistoryLimit": pick([0, 1, 3]),
                    "failedJobsHistoryLimit": pick([0, 1]),
                },
            )
        spec = {} if self.kind == "DaemonSet" else {"replicas": pick([1, 2, 3, 4])}
        if self.kind in ROLLING_KINDS:
            spec |= {"revisionHistoryLimit": pick([0, 1, 10, 10])}
        if self.kind == "StatefulSet":
            spec["persistentVolumeClaimRetentionPolicy"] = {
                "whenDeleted": pick(["Retain", "Delete"]),
                "whenScaled": pick(["Retain", "Delete"]),
            }
            spec |= pick([{}, {}, {"ordinals": {"start": 1}}])
        return workload(self.kind, {"spec": pod}, **spec | self.immutable)

    def service(self):
        pick = self.pick
        ports = [{"name": "web", "port": 80, "targetPort": pick(["http", "missing", 9090])}]
        return make(
            "Service",
            "web",
            {
                "selector": pick([LABELS] * 5 + [{"app": "other"}, None]),
                "publishNotReadyAddresses": pick([False, True]),
                "ports": ports + pick([[], [{"name": "dns", "port": 53, "protocol": "UDP", "appProtocol": "dns"}]]),
            }
            | ({"clusterIP": "None"} if self.seed % 3 == 0 else {}),
        )

    def budget(self):
        limit = {self.pick(["minAvailable", "maxUnavailable"]): self.pick([0, 1, 2, "50%", "100%"])}
        return make("PodDisruptionBudget", "web", {"selector": {"matchLabels": LABELS}} | self.pick([limit] * 7 + [{}]))

    def quota(self):
        # Of pods with an identity that are created in parallel, a full quota admits any.
        is_parallel = self.kind == "DaemonSet" or self.is_batch or "Parallel" in self.immutable.values()
        pods = self.pick([50] if is_parallel else [2, 4, 50])
        return make("ResourceQuota", "web", {"hard": {"pods": str(pods), "count/services": "5"}})

    # Operations

    def patch(self, spec):
        return kubectl(f"patch {self.target} --type merge -p", {"spec": spec})

    def on_pod(self, command, *more, body=None, phases=("Pending", "Running")):
        indexes = [index for index, pod in enumerate(self.mirror.pods()) if pod["status"]["phase"] in phases]
        if indexes:
            yield kubectl(command, *more, body=body, pod=self.pick(indexes))

    def rank_pods(self):
        """Gives the present pods a higher deletion cost than later ones, which will differ from them."""

        def run(plane, namespace):
            for rank, pod in enumerate(plane.namespace(namespace).pods()):
                plane.request(
                    "PATCH",
                    path("Pod", namespace, pod["metadata"]["name"]),
                    {"metadata": {"annotations": {COST: str(rank + 1)}}},
                    "application/merge-patch+json",
                )

        if self.kind in ("ReplicaSet", "ReplicationController"):
            yield Step(f"annotate each pod with its rank as {COST}", run)

    def reapply(self):
        yield from self.rank_pods()
        yield apply(self.manifest())

    def delete(self):
        yield kubectl(
            f"delete {self.target} --wait=false --cascade={self.pick(['background', 'foreground', 'orphan'])}"
        )

    def delete_pod(self):
        yield from self.on_pod("delete pod POD --wait=false")

    def evict(self):
        def run(plane, namespace):
            name = plane.namespace(namespace).pods()[0]["metadata"]["name"]
            status, result = plane.request(
                "POST",
                path("Pod", namespace, name) + "/eviction",
                {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name}},
            )
            return {"status": status, "message": result.get("message")}

        if self.mirror.list("Pod"):
            yield Step("evict pod number 0", run)

    def label_pod(self):
        yield from self.rank_pods()
        released = [
            index for index, pod in enumerate(self.mirror.pods()) if "app" not in pod["metadata"].get("labels", {})
        ]
        if released and self.kind not in ("Deployment", "DaemonSet"):
            yield kubectl("label pod POD app=web", pod=released[0])
        elif self.is_batch:
            yield from self.on_pod("label pod POD batch.kubernetes.io/controller-uid-")
        else:
            yield from self.on_pod("label pod POD app-")

    def finish_pod(self):
        code = self.pick([0, 0, 0, 1, 42])
        # The failure is old, so its backoff has passed.
        state = {"terminated": {"exitCode": code, "startedAt": LONG_AGO, "finishedAt": LONG_AGO}}
        yield from self.on_pod(
            "patch pod POD --subresource status --type merge -p",
            {
                "status": {
                    "phase": "Failed" if code else "Succeeded",
                    "conditions": [{"type": "Ready", "status": "False"}],
                    "containerStatuses": [{"name": "app", "image": "app:1", "state": state}],
                }
            },
        )

    def annotate(self):
        change = self.pick([f"kubernetes.io/change-cause=step{self.index}", "note=a", "note-"])
        yield kubectl(f"annotate {self.target} --overwrite {change}")

    def neighbor(self):
        body = self.pick([self.service, self.budget, self.quota])()
        if self.mirror.get(body["kind"]) and self.random.random() < 0.3:
            yield kubectl(f"delete {body['kind']} web --wait=false")
        else:
            yield apply(body)

    def inspect(self):
        commands = [f"get {self.target} -o wide"]
        if self.kind in ROLLING_KINDS:
            commands += [f"rollout history {self.target}", f"rollout status --watch=false {self.target}"]
        yield kubectl(self.pick(commands))

    def scale(self):
        yield kubectl(f"scale {self.target} --replicas {self.pick([0, 1, 2, 3, 5])}")

    def set_image(self):
        yield from self.rank_pods()
        yield kubectl(f"set image {self.target} app=app:{self.pick([1, 2, 3])}")

    def edit_template(self):
        yield from self.rank_pods()
        term = {"topologyKey": "zone", "labelSelector": {"matchLabels": {"app": "other"}}}
        term |= self.pick([{}, {"namespaceSelector": {}}])
        yield self.patch(
            {
                "template": self.pick(
                    [
                        {
                            "spec": {
                                "affinity": {
                                    "podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}
                                }
                            }
                        },
                        {"spec": {"dnsConfig": self.pick([{}, None])}},
                        {"spec": {"tolerations": self.pick([[], [{"key": "twin", "operator": "Exists"}]])}},
                        {"spec": {"hostname": "host", "subdomain": "web"}},
                        {"metadata": {self.pick(["labels", "annotations"]): {"tier": self.pick(["a", "", None])}}},
                    ]
                )
            }
        )

    def readiness(self):
        """Adds or removes a readiness gate that never opens, which stalls a rollout."""
        if self.kind == "DaemonSet":
            return  # Upstream updates nodes in random order, so it would stall on any of them.
        yield from self.rank_pods()
        has_gate = "readinessGates" in (self.mirror.get(self.kind) or {}).get("spec", {}).get("template", {}).get(
            "spec", {}
        )
        yield self.patch(
            {"template": {"spec": {"readinessGates": None if has_gate else [{"conditionType": "closed"}]}}}
        )

    def node(self):
        node = self.pick(self.nodes) if self.kind == "DaemonSet" else self.nodes[0]
        change, reverse = self.pick(
            [
                ("cordon {}", "uncordon {}"),
                ("label node {} excluded=yes --overwrite", "label node {} excluded-"),
                ("taint node {} twin:NoSchedule --overwrite", "taint node {} twin-"),
                ("taint node {} twin:NoExecute --overwrite", "taint node {} twin-"),
            ]
        )
        yield kubectl(change.format(node))
        yield from self.pick([self.delete_pod, self.set_image, self.inspect])()
        yield kubectl(reverse.format(node))

    def rollout(self):
        verbs = ["undo", "undo", f"undo --to-revision {self.pick([1, 2, 3])}", "restart"]
        if self.kind == "Deployment":
            verbs += (
                ["resume"] * 4 if (self.mirror.get(self.kind) or {}).get("spec", {}).get("paused") else ["pause"] * 2
            )
        verb = self.pick(verbs)
        if verb == "restart":
            # `rollout restart` writes the time in seconds, so two of them are one change or two.
            annotation = "kubectl.kubernetes.io/restartedAt"
            if any(annotation in json.dumps(body) for body in self.mirror.list()):
                return
        yield kubectl(f"rollout {verb} {self.target}")

    def strategy(self):
        surge, unavailable = self.pick([(0, 1), (1, 0), ("50%", 0), (0, "100%")])
        limits = {"maxSurge": surge, "maxUnavailable": unavailable}
        field, other, limits = {
            "Deployment": ("strategy", "Recreate", self.pick([limits, {"maxSurge": 2, "maxUnavailable": "34%"}])),
            "DaemonSet": ("updateStrategy", "OnDelete", limits),
            "StatefulSet": ("updateStrategy", "OnDelete", self.pick([{"partition": self.pick([0, 1, 2, 9])}, None])),
        }[self.kind]
        yield self.patch(
            {
                field: self.pick(
                    [{"type": "RollingUpdate", "rollingUpdate": limits}] * 2 + [{"type": other, "rollingUpdate": None}]
                )
            }
        )

    def delete_revision(self):
        kind = "replicasets" if self.kind == "Deployment" else "controllerrevisions"
        if len(self.mirror.list("ReplicaSet", "ControllerRevision")) == 1:
            yield kubectl(f"delete {kind} --all --wait=false")

    def suspend(self):
        yield self.patch({"suspend": not (self.mirror.get(self.kind) or {}).get("spec", {}).get("suspend")})

    def parallelism(self):
        # Of equal pods with different indexes, upstream deletes any.
        yield self.patch({"parallelism": self.pick([0, 3] if "completionMode" in self.immutable else [0, 1, 2, 3])})

    def trigger(self):
        """Makes the CronJob miss a run, at a time at which it has not run."""
        if self.random.random() < 0.05:
            yield self.patch({"schedule": "@every 9000h"})
        yield kubectl(
            f"patch {self.target} --subresource status --type merge -p",
            {"status": {"lastScheduleTime": f"2020-01-01T00:{self.index:02}:00Z"}},
        )

    def create_job(self):
        yield kubectl(f"create job manual{self.index} --from {self.target}")
