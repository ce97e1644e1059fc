"""Sites that go away, releases that are stuck, and incidents that end without a recovery."""

import json
import pathlib
import signal
import sys
import time
import unittest

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2]))
sys.path += [str(pathlib.Path(__file__).resolve().parents[1] / name) for name in ("Corpus", "Owners", "TimelinePage")]

from Harness.cluster import Cluster
from Harness.wait import until
from kubelet import Kubelet
from manifests import install_crd
from namespaces import Namespace
from objects import deployment, make, service
from receivers import Webhook


def site(name):
    path = {"path": "/", "pathType": "Prefix", "backend": {"service": {"name": name, "port": {"number": 80}}}}
    rule = {"host": f"{name}.example.com", "http": {"paths": [path]}}
    return [deployment(name), service(name), make("Ingress", name, {"rules": [rule]})]


class AbsenceTests(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster()
        cls.addClassCleanup(cls.cluster.close)

    def follow(self, ns, path=""):
        ns.settle()
        self.hook = Webhook(self)
        flags = f"-n {ns.name} --follow --for 3s --webhook {self.hook.url}{path}"
        self.follower = self.cluster.start("taffrail", "check", *flags.split())
        self.addCleanup(self.follower.stop)
        self.follower.printed("(?m)^Checking")

    def install(self, ns, name):
        chart = pathlib.Path(self.cluster.directory, name)
        (chart / "templates").mkdir(parents=True)
        (chart / "Chart.yaml").write_text(json.dumps({"apiVersion": "v2", "name": name, "version": "1.0.0"}))
        for each in site(name):
            (chart / f"templates/{each['kind']}.yaml").write_text(json.dumps(each, indent=1))
        self.cluster.output("helm", "install", name, str(chart), "-n", ns.name)

    def test_a_site_that_a_person_removes_or_stops_gets_a_notice(self):
        ns = Namespace(self.cluster, "sites")
        self.install(ns, "shop")
        ns.do([each for name in ("blog", "lazy", "moved") for each in site(name)] + [deployment("worker")])
        self.follow(ns)
        scale = "/apis/apps/v1/namespaces/sites/deployments/lazy/scale"
        self.cluster.api.call("PATCH", scale, {"spec": {"replicas": 0}}, headers={"User-Agent": "keda/v2"})
        ns.do(site("moved")[2] | {"metadata": {"name": "renamed"}}, "delete ingress moved")
        ns.do("scale deployment/worker deployment/blog --replicas 0")
        self.cluster.output("helm", "uninstall", "shop", "-n", ns.name)
        removed = self.hook.first("notice", "no longer serves shop.example.com")
        self.assertEqual((removed["finding"]["type"], removed["change"]["verb"]), ("siteLost", "delete"))
        self.assertIn("Helm release sites/shop", removed["owner"]["text"])
        stopped = self.hook.first("notice", "is scaled to zero, so nothing serves blog.example.com")
        self.assertCountEqual([each["finding"]["name"] for each in self.hook.messages], ["blog", "shop"])
        self.assertNotIn("other object", removed["text"] + stopped["text"])
        self.cluster.output(*stopped["undo"].split("--context")[0].split(), "--yes")
        until("the site", lambda: ns.endpoints("blog"))
        ns.do("delete namespace NS --wait=false")
        self.assertEqual(self.hook.first("notice", "no longer serves blog")["change"]["object"], "namespaces/sites")

    def test_the_end_of_an_interruption_is_posted_after_a_restart(self):
        def start(command, greeting):
            process = self.cluster.start("taffrail", *command.split())
            self.addCleanup(process.stop)
            process.printed(greeting)
            return process

        hook, record = Webhook(self), "record -n default --data interrupted"
        follow = f"check -n default --follow --for 3s --data interrupted --state state.json --webhook {hook.url}"
        recorder = start(record, "Recording")
        follower = start(follow, "(?m)^Checking")
        recorder.stop(signal.SIGTERM)
        hook.first("interrupted")
        follower.stop(signal.SIGKILL)
        start(record, "Recording")
        start(follow, "(?m)^Checking")
        hook.first("resumed")
        state = pathlib.Path(self.cluster.directory, "state.json")
        self.assertNotIn("interrupted", json.loads(state.read_text()))

    def test_an_ending_says_whether_it_recovered(self):
        ns, names = Namespace(self.cluster, "endings"), ("healed", "deleted", "accepted")
        ns.do([deployment()] + [service(name, app="web") for name in names])
        self.follow(ns)
        for name in names:
            ns.do(f"set selector service/{name} app=www")
            self.hook.first("appeared", f"services/endings/{name}")
        ns.do(
            "set selector service/healed app=web",
            "delete service deleted",
            "annotate service accepted taffrail.dev/accept=serviceWithoutEndpoints",
        )
        ends = [self.hook.first("cleared", f"services/endings/{name}") for name in names]
        self.assertEqual([(each["ending"], each["incidents"][0]["ending"]) for each in ends], [(n, n) for n in names])
        self.assertEqual([each["text"].split(":")[0] for each in ends], ["Cleared", "Deleted", "Accepted"])

    def test_a_retry_and_a_suspension_are_no_recovery(self):
        install_crd(self.cluster, "kustomizations", "Kustomization", "flux.example/v1")
        ns = Namespace(self.cluster, "retries")
        ns.do([make("Kustomization", "apps", {}, apiVersion="flux.example/v1"), deployment(), service()])
        self.follow(ns)

        def report(status, reason):
            now = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
            condition = {"type": "Ready", "status": status, "reason": reason, "lastTransitionTime": now}
            path = ns.path("kustomizations/apps/status", "flux.example/v1")
            self.cluster.api.call("PATCH", path, {"status": {"conditions": [condition]}})

        report("False", "HealthCheckFailed")
        self.hook.first("appeared", "retries/apps")
        report("Unknown", "Progressing")
        # A later incident has come and gone.
        ns.do("set selector service/web app=www")
        self.hook.first("appeared", "retries/web")
        ns.do("set selector service/web app=web")
        self.hook.first("cleared", "retries/web")
        self.assertEqual(self.hook.matching("cleared", "retries/apps"), [])
        ns.do("patch kustomization apps --type merge -p " + """'{"spec":{"suspend":true}}'""")
        self.assertEqual(self.hook.first("cleared", "retries/apps")["ending"], "deleted")

    def test_urgency_separates_a_risk_a_stuck_rollout_and_an_outage(self):
        self.addCleanup(Kubelet(self.cluster, "edge").stop)
        ns = Namespace(self.cluster, "levels")
        reader = deployment("mail", container={"envFrom": [{"configMapRef": {"name": "settings"}}]})
        ns.do([make("ConfigMap", "settings"), reader, deployment("cart", nodeName="edge")])
        self.follow(ns)
        ns.do("delete configmap settings")
        self.assertEqual(self.hook.first("appeared", "levels/mail")["urgency"], "risk")
        ns.do("set image deployment/cart app=app:broken")
        self.assertEqual(self.hook.first("appeared", "1 of 1 pod ready")["urgency"], "degraded")
        ns.do("patch deployment/cart -p " + """'{"spec":{"strategy":{"rollingUpdate":{"maxUnavailable":1}}}}'""")
        self.assertEqual(self.hook.first("appeared", "0 of 1 pod ready")["urgency"], "outage")

    def test_a_release_that_stays_pending_is_an_incident_until_its_rollback(self):
        ns = Namespace(self.cluster, "releases")
        self.install(ns, "store")
        self.follow(ns)
        # Helm is killed while it waits for a pod that no node takes.
        template = pathlib.Path(self.cluster.directory, "store/templates/Deployment.yaml")
        template.write_text(json.dumps(deployment("store", schedulingGates=[{"name": "never"}]), indent=1))
        with self.cluster.start("helm", "upgrade", "store", str(template.parents[1]), "-n", ns.name, "--wait"):
            until("its pod", lambda: len(ns.pods("store")) == 2)
        ns.taffrail("check")
        then = int(time.time()) - 3600
        ns.do(f"label secret sh.helm.release.v1.store.v2 --overwrite createdAt={then} modifiedAt={then}")
        self.assertIn("stays pending-upgrade", ns.taffrail("check", status=2))
        self.assertEqual(self.hook.first("appeared", "Helm release store")["urgency"], "degraded")
        self.cluster.output("helm", "rollback", "store", "1", "-n", ns.name)
        self.assertEqual(self.hook.first("cleared", "Helm release store")["ending"], "healed")

    def test_a_message_waits_for_the_right_address_of_mattermost(self):
        ns = Namespace(self.cluster, "chat")
        self.follow(ns, "hooks/" + "a" * 26)
        self.hook.status, self.hook.response = 400, '{"id":"web.incoming_webhook.invalid.app_error"}'
        ns.do(service())
        self.follower.printed(r"responded with 400; retrying\. Check --webhook")
        self.hook.status = 200
        self.hook.first("appeared", "services/chat/web")


if __name__ == "__main__":
    unittest.main(verbosity=2)
