"""`record`, `check`, `plan` and `revert` keep the fields and kinds that Kubernetes 1.37 adds."""

import copy
import json
import pathlib
import sys
import unittest

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2]))
sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "Corpus"))

from Harness.sandbox import Sandbox
from next_minor import Server
from objects import make
from recording import Recording


def new(version, kind, spec, namespace="default", name="one"):
    metadata = {"name": name} | ({"namespace": namespace} if namespace else {})
    return {"apiVersion": version, "kind": kind, "metadata": metadata, "spec": spec}


POD = {
    "containers": [
        {
            "name": "app",
            "image": "app:1",
            "volumeMounts": [{"name": "work", "mountPath": "/work", "bindMountOptions": ["noexec"]}],
            "readinessProbe": {"httpGet": {"port": 80, "protocol": "HTTP2"}},
        }
    ],
    "evictionResponders": [{"name": "example.com/drain", "priority": 5}],
    "volumes": [{"name": "work", "emptyDir": {"mode": 0}}],
}
LABELS = {"app": "web"}
TEMPLATE = {"metadata": {"labels": LABELS}, "spec": POD}
GANG = {"schedulingPolicy": {"gang": {"minCount": 2}}, "disruptionMode": {"all": {}}}
WEB = new("apps/v1", "Deployment", {"replicas": 0, "selector": {"matchLabels": LABELS}, "template": TEMPLATE})
JOB = {"suspend": True, "scheduling": GANG, "template": {"spec": POD | {"restartPolicy": "Never"}}}
BUNDLE = new("certificates.k8s.io/v1", "ClusterTrustBundle", {"trustBundle": "first"}, None)
# Each with the path of a value that only 1.37 has.
OBJECTS = [
    (WEB, "spec.template.spec.evictionResponders"),
    (new("batch/v1", "Job", JOB), "spec.scheduling"),
    (new("v1", "Node", {"podPreemptionPolicy": {"disableResizePreemption": ["a"]}}, None), "spec.podPreemptionPolicy"),
    (new("scheduling.k8s.io/v1beta1", "PodGroup", GANG), "spec.disruptionMode"),
    (BUNDLE, "spec.trustBundle"),
    (new("resource.k8s.io/v1", "DeviceTaintRule", {"taint": {"key": "a", "effect": "None"}}, None), "spec.taint"),
    (new("lifecycle.k8s.io/v1alpha1", "EvictionRequest", {"requester": "example.com/a"}), "spec.requester"),
]


def contains(whole, part):
    if isinstance(part, dict) and isinstance(whole, dict):
        return all(name in whole and contains(whole[name], value) for name, value in part.items())
    if isinstance(part, list) and isinstance(whole, list):
        return len(part) == len(whole) and all(map(contains, whole, part))
    return whole == part


def without(body, path):
    body = parent = copy.deepcopy(body)
    *names, last = path.split(".")
    for name in names:
        parent = parent[name]
    del parent[last]
    return body


