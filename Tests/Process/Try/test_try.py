"""`taffrail try` and `revert --user`, on Taffrail and on upstream's control plane with a recorder."""

import json
import pathlib
import re
import shlex
import signal
import sys
import unittest

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2]))
sys.path += [
    str(pathlib.Path(__file__).resolve().parents[1] / name) for name in ("Corpus", "Owners", "Recorder", "TimelinePage")
]

from chart import write_chart
from Harness.cluster import Cluster
from Harness.wait import until
from kubelet import Kubelet
from namespaces import Namespace
from objects import definition, deployment, make, service, template
from recording import Recording

CLAIM = make(
    "PersistentVolumeClaim",
    "data",
    {"accessModes": ["ReadWriteOnce"], "storageClassName": "", "resources": {"requests": {"storage": "1Mi"}}},
)


def volume(name):
    spec = {"capacity": {"storage": "1Mi"}, "accessModes": ["ReadWriteOnce"], "hostPath": {"path": "/tmp/none"}}
    return make("PersistentVolume", name, spec | {"persistentVolumeReclaimPolicy": "Delete"})


class Scenarios:
    """The tests that both kinds of cluster pass. `source` has the flags that select the history."""

    source = ()

    def namespace(self, name, *steps):
        ns = Namespace(self.cluster, name)
        ns.do([deployment(), service(), make("ConfigMap", "notes", data={"a": "1", "b": "1"})], *steps)
        ns.settle()
        return ns

    def arguments(self, ns, flags, script):
        return ["taffrail", "try", "-n", ns.name, "--for", "0s", *self.source, *flags, "--", "bash", "-ec", script]

    def attempt(self, ns, status, *steps, flags=(), script=None):
        result = self.cluster.execute(*self.arguments(ns, flags, script or ns.script(*steps)))
        self.assertEqual(result.returncode, status, result.stdout + result.stderr)
        return result.stdout

    def data(self, ns, name="notes"):
        return ns.get(f"configmaps/{name}").get("data")

    def test_a_failed_verification_undoes_only_its_own_writes(self):
        ns = self.namespace("own", make("ConfigMap", "old", data={"x": "y"}))
        edit = """kubectl -n own patch configmap notes -p '{"data": {"b": "other"}}'"""
        verify = f"kubectl -n own get configmap notes -o 'jsonpath={{.data.a}}' | grep -qv bad || {{ {edit}; exit 7; }}"
        change = """patch configmap notes -p '{"data": {"a": "bad"}}'"""
        steps = (change, "create configmap new", "delete configmap old")
        output = self.attempt(ns, 2, *steps, flags=["--verify", verify])
        self.assertIn("The command runs twice", output)
        self.assertRegex(output, r"(?s)Undoing, because the verification exited with status 7.*\nUndone: ")
        self.assertEqual((self.data(ns), self.data(ns, "old")), ({"a": "1", "b": "other"}, {"x": "y"}))
        self.assertEqual(ns.get("configmaps/new")["code"], 404)

    def test_a_command_that_fails_midway_is_undone_around_a_later_edit(self):
        ns = self.namespace("midway")
        # The edit of the second writer bypasses the proxy, and the command's next write changes nothing.
        other = f"""env KUBECONFIG={self.cluster.environment["KUBECONFIG"]} kubectl -n midway patch configmap notes"""
        edit = self.cluster.write(f"""{other} -p '{{"data": {{"b": "other"}}}}'""")
        mine = ns.script("""patch configmap notes -p '{"data": {"a": "2", "b": "2"}}'""")
        idle = ns.script("""patch configmap notes -p '{"data": {"b": "other"}}'""")
        script = f"{mine}\nsh {edit}\n{idle}\nexit 3"
        output = self.attempt(ns, 1, flags=["--no-plan", "--no-isolation"], script=script)
        self.assertRegex(output, r"(?s)because bash exited with status 3.*a later write changed data.b.*Partly undone")
        self.assertEqual(self.data(ns), {"a": "1", "b": "other"})

    def test_the_printed_command_undoes_a_killed_try(self):
        ns = self.namespace("killed")
        script = ns.script("create configmap new", "set env deployment/web A=1") + "\nexec sleep 20"
        with self.cluster.start(*self.arguments(ns, ["--no-plan"], script)) as process:
            until("the writes", lambda: "env" in json.dumps(ns.get("deployments/web", "apps/v1")["spec"]))
            pattern = r"taffrail revert --writes \d+[,-].*" if self.source else "taffrail revert --session .*"
            command = process.printed(pattern)
        for expected in ("\nRestored.", "Nothing to write."):
            self.assertIn(expected, self.cluster.output(*shlex.split(command), "--yes"))
        self.assertEqual(ns.get("configmaps/new")["code"], 404)
        self.assertNotIn("env", json.dumps(ns.get("deployments/web", "apps/v1")["spec"]))

    def test_a_pod_that_cannot_start_is_replaced_also_in_a_stateful_set(self):
        self.addCleanup(Kubelet(self.cluster, "edge").stop)
        ns = self.namespace("stuck", deployment("db", kind="StatefulSet", nodeName="edge"))
        output = self.attempt(ns, 2, "set image statefulset/db app=app:broken")
        self.assertRegex(output, r"(?s)does harm:\n  statefulsets/stuck/db: .*ImagePullBackOff.*\nUndone: ")
        self.assertIsNone(ns.unsettled())


