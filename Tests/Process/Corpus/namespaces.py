"""The namespace of one case or test: its changes, and observations of its workloads."""

import json

from Harness.wait import LIMIT, until
from objects import is_ready, make


class Namespace:
    def __init__(self, cluster, name):
        self.cluster, self.name, self.files = cluster, name, 0
        cluster.api.request("POST", "/api/v1/namespaces", make("Namespace", name))
        until("the default account", lambda: self.list("serviceaccounts") and self.list("configmaps"))

    def path(self, resource, version="v1"):
        return f"/{'api' if version == 'v1' else 'apis'}/{version}/namespaces/{self.name}/{resource}"

    def get(self, resource, version="v1"):
        return self.cluster.api.request("GET", self.path(resource, version)).json()

    def list(self, resource, version="v1"):
        return self.get(resource, version)["items"]

    def script(self, *steps):
        """Returns a script of kubectl arguments, and of objects to apply."""
        lines = []
        for step in steps:
            if not isinstance(step, str):
                self.files += 1
                path = f"{self.cluster.directory}/{self.name}-{self.files}.json"
                items = step if isinstance(step, list) else [step]
                with open(path, "w") as file:
                    text = json.dumps({"apiVersion": "v1", "kind": "List", "items": items})
                    file.write(text.replace("NS", self.name))
                step = f"apply --validate=false -f {path}"
            elif step.startswith("wait "):
                step += f" --timeout {LIMIT}s"
            lines.append(f"kubectl -n {self.name} " + step.replace("NS", self.name))
        return "\n".join(lines)

    def do(self, *steps):
        result = self.cluster.run(self.script(*steps))
        assert result.returncode == 0, result.stderr
        return result.stdout

    def await_success(self, description, *steps):
        """Waits until the steps succeed."""
        script = self.script(*steps)
        until(description, lambda: self.cluster.run(script), lambda result: result.returncode == 0)

    def tenant(self, *roles):
        """Binds ClusterRoles to a new account in this namespace, and returns the account's kubeconfig."""
        subjects = [{"kind": "ServiceAccount", "name": "tenant"}]
        path = self.cluster.account("tenant", self.name)
        self.do(
            [
                make(
                    "RoleBinding",
                    f"tenant-{index}",
                    subjects=subjects,
                    roleRef={"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": role},
                )
                for index, role in enumerate(roles)
            ]
        )
        self.await_success("the tenant's permissions", f"--kubeconfig {path} get pods")
        return path

    def taffrail(self, arguments, status=0):
        result = self.cluster.run(f"taffrail {arguments} -n {self.name}")
        assert result.returncode == status, f"{arguments}: {result.stdout}{result.stderr}"
        return result.stdout

    def pods(self, value, label="owner"):
        return [
            pod
            for pod in self.list(f"pods?labelSelector={label}={value}")
            if "deletionTimestamp" not in pod["metadata"]
        ]

    def endpoints(self, name="web", port=None):
        slices = self.list(f"endpointslices?labelSelector=kubernetes.io/service-name={name}", "discovery.k8s.io/v1")
        return [
            endpoint["targetRef"]["name"]
            for part in slices
            if any(port in (None, each["name"]) for each in part.get("ports") or [])
            for endpoint in part.get("endpoints") or []
            if endpoint["conditions"]["ready"]
        ]

    def unsettled(self):
        """Returns a workload that is not rolled out and ready, a stale Service, budget or quota, or None."""
        for resource in "deployments", "statefulsets", "daemonsets":
            for workload in self.list(resource, "apps/v1"):
                status, name = workload["status"], workload["metadata"]["name"]
                wanted = workload["spec"].get("replicas", status.get("desiredNumberScheduled"))
                pods = self.pods(name, *workload["spec"]["selector"]["matchLabels"])
                if (
                    status.get("observedGeneration") != workload["metadata"]["generation"]
                    or status.get("updatedReplicas", status.get("updatedNumberScheduled", 0)) != wanted
                    or status.get("readyReplicas", status.get("numberReady", 0)) != wanted
                    or len(pods) != wanted
                    or not all(map(is_ready, pods))
                ):
                    return f"{resource}/{name}: {status}"
        for each in self.list("services"):
            selector = ",".join(f"{key}={value}" for key, value in each["spec"]["selector"].items())
            pods = [pod for pod in self.list(f"pods?labelSelector={selector}") if is_ready(pod)]
            if not pods or len(self.endpoints(each["metadata"]["name"])) != len(pods):
                return f"services/{each['metadata']['name']} with {len(pods)} ready pods"
        for budget in self.list("poddisruptionbudgets", "policy/v1"):
            pods = self.pods(budget["spec"]["selector"]["matchLabels"]["app"], "app")
            if budget["status"].get("currentHealthy") != len(pods):
                return budget
        quotas = self.list("resourcequotas")
        return next((quota for quota in quotas if quota["status"].get("hard") != quota["spec"]["hard"]), None)

    def settle(self):
        until(f"{self.name} to settle", self.unsettled, lambda found: found is None)

    def restart(self, owner="web"):
        self.cluster.api.request("DELETE", self.path(f"pods?labelSelector=owner={owner}"))
