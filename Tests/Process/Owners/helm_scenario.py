"""A bad upgrade with the real Helm."""

import base64
import pathlib

from chart import PASSWORD, write_chart
from namespaces import Namespace
from scenario import Scenario


class HelmScenario(Scenario):
    def test_helm_is_undone_by_a_rollback(self):
        ns = Namespace(self.cluster, "shop")

        def helm(verb, version, flags=""):
            self.shell(f"helm {verb} store {write_chart(self.cluster, version)} --namespace shop {flags}")

        helm("install", "1.0.0")
        helm("upgrade", "1.1.0", "--set version=2")
        follower = self.follow(ns)
        helm("upgrade", "1.2.0", "--reuse-values --set selector=www")
        release = {"tool": "Helm", "kind": "release", "namespace": "shop", "name": "store", "from": "2", "to": "3"}
        answer = self.diagnose(ns, follower, release, words=["Helm", "store", "1.1.0", "1.2.0"])
        with self.subTest("the chart versions"):
            self.assertIn("1.1.0", answer["owner"]["chain"][0]["fromChart"])
            self.assertIn("1.2.0", answer["owner"]["chain"][0]["toChart"])
        self.assertRegex(answer["undo"], r"^helm rollback store 2 --namespace shop --kubeconfig \S+ --kube-context ")
        self.assertRegex(answer["undoNotes"][0], "^Rehearsed")
        if not self.recording:
            self._check_the_advice_without_access_to_claims(ns)
        self.assertNotIn("--force-conflicts", answer["undo"])
        ns.do("set selector service/web app=wep")
        self.shell(self.why(ns)["undo"])
        self.assert_healthy(ns)
        helm("upgrade", "1.3.0", "--reuse-values")
        self.assert_healthy(ns)
        self.assertEqual(ns.get("configmaps/settings")["data"]["version"], "2")
        if self.recording:
            self._check_that_no_secret_value_is_stored(ns)

    def _check_the_advice_without_access_to_claims(self, ns):
        resources = "pods,services,endpoints,endpointslices,deployments,replicasets,secrets,configmaps"
        ns.do(f"create clusterrole no-claims --verb get,list,watch --resource {resources}")
        text = ns.taffrail(f"why services/shop/web --kubeconfig {ns.tenant('taffrail:history-reader', 'no-claims')}")
        self.assertIn("may delete claims, which you may not list", " ".join(text.split()))
        self.assertNotIn("helm rollback", text)

    def _check_that_no_secret_value_is_stored(self, ns):
        # The files are compressed in part, so the recording is also read through a command.
        shown = self.taffrail(f"log at {self.recording.catch_up()} get secrets -n shop -o json --show-secrets")
        self.assertIn("sh.helm.release.v1.store.v3", shown)
        files = [file for file in pathlib.Path(self.recording.data).rglob("*") if file.is_file()]
        stored = b"".join([shown.encode(), *(file.read_bytes() for file in files)])
        values = [value.encode() for secret in ns.list("secrets") for value in secret["data"].values()]
        values += [base64.b64decode(value) for value in values]
        self.assertIn(PASSWORD.encode(), values)
        self.assertEqual([value[:64] for value in values if value[:64] in stored], [])
