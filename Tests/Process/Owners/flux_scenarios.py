"""Bad commits under a simulated Flux."""

from flux_helm import HelmController
from flux_kustomize import KustomizeController, SourceController
from manifests import install_crd, web, with_metadata
from namespaces import Namespace
from objects import make
from repository import Repository
from scenario import Scenario, written

SOURCE, KUSTOMIZE, HELM = "source.toolkit.fluxcd.io/v1", "kustomize.toolkit.fluxcd.io/v1", "helm.toolkit.fluxcd.io/v2"


def helm_release(version, **values):
    chart = {"chart": "web", "version": version, "sourceRef": {"kind": "HelmRepository", "name": "charts"}}
    return make("HelmRelease", "site", {"interval": "10m", "chart": {"spec": chart}, "values": values}, apiVersion=HELM)


class Flux:
    """A GitRepository and a Kustomization in the namespace flux-NAME, which sync the directory `app` to NAME."""

    def __init__(self, scenario, name, branch="main"):
        cluster, self.name, self.system = scenario.cluster, name, f"flux-{name}"
        install_crd(cluster, "gitrepositories", "GitRepository", SOURCE)
        install_crd(cluster, "kustomizations", "Kustomization", KUSTOMIZE)
        install_crd(cluster, "helmreleases", "HelmRelease", HELM)
        self.git = Repository(cluster, f"{name}-fleet", branch)
        self._sources, self._kustomize, self._helm = (
            each(scenario.client(each.manager, self.system))
            for each in (SourceController, KustomizeController, HelmController)
        )
        source = make("GitRepository", "fleet", {"url": self.git.url, "ref": {"branch": branch}}, apiVersion=SOURCE)
        spec = {
            "interval": "10m",
            "path": "./app",
            "prune": True,
            "sourceRef": {"kind": "GitRepository", "name": "fleet"},
            "targetNamespace": name,
        }
        self._source = with_metadata(source, namespace=self.system)
        self._owner = with_metadata(make("Kustomization", name, spec, apiVersion=KUSTOMIZE), namespace=self.system)
        Namespace(cluster, self.system).do([self._source, self._owner])

    def sync(self, objects=None):
        """Pushes, runs each controller once, and returns the commit ID. `objects` are those of a build."""
        commit, objects = self.git.push(), objects or self.git.objects("app")
        self._kustomize.reconcile(self._owner, self._sources.reconcile(self._source, commit), objects)
        for each in objects:
            if each["kind"] == "HelmRelease":
                self._helm.reconcile(with_metadata(each, namespace=self.name))
        return commit

    def owner(self, before, after):
        """Returns the Kustomization as it is expected in a chain of owners."""
        identity = {"tool": "Flux", "kind": "Kustomization", "namespace": self.system, "name": self.name}
        return identity | {"repository": self.git.url, "from": before, "to": after}


class FluxScenarios(Scenario):
    def test_flux_kustomization_is_one_change_with_its_prune(self):
        ns, flux = Namespace(self.cluster, "search"), Flux(self, "search")
        old, new = "settings-5g7f8h2k9m", "settings-b4c6d8t2m7"
        flux.git.commit("Add search", app=web(config=old))
        good = flux.sync()
        follower = self.follow(ns)
        flux.git.commit("Rename search", app=web("www", new, "2"))
        flux.git.commit("Add another application", other=web())
        bad = flux.sync()
        answer = self.diagnose(ns, follower, flux.owner(good, bad), words=["Flux", "search-fleet", good[:7], bad[:7]])
        with self.subTest("one entry"):
            configs = {f"configmaps/search/{name}" for name in (old, new)}
            self.assertEqual(
                written(self.entry(ns, answer)), configs | {"services/search/web", "deployments/search/web"}
            )
        pause, resume = self.warning(self.shell(answer["revert"] + " --dry-run"))
        self.shell(pause)
        self.shell(answer["revert"] + " --yes")
        flux.sync()
        with self.subTest("the pruned ConfigMap"):
            self.assertEqual({each["metadata"]["name"] for each in ns.list("configmaps")}, {old, "kube-root-ca.crt"})
        self.assert_healthy(ns)
        self.shell(resume)
        flux.sync()
        self.assertEqual(self.selector(ns), "www")
        flux.git.follow(self.why(ns, flux.git))
        flux.sync()
        self.assert_healthy(ns)
        self.assertEqual(flux.git.git("diff", bad, "HEAD", "--", "other"), "")

    def test_flux_release_leads_to_the_commit_of_its_kustomization(self):
        ns, flux = Namespace(self.cluster, "blog"), Flux(self, "blog")
        flux.git.commit("Add the blog", app=[helm_release("1.0.0", selector="web")])
        good = flux.sync()
        follower = self.follow(ns)
        flux.git.commit("Upgrade the blog", app=[helm_release("1.1.0", selector="www")])
        bad = flux.sync()
        release = {"tool": "Flux", "kind": "HelmRelease", "name": "site", "from": "1.0.0", "to": "1.1.0"}
        self.diagnose(ns, follower, release, flux.owner(good, bad), words=["HelmRelease", bad[:7]])
        flux.git.follow(self.why(ns, flux.git))
        for _ in range(2):
            flux.sync()
            self.assert_healthy(ns)