class NextMinorTests(unittest.TestCase):
    def setUp(self):
        self.server, self.sandbox = Server(), Sandbox()
        self.addCleanup(self.server.server_close)
        self.addCleanup(self.server.shutdown)
        self.addCleanup(self.sandbox.close)
        kubeconfig = {
            "current-context": "next",
            "clusters": [{"name": "next", "cluster": {"server": f"http://127.0.0.1:{self.server.server_port}"}}],
            "contexts": [{"name": "next", "context": {"cluster": "next"}}],
        }
        pathlib.Path(self.sandbox.environment["KUBECONFIG"]).write_text(json.dumps(kubeconfig))
        for name in "default", "kube-system":
            self.server.write(make("Namespace", name) | {"status": {"phase": "Active"}})
        self.server.write({"apiVersion": "v1", "kind": "ServiceAccount", "metadata": metadata("default")})
        for body, _ in OBJECTS:
            self.server.write(body)

    def recorded(self, recording):
        """Waits for the recorder, and returns its revision."""
        name = f"mark-{len(self.server.events)}"
        self.server.write({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata(name, "kube-system")})
        return recording.await_object(f"configmaps/kube-system/{name}")

    def assert_cluster_has_everything(self):
        for body, _ in OBJECTS:
            found = self.server.objects.get(self.server.key(body))
            self.assertTrue(contains(found, body), found)

    def test_a_revert_restores_new_fields_and_kinds(self):
        recording = Recording(self.sandbox, "log").start()
        self.assertNotRegex(recording.process.output(), "Gap|Not recorded")
        recording.stop()
        recording.start()
        start = self.recorded(recording)
        self.assertIn("/clustertrustbundles.", recording.run(f"log at {start} get crds -o name").stdout)
        for change in without, None:
            for body, path in OBJECTS:
                self.server.write(*((change(body, path),) if change else (body, "DELETED")))
            self.recorded(recording)
            for body, _ in OBJECTS:
                _, resource, namespace, name = self.server.key(body)
                target = "/".join(filter(None, (resource, namespace, name)))
                self.assertIn("\nRestored.", recording.run(f"revert --yes --to {start} {target}").stdout)
            self.assert_cluster_has_everything()

    def test_a_check_leaves_nothing_out(self):
        result = self.sandbox.execute("taffrail", "check", "-A")
        self.assertIn(result.returncode, (0, 2), result.stderr)
        self.assertNotIn("left out", result.stdout + result.stderr)

    def plan(self, *arguments):
        result = self.sandbox.execute("taffrail", "plan", *arguments)
        self.assertEqual(result.returncode, 0, result.stdout + result.stderr)
        return result.stdout + result.stderr

    def test_a_plan_keeps_new_fields_through_every_kind_of_write(self):
        changed = copy.deepcopy(WEB)
        changed["spec"]["template"]["spec"]["volumes"][0]["emptyDir"]["mode"] = 448
        path, read = self.sandbox.write(changed), "kubectl get deployment/one -o json"
        for write in f"apply -f {path}", f"apply --server-side --force-conflicts -f {path}", f"replace -f {path}":
            script = f"kubectl {write}; kubectl label deployment/one a=b; {read} >{path}.out"
            self.plan("--no-isolation", "--", "bash", "-ec", script)
            self.assertTrue(contains(json.loads(pathlib.Path(f"{path}.out").read_text()), changed), write)

    def test_a_new_field_starts_a_rollout_and_reaches_the_pods(self):
        patch = json.dumps({"spec": {"template": {"spec": {"volumes": [{"name": "work", "emptyDir": {"mode": 1}}]}}}})
        script = f"""kubectl scale deployment/one --replicas 1
            kubectl wait pods -l app=web --for create
            kubectl patch deployment/one -p '{patch}'
            kubectl wait deployment/one --for 'jsonpath={{.status.replicas}}=2'
            kubectl get pods -o 'jsonpath={{.items[*].spec.volumes[0].emptyDir.mode}}' >modes"""
        self.sandbox.execute("taffrail", "plan", "--no-isolation", "--", "bash", "-ec", script)
        self.assertEqual(sorted(pathlib.Path(self.sandbox.directory, "modes").read_text().split()), ["0", "1"])

    def test_a_plan_takes_new_kinds_and_names_the_fields_that_it_cannot_validate(self):
        misspelled = WEB | {"spec": WEB["spec"] | {"replicaz": 1}}
        output = self.plan("-f", self.sandbox.write(misspelled))
        self.assertIn("stored without validation: spec.replicaz\n", output)
        bundle = BUNDLE | {"spec": {"trustBundle": "second"}}
        self.assertRegex(self.plan("-f", self.sandbox.write(bundle)), "clustertrustbundles.*first→second")


def metadata(name, namespace="default"):
    return {"name": name, "namespace": namespace}


if __name__ == "__main__":
    unittest.main(verbosity=2)
