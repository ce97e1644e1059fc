"""`taffrail check`, `log why` and the page's banner against a real server."""

import json
import os
import pathlib
import re
import signal
import sys
import time
import unittest
import urllib.parse

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2]))

from cases import ACCOUNT, CLIENT, CONFIGURED, NUMBERED, ROLL, WEBHOOK, claim, patch, policy, with_claim
from Harness.client import Client
from Harness.cluster import Cluster
from Harness.wait import until
from namespaces import Namespace
from objects import definition, deployment, make, service
from proofs import event

EXAMPLE = os.path.abspath(os.path.join(os.path.dirname(__file__), "../../../Docs/examples/web.yaml"))


class DiagnosisTests(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster()
        cls.addClassCleanup(cls.cluster.close)
        page = cls.cluster.start("taffrail", "ui")
        cls.page = page.line().split()[-1]

    def shop(self, name):
        ns = Namespace(self.cluster, name)
        ns.do([deployment(), service()])
        ns.settle()
        return ns

    def revision(self, ns, change, target):
        """Makes a change to one object, and returns its revision."""
        ns.do(change)
        return int(ns.do(f"get {target} -o jsonpath={{.metadata.resourceVersion}}"))

    def reasons(self, ns, target):
        return json.loads(ns.taffrail(f"log why {target} -o json").splitlines()[0])["reasons"]

    def lanes(self, ns):
        now = int(time.time() * 1000)
        query = f"namespace={ns.name}&since={now - 600000}&until={now + 5000}&at=99999999&limit=50"
        return Client(self.page).call("GET", f"{urllib.parse.urlsplit(self.page).path}api/lanes?{query}")

    def incident(self, ns):
        def examined():
            incident = self.lanes(ns)["lanes"][0].get("incident", {})
            return incident.get("isExamined") and incident

        return until("an incident", examined)

    def counts(self, ns):
        return {each["state"]: each["size"] for each in self.lanes(ns)["counts"]}

    def undo(self, ns, target):
        """Returns the objects of the changes that `why` offers to undo."""
        revisions = re.findall(r"revert --change (\d+)", ns.taffrail(f"log why {target}"))
        return {
            json.loads(self.cluster.run(f"taffrail log show {each} -o json").stdout.split("\n")[0])["object"]
            for each in revisions
        }

    def test_the_readme_goes_from_a_broken_service_to_its_cure(self):
        ns = Namespace(self.cluster, "demo")
        ns.do(f"apply -f {EXAMPLE}")
        ns.settle()
        self.assertIn("no fault found", ns.taffrail("check"))
        # The second occurrence is the one to blame, however short the recovery was.
        for _ in range(2):
            bad = self.revision(ns, "set selector service/web app=www", "service/web")
            until("no endpoints", lambda: not ns.endpoints())
            self.assertIn(
                "services/demo/web: has no ready endpoints: no pod matches its selector app=www",
                ns.taffrail("check", status=2),
            )
            why = ns.taffrail("log why services/demo/web")
            command = re.search("To undo .*?: (.*)", why)[1]
            self.assertRegex(command, rf"^taffrail revert --change {bad} --kubeconfig \S+ --context \S+$")
            until("the fault on the page", lambda: self.counts(ns) == {"down": 1, "healthy": 1})
            self.assertEqual(self.incident(ns)["revert"], command)
            self.assertEqual(self.cluster.run(command + " --yes").returncode, 0)
            ns.settle()
            until("its end on the page", lambda: self.counts(ns) == {"healthy": 2})
        ns.taffrail("check")
        past = json.loads(ns.taffrail(f"check --at {bad - 1} -o json"))
        self.assertEqual((past["verdict"], past["revision"]), ("harmless", bad - 1))

    def test_a_selector_for_pods_that_have_yet_to_start_is_a_gap(self):
        ns = self.shop("switch")
        path = ns.script([deployment("green"), service(app="green")]).split()[-1]
        self.assertIn("no running pod matches a new selector", ns.taffrail(f"plan -f {path}", status=2))

    def test_the_printed_revert_stops_at_a_failed_repair(self):
        ns = self.shop("repair")
        ns.do("set selector svc/web app=x")
        until("no endpoints", lambda: not ns.endpoints())
        ns.do("set selector svc/web app=y")
        command = re.search("taffrail revert.*", ns.taffrail("log why svc/web"))[0]
        self.assertIn("the plan has conflicts", self.cluster.run(command + " --yes").stderr)
        self.assertIn("\nRestored.", self.cluster.run(command + " --yes --overwrite").stdout)

    def test_why_looks_past_the_deletion_of_a_pod(self):
        ns = self.shop("webhook")
        self.addCleanup(ns.do, "delete validatingwebhookconfiguration NS")
        hook = json.loads(json.dumps(WEBHOOK).replace('"name": "hook"', '"name": "web", "port": 80'))
        ns.do(hook, "delete pods --all --now")
        until("no endpoints", lambda: not ns.endpoints())
        until(
            "the webhook as a cause",
            lambda: "validatingwebhookconfigurations/webhook" in ns.taffrail("log why deploy/web"),
        )

    def test_the_creation_of_a_service_that_ran_well_is_no_suspect(self):
        ns = Namespace(self.cluster, "ran-well")
        ns.do(deployment(readinessGates=[{"conditionType": "gate"}]))
        pod = until("the pod", lambda: ns.pods("web"))[0]["metadata"]["name"]
        ns.do(service())
        for is_ready in True, False:
            status = json.dumps({"status": {"conditions": [{"type": "gate", "status": str(is_ready)}]}})
            ns.do(f"patch pod {pod} --subresource status -p '{status}'")
            until("the endpoints", lambda: bool(ns.endpoints()) == is_ready)
        reasons = ns.taffrail("log why svc/web").partition("History:")[0]
        self.assertRegex(reasons, "^No change explains this")
        self.assertNotIn("create  services/", reasons)

    def test_why_names_what_a_change_has_taken_from_a_workload(self):
        ns = Namespace(self.cluster, "losses")
        ns.do(ACCOUNT + [service(), CLIENT])
        ns.settle()
        self.assertEqual(self.undo(ns, "deploy/client"), set())
        ns.do("delete rolebinding app", "create configmap unrelated")
        self.assertRegex(
            ns.taffrail("why deploy/web"),
            "(?s)^No check fails.*Suspect: [^\n]*delete  rolebindings/losses/app.*PermissionLost",
        )
        self.assertEqual(self.undo(ns, "deploy/web"), set())
        ns.do(ACCOUNT, "delete service web")
        for target in "deploy/client", "service/web":
            self.assertEqual(self.undo(ns, target), {"services/losses/web"})

    def test_check_reports_what_why_proves_from_the_history(self):
        ns = Namespace(self.cluster, "moved")
        ns.do(NUMBERED)
        ns.settle()
        move = patch("deploy/web", "/spec/template/spec/containers/0/ports/0/containerPort", 8443)
        bad = int(ns.do(move + " -o jsonpath={.metadata.resourceVersion}"))
        ns.settle()
        self.assertRegex(ns.taffrail("why svc/web"), rf"^Cause \(proven\): {bad} ")
        self.assertRegex(
            ns.taffrail("check", status=2), r"^Broken:\n  services/moved/web: .*\(portNotDeclared\)\n\n[^W]"
        )
        ns.taffrail(f"check --at {bad - 1}")
        ns.do(patch("svc/web", "/spec/ports/0/targetPort", 8443))
        ns.taffrail("check")

    def test_a_fault_outlasts_the_replacement_of_its_object(self):
        ns = Namespace(self.cluster, "replaced")
        ns.do(CONFIGURED, service())
        ns.settle()
        version = " -o jsonpath={.metadata.resourceVersion}"
        replace = ns.script(service(app="www")).partition("apply --validate=false")[2]
        first, _ = (re.search(r"\d+$", ns.do(f"replace --force {replace}{version}"))[0] for _ in range(2))
        until("the endpoints", lambda: not ns.endpoints())
        self.assertRegex(ns.taffrail("why svc/web"), rf"^Cause \(proven\): {first} ")
        removal = ns.do("delete svc web", """patch cm settings -p '{"data":{"mode":null}}'""" + version).split()[-1]
        ns.do("delete cm settings", "create cm settings --from-literal unused=c")
        self.assertRegex(ns.taffrail("why deploy/web"), rf"^Cause \(proven\): {removal} ")

    def heal(self, ns, target):
        """Runs the undos of a proven answer, requires that they heal, and returns their number."""
        answer = json.loads(ns.taffrail(f"why {target} -o json").splitlines()[0])["answer"]
        self.assertEqual(answer["verdict"], "proven", answer)
        causes = [answer, *answer["togetherWith"]]
        for cause in causes:
            # It exits with an error while the other change remains.
            self.cluster.run(cause["revert"] + " --yes")
        ns.settle()
        ns.taffrail("check")
        return len(causes)

    def test_a_proof_needs_the_end_of_a_pause(self):
        ns = self.shop("paused")
        ns.do(patch("deploy/web", "/spec/template/metadata/labels/app", "www"), "rollout status deploy/web")
        until("the endpoints", lambda: not ns.endpoints())
        ns.do("rollout pause deploy/web")
        self.assertEqual(self.heal(ns, "svc/web"), 2)
        ns.do(
            patch("deploy/web", "/spec/strategy", {"type": "Recreate"}),
            patch("deploy/web", "/spec/template/spec/nodeSelector", {"pool": "none"}, "add"),
        )
        until("the pending pod", lambda: not ns.endpoints() and ns.pods("web"))
        ns.do("rollout pause deploy/web")
        self.assertRegex(ns.taffrail("why deploy/web"), "revert --change .*\n *The rollout is paused")

    def test_an_edit_outlasts_the_deletion_of_its_object(self):
        ns = self.shop("scaled-and-deleted")
        ns.do("scale deploy/web --replicas 0")
        until("the endpoints", lambda: not ns.endpoints())
        ns.do("delete deploy web")
        self.assertEqual(self.heal(ns, "svc/web"), 2)

    def test_the_undo_of_a_cordon_takes_its_taint_along(self):
        ns = self.shop("cordoned")
        node = ns.pods("web")[0]["spec"]["nodeName"]
        ns.do(deployment(nodeSelector={"kubernetes.io/hostname": node}))
        ns.settle()
        self.addCleanup(ns.do, f"uncordon {node}")
        ns.do(f"cordon {node}")
        until("the taint", lambda: ns.do(f"get node {node} -o jsonpath={{.spec.taints}}"))
        ns.restart()
        until("the answer", lambda: ns.taffrail("why deploy/web"), lambda text: text.startswith("Cause"))
        text = ns.taffrail("why deploy/web")
        self.assertRegex(text, r"^Cause .* nodes/")
        self.assertIn("Rule: undoing it clears", text)

    def test_a_repair_is_not_blamed_for_a_fault_behind_many_edits(self):
        for name, expected in ("far", "Cause .* networkpolicies/far/deny"), ("near", "No change.*revealed it"):
            ns = self.shop(name)
            noisy = ns if name == "near" else Namespace(self.cluster, "noisy")
            ns.do(CLIENT, "scale deploy/web --replicas 0")
            until("the endpoints", ns.endpoints, lambda found: not found)
            ns.do(policy("deny", "client", policyTypes=["Egress"]))
            noisy.do([deployment(f"idle-{index}", 0) for index in range(40)])
            ns.do("scale deploy/web --replicas 1")
            ns.settle()
            self.assertRegex(ns.taffrail("why deploy/client").partition("Rule:")[0], f"(?s)^{expected}")

    def test_check_reports_more_losses_than_it_searches(self):
        ns, names = Namespace(self.cluster, "many-losses"), [f"web-{index}" for index in range(10)]
        ports = [{"name": "http", "port": 80, "targetPort": 8080}]
        ns.do([deployment(name) for name in names] + [service(name, ports) for name in names])
        ns.settle()
        ns.do([service(name, [ports[0] | {"targetPort": 8443}]) for name in names])
        findings = json.loads(ns.taffrail("check -o json", status=2))["findings"]
        self.assertEqual(sorted(each["name"] for each in findings if each["severity"] == "harm"), names)

    def test_a_moved_port_in_another_namespace_is_reported(self):
        server, ns = Namespace(self.cluster, "mover"), Namespace(self.cluster, "follower")
        server.do(NUMBERED)
        ns.do(deployment(container={"env": [{"name": "API_URL", "value": "http://web.mover.svc"}]}))
        server.settle()
        server.do(patch("svc/web", "/spec/ports/0/targetPort", 9999))
        self.assertRegex(ns.taffrail("check", status=2), r"services/mover/web: .*\(portNotDeclared\)")

    def test_a_broken_successor_of_a_broken_service_is_a_later_edit(self):
        for name in "forced", "recreated":
            ns = self.shop(name)
            bad = self.revision(ns, service(app="www"), "svc/web")
            until("the endpoints", ns.endpoints, lambda found: not found)
            file = ns.script(service(app="wwx")).partition("apply --validate=false")[2]
            ns.do(*[f"replace --force {file}"] if name == "forced" else ["delete svc web", f"create {file}"])
            warning = r"may need --overwrite: [^\n]* create "
            self.assertRegex(ns.taffrail("why svc/web"), rf"(?s)^Cause \(proven\): {bad} .*{warning}")
            result = self.cluster.run(f"taffrail revert --change {bad} --overwrite --yes")
            self.assertIn("Restored", result.stdout, result.stderr)

    def test_a_broken_dependency_in_another_namespace_is_reported(self):
        server, ns = self.shop("supplier"), Namespace(self.cluster, "customer")
        ns.do(deployment(container={"env": [{"name": "API_URL", "value": "http://web.supplier.svc"}]}))
        ns.settle()
        ns.taffrail("check")
        server.do(service(app="www"))
        until("the endpoints", lambda: not server.endpoints())
        self.assertRegex(ns.taffrail("why deploy/web"), r"^Cause \(proven\): .* services/supplier/web")
        report = json.loads(ns.taffrail("check -o json --accept services/web", status=2))
        self.assertEqual([each["namespace"] for each in report["findings"]], ["supplier"])
        self.assertEqual(report["unmatchedAccepts"], ["services/web"])
        text = ns.taffrail(f"why deploy/web --kubeconfig {ns.tenant('view', 'taffrail:history-reader')}")
        self.assertRegex(text, "Search cut short: It may need Services of other namespaces")
        self.assertNotIn("www", text)

    def test_a_tenant_learns_that_the_nodes_were_not_searched(self):
        ns = Namespace(self.cluster, "crowded")
        ns.do(deployment(container={"resources": {"requests": {"cpu": "9000"}}}))
        until("the pod", lambda: "Unschedulable" in json.dumps(ns.pods("web")))
        limit = "The nodes, or the pods of other namespaces, could not be read"
        tenant = ns.tenant("view", "taffrail:history-reader")
        self.assertIn(limit, ns.taffrail(f"why deploy/web --kubeconfig {tenant}"))
        self.assertNotIn(limit, ns.taffrail("why deploy/web"))
        ns.do("delete deploy/web")

    def test_a_tenant_does_not_learn_the_name_of_a_preemptor(self):
        ns, other = Namespace(self.cluster, "preempted"), Namespace(self.cluster, "neighbor")
        place = {"nodeSelector": {"kubernetes.io/hostname": self.cluster.nodes()[0]}}
        port = {"ports": [{"containerPort": 8080, "hostPort": 8080}]}
        ns.do(deployment(container=port, **place))
        ns.settle()
        other.do(
            "create priorityclass NS --value 1", deployment("rival", container=port, priorityClassName="NS", **place)
        )
        other.settle()
        text = ns.taffrail(f"log list pods -o json --kubeconfig {ns.tenant('view', 'taffrail:history-reader')}")
        self.assertIn(f"preempted by pod {other.pods('rival')[0]['metadata']['uid']}", text)
        self.assertNotRegex(text, "rival|neighbor")
        other.do("delete deploy/rival priorityclass/NS")

    def test_the_time_of_the_trouble_selects_the_suspects(self):
        ns = self.shop("since")
        ns.do("set env deploy/web MODE=a")
        ns.settle()
        self.assertRegex(ns.taffrail("why deploy/web"), "^No check fails.*\n.*\n  Suspect: .*MODE")
        self.assertNotIn("Suspect", ns.taffrail("why deploy/web --since 1h"))
        for time_given in "soon", "2999-01-01T00:00:00Z":
            result = self.cluster.run(f"taffrail why deploy/web -n since --since {time_given}")
            self.assertEqual((result.returncode > 0, "--since" in result.stderr), (True, True))

    def test_a_released_volume_is_the_answer_for_a_pending_pod(self):
        ns = Namespace(self.cluster, "released")
        space = {"storageClassName": "", "capacity": {"storage": "1Mi"}, "hostPath": {"path": "/disk"}}
        application = [claim("rows", storageClassName=""), with_claim("rows")]
        ns.do(make("PersistentVolume", "NS", space | {"accessModes": ["ReadWriteOnce"]}), application)
        ns.settle()
        ns.do("delete deploy/web pvc/rows", "wait pv/NS --for jsonpath={.status.phase}=Released", application)
        until("the pod", lambda: "Unschedulable" in json.dumps(ns.pods("web")))
        self.assertRegex(
            ns.taffrail("why deploy/web"),
            "(?s)^persistentvolumeclaims/released/rows fails: Pending.*persistentvolumes/released is Released",
        )

    def test_a_revert_restarts_the_pods_that_were_admitted_without_a_token(self):
        ns = Namespace(self.cluster, "token")
        ns.do(ACCOUNT + [deployment("other")])
        ns.settle()
        bad = self.revision(ns, """patch sa app -p '{"automountServiceAccountToken": false}'""", "sa/app")
        ns.do("rollout restart deploy")
        ns.settle()
        output = self.cluster.run(f"taffrail log revert --change {bad} --yes").stdout
        self.assertRegex(output, "deployments/token/web: .* the service account token")
        self.assertNotRegex(output, "token/other|\nRestored")
        self.assertIn(
            "token/web restarted", self.cluster.run(f"taffrail log revert --change {bad} --yes --restart").stdout
        )
        ns.settle()
        self.assertIn("serviceAccountToken", json.dumps(ns.pods("web")[0]["spec"]["volumes"]))

    def test_a_revert_names_a_pod_that_keeps_a_default_limit(self):
        ns = Namespace(self.cluster, "limits")
        bad = self.revision(
            ns,
            make("LimitRange", "small", {"limits": [{"type": "Container", "default": {"memory": "16Mi"}}]}),
            "limitrange/small",
        )
        ns.do(
            "run bare --image app",
            """run own --image app --overrides '{"spec": {"containers": [
            {"name": "own", "image": "app", "resources": {"limits": {"memory": "1Gi"}}}]}}'""".replace("\n", ""),
        )
        output = self.cluster.run(f"taffrail log revert --change {bad} --yes --restart").stdout
        self.assertRegex(output, "pods/limits/bare: .* resources")
        self.assertNotRegex(output, "limits/own|\nRestored")

    def test_a_rollout_fails_under_a_webhook_that_is_already_unreachable(self):
        ns = self.shop("hooked")
        self.addCleanup(ns.do, "delete validatingwebhookconfiguration NS")
        ns.do(WEBHOOK)
        for change, status in (ROLL, 2), ("create configmap unrelated", 0):
            self.assertEqual(self.cluster.run(f"taffrail plan -- {ns.script(change)}").returncode, status, change)

    def test_a_cluster_wide_history_role_does_not_fail_a_tenant(self):
        ns = self.shop("wide")
        tenant = ns.tenant("admin")
        ns.do("create clusterrolebinding NS --clusterrole taffrail:history-reader --serviceaccount NS:tenant")
        until(
            "a passing check", lambda: self.cluster.run(f"taffrail check --kubeconfig {tenant} -n wide").returncode == 0
        )
        result = self.cluster.run(f"taffrail plan --kubeconfig {tenant} -n wide -- {ns.script(ROLL)}")
        self.assertEqual(result.returncode, 0, result.stdout)

    def test_errors_exit_with_one(self):
        for arguments in "--no-such-flag", "-n missing", "-o yaml", "--at 99999999":
            self.assertEqual(self.cluster.run(f"taffrail check {arguments}").returncode, 1, arguments)

    def test_why_names_the_label_and_the_taint(self):
        ns = self.shop("cause")
        label = self.revision(ns, "label ns NS pod-security.kubernetes.io/enforce=restricted", "ns/NS")
        finding = json.loads(ns.taffrail(f"check --at {label} -o json", status=2))["findings"][0]
        self.assertEqual(finding["type"], "podRejected")
        self.assertIn("namespaces/cause", finding["reads"])
        event("FailedCreate")(ns, label)
        until("no endpoints", lambda: not ns.endpoints())
        for target in "deploy/web", "svc/web":
            reasons = {each.get("type"): each for each in self.reasons(ns, target)}
            self.assertEqual(reasons["podRejected"]["origin"][0]["revision"], label)
            self.assertNotIn("suspect", reasons["podRejected"])
        self.assertIn("serviceWithoutEndpoints", reasons)
        incident = self.incident(ns)
        self.assertEqual(incident["suspect"]["revision"], label)
        self.assertIn("violates PodSecurity", incident["finding"])

        self.addCleanup(ns.do, "taint nodes --all cause-")
        ns.do("taint nodes --all cause=x:NoSchedule", "label ns NS pod-security.kubernetes.io/enforce-")
        self.assertRegex(ns.taffrail("log why deploy/web"), "PodUnschedulable.*\n.*nodes/.*taints")

    def test_a_scale_up_only_triggers_a_lowered_quota(self):
        ns = self.shop("trigger")
        count = len(ns.pods("web"))
        bad = int(ns.do(f"create quota pods --hard pods={count + 1} -o jsonpath={{.metadata.resourceVersion}}"))
        ns.do(f"scale deploy/web --replicas {count + 2}")
        until("the quota as the cause", lambda: f"revert --change {bad} " in ns.taffrail("why deploy/web"))
        self.assertRegex(ns.taffrail("why deploy/web"), "Trigger: .*spec.replicas")

    def test_the_undo_of_a_replaced_service_never_leaves_it_deleted(self):
        for name, quota in ("regains", 2), ("crowded", 1):
            ns = self.shop(name)
            address = ns.get("services/web")["spec"]["clusterIP"]
            ns.do(service("other", app="web"), "delete service web", service(app="www"))
            ns.do(
                deployment("client", container={"env": [{"name": "PEER", "value": "$(WEB_SERVICE_HOST)"}]}),
                "rollout status deploy/client",
                f"create quota services --hard services={quota}",
                "wait quota/services --for jsonpath={.status.used.services}=2",
            )
            undo = json.loads(ns.taffrail("why service/web -o json").splitlines()[0])["answer"]["undo"]
            output = self.cluster.run(f"{undo} --yes").stdout
            spec = ns.get("services/web")["spec"]
            self.assertEqual((spec["selector"], spec["clusterIP"] == address), ({"app": "web"}, quota == 2), output)
            self.assertIn("holds the former cluster IP" if quota == 2 else "a fork rejected that", output)

    def test_why_names_a_replaced_certificate_and_shows_no_value(self):
        ns = self.shop("certificate")
        ns.do(
            "create secret generic tls --from-literal tls.crt=",
            "create ingress web --rule shop.example/=web:80,tls=tls",
        )
        bad = self.revision(ns, """patch secret tls -p '{"data": {"tls.crt": "aGlkZGVu"}}'""", "secret/tls")
        self.assertIn("holds no valid certificate", ns.taffrail("check", status=2))
        for flags in "", "-o json":
            why = ns.taffrail(f"why ingress/web {flags}")
            self.assertIn(f"revert --change {bad}", why)
            self.assertNotIn("aGlkZGVu", why)

    def test_why_names_the_deleted_definition(self):
        ns = Namespace(self.cluster, "custom")
        ns.do(
            definition("routes", "Route", "example.com"),
            "wait crd/routes.example.com --for condition=Established",
            make("Route", "shop", apiVersion="example.com/v1"),
            "delete crd routes.example.com",
        )
        self.assertIn(
            "with customresourcedefinitions/routes.example.com", ns.taffrail("log why routes.example.com/shop")
        )

    def test_a_policy_is_suspected_and_an_annotation_is_not(self):
        ns = self.shop("suspect")
        ns.do(make("NetworkPolicy", "deny", {"podSelector": {}}), "annotate deploy/web owner=payments")
        # Stands in for a readiness probe that fails. A hollow node would make the pod ready again.
        self.cluster.kubelet.send_signal(signal.SIGSTOP)
        self.addCleanup(self.cluster.kubelet.send_signal, signal.SIGCONT)
        status = {
            "status": {
                "conditions": [{"type": "Ready", "status": "False", "lastTransitionTime": "2100-01-01T00:00:00Z"}]
            }
        }
        ns.do(f"patch pod {ns.pods('web')[0]['metadata']['name']} --subresource status -p '{json.dumps(status)}'")
        incident = self.incident(ns)
        self.assertEqual((incident["suspect"]["object"], incident["finding"]), ("networkpolicies/suspect/deny", ""))
        until("no endpoints", lambda: not ns.endpoints())
        self.assertRegex(ns.taffrail("log why deploy/web"), r"^Cause \(likely\).*networkpolicies/suspect/deny")


unittest.main(verbosity=2)
