"""A cluster, and namespaces in it, for the corpus and the tests of `check` and `why`."""
import json
import os
import subprocess
import tempfile
import time
import urllib.error
import urllib.request

BINARY = os.path.abspath(os.environ["TAFFRAIL_BINARY"])
UPSTREAM = os.path.join(os.path.dirname(os.path.abspath(__file__)), "upstream.py")
IMAGE = "taffrail/busybox:1"
TIMEOUT = 100
VERSIONS = {
    "Deployment": "apps/v1", "StatefulSet": "apps/v1", "DaemonSet": "apps/v1", "Job": "batch/v1",
    "CronJob": "batch/v1", "Ingress": "networking.k8s.io/v1", "NetworkPolicy": "networking.k8s.io/v1",
    "Role": "rbac.authorization.k8s.io/v1", "RoleBinding": "rbac.authorization.k8s.io/v1",
    "PriorityClass": "scheduling.k8s.io/v1", "RuntimeClass": "node.k8s.io/v1",
    "StorageClass": "storage.k8s.io/v1", "CSIDriver": "storage.k8s.io/v1",
    "PodDisruptionBudget": "policy/v1", "HorizontalPodAutoscaler": "autoscaling/v2",
    "APIService": "apiregistration.k8s.io/v1", "HTTPRoute": "gateway.networking.k8s.io/v1",
    "Gateway": "gateway.networking.k8s.io/v1",
    "CustomResourceDefinition": "apiextensions.k8s.io/v1",
    "ValidatingWebhookConfiguration": "admissionregistration.k8s.io/v1",
    "ValidatingAdmissionPolicy": "admissionregistration.k8s.io/v1",
    "ValidatingAdmissionPolicyBinding": "admissionregistration.k8s.io/v1",
}


def until(description, condition):
    start = time.monotonic()
    while not (value := condition()):
        waited = time.monotonic() - start
        assert waited < TIMEOUT, f"timed out waiting for {description}"
        # An attempt often starts kubectl, whose CPU time delays the awaited event.
        time.sleep(min(0.05 + waited / 8, 0.5))
    return value


def make(kind, name, spec=None, **fields):
    """Returns an object. `NS` in any string stands for the namespace of the case."""
    body = {"apiVersion": VERSIONS.get(kind, "v1"), "kind": kind, "metadata": {"name": name}}
    return body | ({} if spec is None else {"spec": spec}) | fields


def template(name, container=None, labels=None, **spec):
    """Returns the template of a pod that serves HTTP on port 8080."""
    app = {
        "name": "app", "image": IMAGE, "ports": [{"name": "http", "containerPort": 8080}],
        "command": ["sh", "-c", "echo ok >/tmp/index.html; exec httpd -f -p 8080 -h /tmp"],
        "resources": {"requests": {"memory": "8Mi"}},
    }
    return {
        "metadata": {"labels": {"app": name, "owner": name} | (labels or {})},
        "spec": {"terminationGracePeriodSeconds": 0, "containers": [app | (container or {})]} | spec,
    }


def deployment(name="web", replicas=1, strategy=None, kind="Deployment", **pod):
    spec = {"selector": {"matchLabels": {"owner": name}}, "template": template(name, **pod)}
    if kind != "DaemonSet":
        spec["replicas"] = replicas
    return make(kind, name, spec | ({"strategy": strategy} if strategy else {}))


def service(name="web", ports=None, app=None, **spec):
    ports = ports or [{"name": "http", "port": 80, "targetPort": "http"}]
    return make("Service", name, {"selector": {"app": app or name}, "ports": ports} | spec)


def definition(plural, kind, group, properties=None, **metadata):
    spec = {"properties": properties} if properties else {"x-kubernetes-preserve-unknown-fields": True}
    schema = {"type": "object", "properties": {"spec": {"type": "object"} | spec}}
    version = {"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": schema}}
    body = make("CustomResourceDefinition", f"{plural}.{group}", {
        "group": group, "scope": "Namespaced", "names": {"plural": plural, "kind": kind},
        "versions": [version]})
    body["metadata"] |= metadata
    return body


