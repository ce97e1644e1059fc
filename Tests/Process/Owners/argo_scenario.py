"""A bad commit among good ones, for two applications of the real Argo CD."""

from argo_cd import ArgoCD
from Harness.wait import until
from manifests import web, with_metadata
from namespaces import Namespace
from objects import make
from repository import Repository
from scenario import Scenario, written


def cart_manifests(**settings):
    """Returns the application with a hook, and with its Service in a later sync wave."""
    config, service, deployment = web(**settings)
    hook = make("ConfigMap", "migration", data={"schema": "1"})
    return [
        with_metadata(hook, annotations={"argocd.argoproj.io/hook": "PreSync"}),
        config,
        deployment,
        with_metadata(service, annotations={"argocd.argoproj.io/sync-wave": "1"}),
    ]


def application(name, **members):
    return {"tool": "Argo CD", "kind": "Application", "name": name} | members


class ArgoScenario(Scenario):
    def test_argo_cd_is_undone_in_git(self):
        self.argo = ArgoCD(self.cluster, self.account("argocd-application-controller", "argocd"))
        self.addCleanup(self.argo.stop)
        self.git = Repository(self.cluster, "apps")
        self.cart, self.billing = Namespace(self.cluster, "cart"), Namespace(self.cluster, "billing")
        self._deploy_good_commits()
        follower = self.follow(self.cart)
        self._push_a_bad_commit_among_good_ones()
        owner = application("cart", namespace="argocd", repository=self.git.url, to=self.head)
        answer = self.diagnose(self.cart, follower, owner, words=["Argo CD", "apps", self.head[:7]])
        with self.subTest("the commit before"):
            # Cart was last synced at the first commit, and last compared with the second.
            self.assertIn(answer["owner"]["chain"][0]["from"], (self.first, self.second))
        with self.subTest("one entry per sync"):
            self._check_syncs(answer)
        with self.subTest("drift"):
            self._edit_billing_by_hand()
        undo = self.why(self.cart, self.git)["undo"]
        with self.subTest("a manual sync"):
            self.argo.sync("cart")
            self.assertEqual(self.why(self.cart, self.git)["undo"], undo)
        with self.subTest("time stamps"):
            self._check_reports()
        self._revert_without_a_pause(answer, undo)
        self._revert_with_a_pause()
        self._revert_in_git(self.why(self.cart, self.git))

    def _deploy_good_commits(self):
        self.first = self.git.commit("Add the applications", cart=cart_manifests(), billing=web())
        self.git.push()
        for name in "cart", "billing":
            self.argo.create(name, self.git)
        self.argo.deploy(self.first, "cart", "billing")
        self.second = self.git.commit("Release billing 2", billing=web(version="2"))
        self.argo.deploy(self.git.push(), "cart", "billing")
        self.billing.settle()

    def _push_a_bad_commit_among_good_ones(self):
        self.git.commit("Release billing 3", billing=web(version="3"))
        self.shell(f"taffrail plan -n billing -f {self.git.clone}/billing")
        self.bad = self.git.commit("Rename cart", cart=cart_manifests(selector="www", config="options"))
        plan = self.shell(f"taffrail plan -n cart -f {self.git.clone}/cart", status=2)
        self.assertIn("services/cart/web: left without endpoints", plan)
        self.head = self.git.commit("Release billing 4", billing=web(version="4"))
        self.argo.deploy(self.git.push(), "cart", "billing")

    def _check_syncs(self, answer):
        configs = {f"configmaps/cart/{name}" for name in ("migration", "settings", "options")}
        self.assertEqual(
            written(self.entry(self.cart, answer)), configs | {"services/cart/web", "deployments/cart/web"}
        )
        for name, commits in ("cart", [self.first, self.head]), ("billing", [self.first, self.second, self.head]):
            entries = [
                entry for entry in self.lines(f"log changes -n {name}") if f"namespaces/{name}" not in written(entry)
            ]
            self.assertEqual(len(entries), len(commits), [entry["summary"] for entry in entries])
            for entry, commit in zip(entries, commits, strict=True):
                self.assert_owner(entry, application(name, to=commit))

    def _billing_version(self):
        return self.billing.get("configmaps/settings")["data"]["version"]

    def _edit_billing_by_hand(self):
        self.billing.do("""patch configmap settings -p '{"data": {"version": "0"}}'""")
        until("self-healing", lambda: self._billing_version() == "4")
        self.argo.deploy(self.head, "billing")
        edit, repair = self.lines("log changes -n billing")[-2:]
        self.assert_owner(edit, application("billing"), drift=True)
        self.assert_owner(repair, application("billing", to=self.head))

    def _check_reports(self):
        def reports(flags):
            entries = self.lines(f"log changes applications.argoproj.io -n argocd {flags}")
            return [write for entry in entries for write in entry["changes"] if "reconciledAt" in write["change"]]

        self.assertEqual(reports(""), [])
        self.assertTrue(reports("--routine"))

    def _revert_without_a_pause(self, answer, undo):
        self.warning(self.shell(answer["revert"] + " --dry-run"))
        self.assertEqual(self.selector(self.cart), "www")
        # Otherwise self-healing races with the comparison at the end of `revert`.
        with self.argo.without_controller("cart"):
            output = self.shell(answer["revert"] + " --yes")
            self.assertEqual((self.selector(self.cart), self._billing_version()), ("web", "4"))
            self.assert_healthy(self.cart)
        with self.subTest("the warning"):
            self.warning(output)
            self.assertRegex(output.splitlines()[-1], "^The objects are restored, but")
        self._await_the_fault()
        with self.subTest("the advice after self-healing"):
            self.assertEqual(self.why(self.cart, self.git)["undo"], undo)

    def _revert_with_a_pause(self):
        # A pause does not cancel the timer that the last self-healing may have set.
        with self.argo.without_controller("billing"):
            revert = self.why(self.cart)["revert"]
            pause, resume = self.warning(self.shell(revert + " --dry-run"))
            self.shell(pause)
        self.shell(revert + " --yes")
        # The controller heals a later edit of the other application, so it has seen the revert.
        self._edit_billing_by_hand()
        self.assert_healthy(self.cart)
        self.assertIn("is paused", self.shell(revert + " --yes"))
        self.shell(resume)
        self._await_the_fault()

    def _await_the_fault(self):
        until("self-healing", lambda: self.selector(self.cart) == "www")
        self.argo.deploy(self.head, "cart")

    def _revert_in_git(self, answer):
        self.argo.deploy(self.git.follow(answer), "cart", "billing")
        self.assertEqual(self.git.git("diff", self.first, "HEAD", "--", "cart"), "")
        self.assertIn(self.bad, self.git.git("log", "-1"))
        self.assert_healthy(self.cart)
        self.git.commit("Add a banner", cart=[*self.git.objects("cart"), make("ConfigMap", "banner")])
        self.argo.deploy(self.git.push(), "cart", "billing")
        self.assert_healthy(self.cart)
        self.assertEqual(self._billing_version(), "4")