class OnTaffrail(Scenarios, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster()
        cls.addClassCleanup(cls.cluster.close)

    def test_a_harmful_plan_writes_nothing_unless_it_is_accepted(self):
        ns = self.namespace("planned")
        change = "set selector service/web app=www"
        self.assertIn("Stopped: the plan does not pass.\nNothing was written.", self.attempt(ns, 2, change))
        self.assertEqual(len(ns.endpoints()), 1)
        self.assertIn("before the change", self.attempt(ns, 1, change, flags=["--verify", "false"]))
        self.assertIn("(serviceWithoutEndpoints)", self.attempt(ns, 2, change, flags=["--no-plan"]))
        self.assertEqual(len(ns.endpoints()), 1)
        self.assertIn("\nKept: ", self.attempt(ns, 0, change, flags=["--accept", "serviceWithoutEndpoints"]))
        self.assertEqual(ns.endpoints(), [])

    def test_earlier_and_foreign_faults_do_not_count(self):
        ns = self.namespace("foreign", [deployment("cart"), service("cart")])
        ns.do(service("lost", app="none"))
        script = ns.script("set env deployment/web A=1", "label service/lost a=b")
        with self.cluster.start(*self.arguments(ns, ["--for", "20s"], script)) as process:
            process.printed("Watching")
            ns.do("set selector service/cart app=none", "set selector service/web app=none")
            process.printed(r"Not counted: services/foreign/web: .* by kubernetes-admin")
            self.assertEqual(process.wait(), 0, process.output())
            self.assertIn("Failing as before the change:\n  services/foreign/lost", process.output())

    def test_files_with_a_namespace_and_a_definition_are_applied_and_removed(self):
        ns = self.namespace("files")
        widget = make("Widget", "one", {"size": 1}, apiVersion="example.com/v1")
        pod = make("Pod", "lone", deployment()["spec"]["template"]["spec"])
        for each in widget, pod:
            each["metadata"]["namespace"] = "fresh"
        objects = [make("Namespace", "fresh"), definition("widgets", "Widget", "example.com"), widget, pod]
        path = self.cluster.write("\n---\n".join(map(json.dumps, objects)))
        command = ("taffrail", "try", "--for", "0s", "--fail-on", "harm", "-f", path)
        result = self.cluster.execute(*command, "--verify", "! kubectl -n fresh get pod lone")
        self.assertEqual(result.returncode, 2, result.stdout + result.stderr)
        self.assertNotIn("An undo would leave out", result.stdout)
        self.assertNotIn("fresh", ns.do("get namespaces,crds -o name"))
        self.assertIn("\nKept: ", self.cluster.output(*command))
        self.assertIn("Kept: nothing has changed.", self.cluster.output(*command))

    def test_standard_input_reaches_both_runs(self):
        ns = self.namespace("piped")
        command = ("taffrail", "try", "-n", ns.name, "--for", "0s", "--", "kubectl", "create", "-f", "-")
        self.cluster.output(*command, input=json.dumps(make("ConfigMap", "piped", data={"a": "b" * 200_000})))
        self.assertEqual(self.data(ns, "piped"), {"a": "b" * 200_000})
        script = 'read -r line; [ "$line" ]; kubectl create configmap read --from-literal "a=$line"'
        self.cluster.output(*self.arguments(ns, [], script), input="typed\n")
        self.assertEqual(self.data(ns, "read"), {"a": "typed"})

    def test_a_job_that_fails_and_vanishes_or_replaces_a_finished_one_is_undone(self):
        def job(name, **spec):
            pod = template(name, restartPolicy="Never", schedulingGates=[{"name": "never"}])
            return make("Job", name, {"template": pod} | spec)

        ns = self.namespace("jobs", job("hook", activeDeadlineSeconds=1))
        ns.do("wait job/hook --for condition=Failed")
        brief = job("brief", activeDeadlineSeconds=1, ttlSecondsAfterFinished=0)
        script = ns.script("create configmap new", brief, "wait job/brief --for delete")
        self.assertIn("jobs/jobs/brief: has failed", self.attempt(ns, 2, flags=["--no-plan"], script=script))
        self.attempt(ns, 2, flags=["--no-plan"], script=ns.script("delete job hook", job("hook")) + "\nfalse")
        self.assertEqual(ns.list("jobs", "batch/v1"), [])

    def test_an_earlier_job_that_the_change_fails_is_not_recovered(self):
        # No kubelet ends these pods, so a Job stays at FailureTarget until its pod is forced out.
        Kubelet(self.cluster, "halted").stop()
        pod = {"restartPolicy": "Never", "nodeName": "halted", "terminationGracePeriodSeconds": 600}
        spec = {"backoffLimit": 0, "ttlSecondsAfterFinished": 0}
        ns = self.namespace("ended")
        ns.do([make("Job", name, spec | {"template": template(name, **pod)}) for name in ("slow", "gone")])
        ns.await_success("the pods", "wait job/slow job/gone --for 'jsonpath={.status.active}=1' --timeout 1s")
        flags, lost = ["--no-plan"], "no undo resumes a failed Job; replace it with a new one:\n  jobs/ended/{}\n"
        steps = (
            """patch job slow -p '{"spec": {"activeDeadlineSeconds": 1}}'""",
            "wait job/slow --for condition=FailureTarget",
        )
        self.assertIn(lost.format("slow"), self.attempt(ns, 1, *steps, flags=flags))
        steps = ("delete pod -l job-name=gone --force", "wait job/gone --for delete")
        self.assertIn(lost.format("gone"), self.attempt(ns, 1, *steps, flags=flags))

    def test_a_stuck_run_counts_unless_the_runs_were_stuck_before(self):
        self.addCleanup(Kubelet(self.cluster, "batch").stop)
        run = {"spec": {"template": template("report", restartPolicy="Never", nodeName="batch")}}
        ns = self.namespace("runs", make("CronJob", "report", {"schedule": "@yearly", "jobTemplate": run}))
        steps = (
            "set image cronjob/report app=app:broken",
            """patch cronjob report -p '{"spec": {"schedule": "@every 5s"}}'""",
        )
        flags = ["--no-plan", "--for", "2m", "--timeout", "20s"]
        for _ in range(2):
            output = self.attempt(ns, 1, *steps, flags=flags)
            self.assertRegex(
                output, r"(?s)does harm:.*ImagePullBackOff.*Not recovered.*still has the template of the change"
            )
            # All runs of one minute have the same name, so this makes room for the next.
            ns.do("delete jobs --all")
        ns.do(*steps)
        check = ("taffrail", "check", "-n", ns.name)
        until("a stuck run", lambda: "ImagePullBackOff" in self.cluster.execute(*check).stdout)
        flags = ["--no-plan", "--for", "30s"]
        with self.cluster.start(*self.arguments(ns, flags, ns.script("label cronjob report a=b"))) as process:
            process.printed("Watching")
            ns.do("delete jobs --all")
            self.assertEqual(process.wait(), 0, process.output())
            self.assertRegex(process.output(), r"(?s)began under the change.*Failing as before the change")

    def test_a_job_from_before_the_change_is_neither_awaited_nor_counted(self):
        pod = template("old", restartPolicy="Never", schedulingGates=[{"name": "never"}])
        ns = self.namespace("earlier", make("Job", "long", {"template": pod}))
        ns.do(make("Job", "doomed", {"template": pod, "backoffLimit": 0}))
        until("its pod", lambda: len([each for each in ns.list("pods") if "doomed" in each["metadata"]["name"]]))
        # A deleted pod counts as failed. The harness's user is another writer.
        script = ns.script("label job long doomed a=b", "wait job/doomed --for condition=Failed --timeout 100s")
        with self.cluster.start(*self.arguments(ns, ["--no-plan", "--timeout", "100s"], script)) as process:
            process.printed("doomed labeled")
            ns.do("delete pods -l job-name=doomed --wait=false")
            self.assertEqual(process.wait(), 0, process.output())

    def test_a_cron_job_that_keeps_no_failed_job_is_undone(self):
        ns = self.namespace("nightly")
        pod = template("report", restartPolicy="Never", schedulingGates=[{"name": "never"}])
        job = {"spec": {"template": pod, "activeDeadlineSeconds": 1}}
        report = make("CronJob", "report", {"schedule": "* * * * *", "failedJobsHistoryLimit": 0, "jobTemplate": job})
        with self.cluster.start(*self.arguments(ns, ["--no-plan", "--for", "100s"], ns.script(report))) as process:
            process.printed("Watching")
            # No look may see the Job.
            process.send_signal(signal.SIGSTOP)
            try:
                ns.do("wait cronjob/report --for jsonpath={.status.lastScheduleTime} --timeout 100s")
                until("the Job's removal", lambda: not ns.list("jobs", "batch/v1"))
            finally:
                process.send_signal(signal.SIGCONT)
            self.assertEqual(process.wait(), 2, process.output())
            self.assertRegex(
                process.output(), r"(?s)cronjobs/nightly/report: its Job report-\d+ has failed.*\nUndone: "
            )

    def test_a_write_that_the_plan_did_not_see_cannot_destroy_data(self):
        store = deployment("db", kind="StatefulSet", replicas=1)
        store["spec"] |= {
            "volumeClaimTemplates": [CLAIM],
            "persistentVolumeClaimRetentionPolicy": {"whenScaled": "Delete"},
        }
        ns = self.namespace("diverging", volume("kept"), store)
        # A fork has no history.
        script = (
            ns.script("create configmap new") + "\nkubectl get --raw /apis/history.taffrail.dev/v1alpha1/moments/latest"
        )
        script += " || exit 0\n" + ns.script("scale statefulset db --replicas 0")
        self.assertRegex(self.attempt(ns, 2, script=script), r"(?s)Plan: harmless.*would destroy data.*\nUndone: ")
        self.assertNotIn("deletionTimestamp", ns.get("persistentvolumeclaims/data-db-0")["metadata"])

    def test_volume_data_is_never_destroyed(self):
        ns = self.namespace("volumes", volume("first"), CLAIM)
        until("the binding", lambda: ns.get("persistentvolumeclaims/data")["status"]["phase"] == "Bound")
        delete = "delete pvc data --wait=false"
        self.assertIn("without a loss of data", self.attempt(ns, 2, delete, flags=["--accept", "claimDeleted"]))
        self.assertIn("the command would destroy data", self.attempt(ns, 1, delete, flags=["--no-plan"]))
        self.assertNotIn("deletionTimestamp", ns.get("persistentvolumeclaims/data")["metadata"])
        new = [CLAIM | {"metadata": {"name": "new"}}, volume("second"), make("ConfigMap", "new")]
        self.assertRegex(self.attempt(ns, 2, new), r"loss of data.\n  persistentvolumeclaims/volumes/new: in an undo")
        script = ns.script(new, "wait pvc/new --for jsonpath={.status.phase}=Bound") + "\nfalse"
        self.assertIn("is kept, because it may hold data", self.attempt(ns, 1, flags=["--no-plan"], script=script))
        self.assertEqual(ns.get("persistentvolumeclaims/new")["status"]["phase"], "Bound")
        self.assertEqual(ns.get("configmaps/new")["code"], 404)

    def test_helm_continues_from_the_good_release(self):
        ns, chart = Namespace(self.cluster, "release"), write_chart(self.cluster, "1.0.0")
        self.cluster.output("helm", "install", "shop", chart, "-n", ns.name)
        ns.settle()
        verify = ["--verify", "! kubectl -n release get configmap settings -o yaml | grep bad"]
        upgrade = f"helm upgrade shop {chart} -n release --history-max 2 --set version="
        for _ in range(2):
            self.assertIn("\nUndone: ", self.attempt(ns, 2, flags=verify, script=upgrade + "bad"))
        self.attempt(ns, 0, flags=verify, script=upgrade + "2")
        history = json.loads(self.cluster.output("helm", "history", "shop", "-n", ns.name, "-o", "json"))
        self.assertEqual([(each["revision"], each["status"]) for each in history], [(1, "superseded"), (2, "deployed")])

    def test_pods_that_read_the_undone_value_are_restarted(self):
        reader = deployment("reader", container={"envFrom": [{"configMapRef": {"name": "notes"}}]})
        ns = self.namespace("stale", reader)
        steps = ("""patch configmap notes -p '{"data": {"a": "bad"}}'""", "delete pods -l app=reader")
        verify = "kubectl -n stale get configmap notes -o 'jsonpath={.data.a}' | grep -qv bad"
        self.assertIn("deployments/stale/reader restarted", self.attempt(ns, 2, *steps, flags=["--verify", verify]))

    def test_an_owner_is_named_and_a_change_that_it_put_back_is_not_kept(self):
        marks = {"kustomize.toolkit.fluxcd.io/name": "apps", "kustomize.toolkit.fluxcd.io/namespace": "owned"}
        ns = self.namespace("owned", "label configmap notes " + " ".join(f"{k}={v}" for k, v in marks.items()))
        script = ns.script("""patch configmap notes -p '{"data": {"a": "2"}}'""")
        with self.cluster.start(*self.arguments(ns, ["--for", "10s"], script)) as process:
            process.printed("Watching")
            ns.do("""patch configmap notes -p '{"data": {"a": "1"}}'""")
            self.assertEqual(process.wait(), 1, process.output())
            self.assertRegex(process.output(), r"(?s)belongs to Flux Kustomization owned/apps.*Not in effect")

    def test_an_interruption_leaves_the_change_and_names_its_undo(self):
        ns = self.namespace("stopped")
        with self.cluster.start(*self.arguments(ns, ["--for", "1h"], ns.script("create configmap new"))) as process:
            process.printed("Watching")
            self.assertEqual(process.stop(signal.SIGTERM), 1)
            self.assertRegex(process.output(), r"Interrupted.\n.*To undo it: taffrail revert --session try-")
        self.assertEqual(ns.get("configmaps/new")["kind"], "ConfigMap")

    def test_the_proxy_needs_its_token(self):
        ns = self.namespace("guarded")
        script = "kubectl --token wrong get pods 2>&1 | grep 'logged in'; kubectl get pods"
        self.assertIn("Kept: nothing has changed.", self.attempt(ns, 0, flags=["--no-plan"], script=script))

    def test_a_tenant_may_try_what_its_history_can_undo(self):
        ns = self.namespace("tenant", "create secret generic login --from-literal a=b")
        flags = ["--kubeconfig", ns.tenant("edit", "taffrail:history-reader")]
        verify = "kubectl -n tenant get configmap notes -o 'jsonpath={.data.a}' | grep -qv bad"
        change = """patch configmap notes -p '{"data": {"a": "bad"}}'"""
        self.attempt(ns, 2, change, flags=[*flags, "--verify", verify])
        self.assertEqual(self.data(ns)["a"], "1")
        output = self.attempt(ns, 1, "delete secret login", flags=[*flags, "--no-plan"])
        self.assertIn("you may not read its past values", output)

    def test_a_user_who_may_only_patch_can_undo_a_patch_and_may_not_create(self):
        ns = self.namespace("patcher", "create clusterrole patcher --verb create,patch --resource configmaps")
        flags = ["--kubeconfig", ns.tenant("patcher", "taffrail:history-reader", "view")]
        script = ns.script("""patch configmap notes -p '{"data": {"a": "bad", "c": "new"}}'""") + "\nfalse"
        self.attempt(ns, 2, flags=[*flags, "--no-plan"], script=script)
        self.assertEqual(self.data(ns), {"a": "1", "b": "1"})
        self.assertIn("needs the permission to delete", self.attempt(ns, 2, "create configmap new", flags=flags))

    def test_a_user_who_may_not_list_jobs_cannot_watch(self):
        readable = "configmaps,pods,services,endpointslices,deployments,statefulsets,daemonsets,cronjobs"
        ns = self.namespace("nojobs", f"create clusterrole nojobs --verb get,list,patch --resource {readable}")
        flags = ["--kubeconfig", ns.tenant("nojobs", "taffrail:history-reader"), "--no-plan"]
        result = self.cluster.execute(*self.arguments(ns, flags, ns.script("label configmap notes a=b")))
        self.assertIn("cannot be watched without reading jobs.batch, so nothing was written", result.stderr)

    def test_a_plan_lets_a_client_see_its_job_complete(self):
        ns = self.namespace("hook")
        job = make("Job", "hook", {"template": template("hook", restartPolicy="Never"), "ttlSecondsAfterFinished": 0})
        script = ns.script(job, "wait job/hook --for condition=Complete")
        self.assertIn("+ jobs/hook/hook", self.cluster.output("taffrail", "plan", "--", "bash", "-ec", script))

    def test_revert_undoes_one_user(self):
        ns = self.namespace("agent")
        agent, start = f"--kubeconfig {ns.tenant('edit')} ", ns.get("configmaps")["metadata"]["resourceVersion"]
        ns.do(
            agent + """patch configmap notes -p '{"data": {"a": "2"}}'""",
            """patch configmap notes -p '{"data": {"a": "3", "c": "3"}}'""",
            agent + """patch configmap notes -p '{"data": {"b": "2"}}'""",
            agent + "delete service web",
        )
        revert = f"revert --yes --to {start} --user system:serviceaccount:agent:"
        self.assertIn("a write in between changed data.a", ns.taffrail(revert + "tenant", status=1))
        ns.taffrail(revert + "ten --overwrite", status=1)
        self.assertIn("\nRestored.", ns.taffrail(revert + "tenant --overwrite"))
        self.assertEqual((self.data(ns), len(ns.endpoints())), ({"a": "1", "b": "1", "c": "3"}, 1))


class OnUpstream(Scenarios, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(is_upstream=True)
        cls.addClassCleanup(cls.cluster.close)
        audit = ("--audit-log", f"{cls.cluster.directory}/server/audit.log")
        cls.recording = Recording(cls.cluster, "log", "--exclude", "limitranges", *audit).start()
        cls.source = ("--data", cls.recording.data)

    def test_what_the_recording_cannot_restore_is_refused(self):
        ns = self.namespace("refused", "create secret generic login --from-literal a=b")
        steps = ("create configmap new", """patch secret login -p '{"stringData": {"a": "c"}}'""")
        self.assertIn("secrets/refused/login could not be restored: its values", self.attempt(ns, 2, *steps))
        self.assertIn("the recording lacks limitranges", self.attempt(ns, 2, make("LimitRange", "x", {"limits": []})))
        self.assertRegex(self.attempt(ns, 2, *steps, flags=["--no-plan"]), r"(?s)its values were not.*\nUndone: ")
        self.assertEqual((ns.get("secrets/login")["data"], ns.get("configmaps/new")["code"]), ({"a": "Yg=="}, 404))

    def test_helm_without_secret_values_can_install_but_not_upgrade(self):
        ns, chart = Namespace(self.cluster, "blind"), write_chart(self.cluster, "1.0.0")
        install = f"helm install shop {chart} -n blind"
        self.attempt(ns, 2, flags=["--no-plan"], script=install + "; false")
        self.cluster.output(*install.split())
        output = self.attempt(ns, 1, flags=["--no-plan"], script=f"helm upgrade shop {chart} -n blind --set version=2")
        self.assertRegex(output, r"its values were not recorded.*Nothing was written")

    def test_a_recorder_that_stalls_ends_the_watch_without_a_verdict(self):
        ns = self.namespace("stalled")
        flags = ["--no-plan", "--for", "1h", "--timeout", "30s"]
        with self.cluster.start(*self.arguments(ns, flags, ns.script("create configmap new"))) as process:
            process.printed("Watching")
            self.recording.process.send_signal(signal.SIGSTOP)
            self.addCleanup(self.recording.process.send_signal, signal.SIGCONT)
            process.printed("may be in effect, and is not checked. To undo it: taffrail revert --writes")
            self.assertEqual(process.wait(), 1, process.output())
        self.assertEqual(ns.get("configmaps/new")["kind"], "ConfigMap")

    def test_revert_takes_audited_users_only(self):
        ns = self.namespace("audited")
        agent, start = f"--kubeconfig {ns.tenant('edit')} ", self.recording.catch_up()
        ns.do(agent + """patch configmap notes -p '{"data": {"a": "2"}}'""", "label service web a=b")
        until("the audit event", lambda: self.recording.lines("log list -n audited --user audited:tenant"))
        self.recording.catch_up()
        revert = f"revert --yes --to {start} --user "
        self.assertIn("is only inferred", self.recording.run(revert + "kubectl-label", 1).stderr)
        output = self.recording.run(revert + "system:serviceaccount:audited:tenant").stdout
        self.assertTrue(re.search(r"The authors of \d+ other writes? are only inferred", output), output)
        self.assertEqual(self.data(ns), {"a": "1", "b": "1"})


if __name__ == "__main__":
    unittest.main(verbosity=2)