class Cluster:
    """A standalone server or upstream's control plane with hollow nodes, or the cluster of a kubeconfig."""

    def __init__(self, kubeconfig=None, is_upstream=False, nodes=2, feature_gates=()):
        self.is_upstream = is_upstream
        self.temporary = tempfile.TemporaryDirectory(ignore_cleanup_errors=True)
        self.directory = self.temporary.name
        self.processes = []
        self.environment = os.environ | {
            "KUBECONFIG": kubeconfig or f"{self.directory}/server/kubeconfig", "HOME": self.directory,
            "TAFFRAIL_HOME": f"{self.directory}/none", "PATH": f"{self.directory}:{os.environ['PATH']}"}
        os.symlink(BINARY, f"{self.directory}/taffrail")
        try:
            if is_upstream:
                self.server = self.start("python3", "-B", UPSTREAM, f"{self.directory}/server", *feature_gates,
                                         stdout=subprocess.PIPE, stderr=None)
                assert self.server.stdout.readline() == "ready\n", "the control plane did not start"
            elif not kubeconfig:
                self.start("taffrail", "server", "--standalone", "--controllers", "all",
                           "--data", f"{self.directory}/server", "--api", "127.0.0.1:0")
                until("the server", lambda: self.run("kubectl get sa default").returncode == 0)
            if not kubeconfig:
                self.kubelet = self.start(
                    "taffrail", "kubelet", "--hollow", str(nodes), "--kubeconfig", self.environment["KUBECONFIG"])
            proxy = self.start("kubectl", "proxy", "--port", "0", stdout=subprocess.PIPE)
            self.url = "http://" + proxy.stdout.readline().split()[-1]
            until("the nodes", lambda: len(self.nodes()) == nodes)
        except BaseException:
            self.stop()
            raise

    def start(self, *command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL):
        self.processes.append(subprocess.Popen(
            command, env=self.environment, stdout=stdout, stderr=stderr, text=True,
            cwd=self.directory))
        return self.processes[-1]

    def stop(self):
        for process in self.processes:
            process.kill()
            process.communicate()
        self.temporary.cleanup()

    def run(self, script):
        return subprocess.run(["bash", "-ec", script], env=self.environment, cwd=self.directory,
                              capture_output=True, text=True, timeout=TIMEOUT)

    def open(self, url, method="GET", body=None):
        request = urllib.request.Request(
            url, body and json.dumps(body).encode(), {"Content-Type": "application/json"}, method=method)
        try:
            return urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=TIMEOUT)
        except urllib.error.HTTPError as error:
            return error

    def api(self, path, method="GET", body=None):
        with self.open(self.url + path, method, body) as response:
            return json.load(response)

    def account(self, name):
        """Creates a service account without permissions, and returns its kubeconfig."""
        token = self.run(f"kubectl -n default create sa {name} >&2; kubectl -n default create token {name}")
        configuration = json.loads(self.run("kubectl config view --minify --flatten -o json").stdout)
        configuration["users"][0]["user"] = {"token": token.stdout.strip()}
        path = f"{self.directory}/{name}.conf"
        with open(path, "w") as file:
            json.dump(configuration, file)
        return path

    def nodes(self):
        return [node["metadata"]["name"] for node in self.api("/api/v1/nodes")["items"]
                if not node["spec"].get("taints")]


