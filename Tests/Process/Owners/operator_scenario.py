"""A bad edit of the custom resource of a simulated operator."""

from controller import Controller, now
from Harness.wait import until
from manifests import install_crd, web, with_metadata
from namespaces import Namespace
from objects import make
from scenario import Scenario


class SiteOperator(Controller):
    manager = status_manager = "site-operator"

    def reconcile(self, site):
        site = self.get(site)
        metadata = site["metadata"]
        reference = {key: (site | metadata)[key] for key in ("apiVersion", "kind", "name", "uid")}
        for each in web(**site["spec"]):
            self.apply(
                with_metadata(each, namespace=metadata["namespace"], ownerReferences=[reference | {"controller": True}])
            )
        self.report(site, observedGeneration=metadata["generation"], lastReconcileTime=now())


class OperatorScenario(Scenario):
    def test_operator_write_leads_to_the_edit_of_its_custom_resource(self):
        ns, operator = Namespace(self.cluster, "wiki"), SiteOperator(self.client("site-operator", "operators"))
        install_crd(self.cluster, "sites", "Site", "example.com/v1")
        site = with_metadata(make("Site", "docs", {"selector": "web"}, apiVersion="example.com/v1"), namespace="wiki")
        ns.do(site)
        operator.reconcile(site)
        follower = self.follow(ns)
        ns.do("""patch site docs --type merge -p '{"spec": {"selector": "www"}}'""")
        edit = until(
            "the edit in the log",
            lambda: [each for each in self.lines("log list sites.example.com/wiki/docs") if "www" in each["change"]],
        )[0]["revision"]
        operator.reconcile(site)
        owner = {"tool": "operator", "kind": "Site", "namespace": "wiki", "name": "docs", "edit": edit}
        answer = self.diagnose(ns, follower, owner, words=["docs"])
        self.assertRegex(answer["undo"], rf"^taffrail revert --change {edit}\b")
        self.shell(answer["undo"] + " --yes")
        operator.reconcile(site)
        self.assert_healthy(ns)
