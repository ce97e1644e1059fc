"""Kubernetes objects as dictionaries."""

IMAGE = "taffrail/busybox:1"
VERSIONS = {
    "Deployment": "apps/v1",
    "StatefulSet": "apps/v1",
    "DaemonSet": "apps/v1",
    "Job": "batch/v1",
    "CronJob": "batch/v1",
    "Ingress": "networking.k8s.io/v1",
    "NetworkPolicy": "networking.k8s.io/v1",
    "Role": "rbac.authorization.k8s.io/v1",
    "RoleBinding": "rbac.authorization.k8s.io/v1",
    "PriorityClass": "scheduling.k8s.io/v1",
    "RuntimeClass": "node.k8s.io/v1",
    "StorageClass": "storage.k8s.io/v1",
    "CSIDriver": "storage.k8s.io/v1",
    "PodDisruptionBudget": "policy/v1",
    "HorizontalPodAutoscaler": "autoscaling/v2",
    "APIService": "apiregistration.k8s.io/v1",
    "HTTPRoute": "gateway.networking.k8s.io/v1",
    "Gateway": "gateway.networking.k8s.io/v1",
    "CustomResourceDefinition": "apiextensions.k8s.io/v1",
    "ValidatingWebhookConfiguration": "admissionregistration.k8s.io/v1",
    "ValidatingAdmissionPolicy": "admissionregistration.k8s.io/v1",
    "ValidatingAdmissionPolicyBinding": "admissionregistration.k8s.io/v1",
}


def make(kind, name, spec=None, **fields):
    """Returns an object. `NS` in any string stands for the namespace of the case."""
    body = {"apiVersion": VERSIONS.get(kind, "v1"), "kind": kind, "metadata": {"name": name}}
    return body | ({} if spec is None else {"spec": spec}) | fields


def template(name, container=None, labels=None, **spec):
    """Returns the template of a pod that serves HTTP on port 8080."""
    app = {
        "name": "app",
        "image": IMAGE,
        "ports": [{"name": "http", "containerPort": 8080}],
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
    body = make(
        "CustomResourceDefinition",
        f"{plural}.{group}",
        {"group": group, "scope": "Namespaced", "names": {"plural": plural, "kind": kind}, "versions": [version]},
    )
    body["metadata"] |= metadata
    return body


def is_ready(pod):
    return "deletionTimestamp" not in pod["metadata"] and any(
        condition["type"] == "Ready" and condition["status"] == "True"
        for condition in pod["status"].get("conditions", [])
    )