class Namespace:
    def __init__(self, cluster, name):
        self.cluster, self.name, self.files = cluster, name, 0
        cluster.api("/api/v1/namespaces", "POST", make("Namespace", name))
        until("the default account", lambda: self.list("serviceaccounts") and self.list("configmaps"))

    def path(self, resource, version="v1"):
        return f"/{'api' if version == 'v1' else 'apis'}/{version}/namespaces/{self.name}/{resource}"

    def get(self, resource, version="v1"):
        return self.cluster.api(self.path(resource, version))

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
            lines.append(f"kubectl -n {self.name} " + step.replace("NS", self.name))
        return "\n".join(lines)

    def do(self, *steps):
        result = self.cluster.run(self.script(*steps))
        assert result.returncode == 0, result.stderr
        return result.stdout

    def tenant(self, *roles):
        """Binds ClusterRoles to a new account in this namespace, and returns the account's kubeconfig."""
        subjects = [{"kind": "ServiceAccount", "name": "tenant"}]
        self.do([make("ServiceAccount", "tenant")] + [make("RoleBinding", f"tenant-{index}", subjects=subjects, roleRef={
            "apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": role})
            for index, role in enumerate(roles)])
        configuration = json.loads(self.do("config view --minify --flatten -o json"))
        configuration["users"][0]["user"] = {"token": self.do("create token tenant").strip()}
        path = f"{self.cluster.directory}/{self.name}.conf"
        with open(path, "w") as file:
            json.dump(configuration, file)
        until("the tenant's permissions", lambda: self.cluster.run(
            self.script(f"--kubeconfig {path} get pods")).returncode == 0)
        return path

    def taffrail(self, arguments, status=0):
        result = self.cluster.run(f"taffrail {arguments} -n {self.name}")
        assert result.returncode == status, f"{arguments}: {result.stdout}{result.stderr}"
        return result.stdout

    def pods(self, value, label="owner"):
        return [pod for pod in self.list(f"pods?labelSelector={label}={value}")
                if "deletionTimestamp" not in pod["metadata"]]

    def endpoints(self, name="web", port=None):
        slices = self.list(f"endpointslices?labelSelector=kubernetes.io/service-name={name}",
                           "discovery.k8s.io/v1")
        return [endpoint["targetRef"]["name"] for part in slices
                if any(port in (None, each["name"]) for each in part.get("ports") or [])
                for endpoint in part.get("endpoints") or [] if endpoint["conditions"]["ready"]]

    def is_settled(self):
        """Whether all workloads are rolled out and ready, and Services have their pods."""
        for resource in "deployments", "statefulsets", "daemonsets":
            for workload in self.list(resource, "apps/v1"):
                status, name = workload["status"], workload["metadata"]["name"]
                wanted = workload["spec"].get("replicas", status.get("desiredNumberScheduled"))
                pods = self.pods(name, *workload["spec"]["selector"]["matchLabels"])
                if (status.get("observedGeneration") != workload["metadata"]["generation"]
                        or status.get("updatedReplicas", status.get("updatedNumberScheduled", 0)) != wanted
                        or status.get("readyReplicas", status.get("numberReady", 0)) != wanted
                        or len(pods) != wanted or not all(map(is_ready, pods))):
                    return False
        for each in self.list("services"):
            selector = ",".join(f"{key}={value}" for key, value in each["spec"]["selector"].items())
            pods = [pod for pod in self.list(f"pods?labelSelector={selector}") if is_ready(pod)]
            if not pods or len(self.endpoints(each["metadata"]["name"])) != len(pods):
                return False
        for budget in self.list("poddisruptionbudgets", "policy/v1"):
            pods = self.pods(budget["spec"]["selector"]["matchLabels"]["app"], "app")
            if budget["status"].get("currentHealthy") != len(pods):
                return False
        return all(quota["status"].get("hard") == quota["spec"]["hard"]
                   for quota in self.list("resourcequotas"))

    def settle(self):
        until(f"{self.name} to settle", self.is_settled)

    def restart(self, owner="web"):
        self.cluster.api(self.path(f"pods?labelSelector=owner={owner}"), "DELETE")


def is_ready(pod):
    return "deletionTimestamp" not in pod["metadata"] and any(
        condition["type"] == "Ready" and condition["status"] == "True"
        for condition in pod["status"].get("conditions", []))
