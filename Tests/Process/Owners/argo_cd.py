"""Argo CD's application controller and repository server from PATH, with Redis."""

import contextlib
import os
import shutil

from Harness.ports import allocate_port
from Harness.wait import until
from manifests import install_crd, with_metadata
from namespaces import Namespace
from objects import make

API = "argoproj.io/v1alpha1"


class ArgoCD:
    """Uses `kubeconfig`. Polls no repository: `refresh` stands in for Git's webhook."""

    def __init__(self, cluster, kubeconfig):
        self.cluster, self.namespace, self.processes = cluster, Namespace(cluster, "argocd"), []
        self._configure()
        redis, server = allocate_port(), allocate_port()
        self.processes.append(cluster.start("redis-server", "--bind", "127.0.0.1", "--port", str(redis), "--save", ""))
        self.processes[0].printed("Ready to accept")
        self._variables = {
            "ARGOCD_ASK_PASS_SOCK": "askpass.sock",
            # Makes https://kubernetes.default.svc stand for the cluster of KUBECONFIG.
            "ARGOCD_FAKE_IN_CLUSTER": "true",
            "ARGOCD_GPG_ENABLED": "false",
            "ARGOCD_PLUGINSOCKFILEPATH": f"{cluster.directory}/plugins",
            "KUBECONFIG": kubeconfig,
            "REDIS_SERVER": f"127.0.0.1:{redis}",
            "TMPDIR": cluster.directory,
        }
        self._start("repo-server", "--address=127.0.0.1", f"--port={server}", "--disable-tls").printed("is starting")
        self._controller_command = (
            "application-controller",
            "--namespace=argocd",
            f"--repo-server=127.0.0.1:{server}",
            "--repo-server-plaintext",
            "--app-resync=86400",
            "--self-heal-timeout-seconds=1",
        )
        self._start(*self._controller_command)

    @contextlib.contextmanager
    def without_controller(self, *names):
        """Stops the controller for a while, so that it forgets its timers and its cache. Then refreshes `names`."""
        self.processes.pop().stop()
        yield
        self._start(*self._controller_command)
        self.refresh(*names)

    def stop(self):
        for process in reversed(self.processes):
            process.stop()

    def create(self, name, repository, path=None):
        """Creates an Application that syncs a directory, by default `name`, to the namespace `name`."""
        revision = "HEAD" if repository.branch == "main" else repository.branch
        spec = {
            "project": "default",
            "source": {"repoURL": repository.url, "path": path or name, "targetRevision": revision},
            "destination": {"server": "https://kubernetes.default.svc", "namespace": name},
            "syncPolicy": {"automated": {"prune": True, "selfHeal": True}, "retry": {"limit": 0}},
        }
        self.namespace.do(make("Application", name, spec, apiVersion=API))

    def refresh(self, *names):
        """Waits until the controller has compared the applications with Git, and has finished any sync."""
        for name in names:
            self._request(name, {"metadata": {"annotations": {"argocd.argoproj.io/refresh": "normal"}}})
        for name in names:
            self._await(name, "refresh", lambda app: "argocd.argoproj.io/refresh" not in app["metadata"]["annotations"])

    def sync(self, name):
        """Syncs to HEAD, as the Sync button does."""
        operation = {"initiatedBy": {"username": "alice"}, "sync": {"revision": "HEAD", "prune": True}}
        self._request(name, {"operation": operation})
        self._await(name, "sync", lambda app: app["status"]["operationState"]["phase"] == "Succeeded")

    def deploy(self, commit, *names):
        """Waits until the applications are synced to a pushed commit."""
        self.refresh(*names)
        for name in names:
            self.await_status(name, "Synced", commit)

    def attempt(self, commit, name):
        """Waits until the application is synced to a pushed commit, or that sync has failed."""

        def has_ended(app):
            state, comparison = app["status"].get("operationState", {}), app["status"]["sync"]
            if state.get("phase") == "Failed" and state.get("syncResult", {}).get("revision") == commit:
                return True
            return (comparison["status"], comparison.get("revision")) == ("Synced", commit)

        self.refresh(name)
        self._await(name, f"attempt {commit}", has_ended)

    def await_status(self, name, status, commit):
        wanted = {"status": status, "revision": commit}.items()
        self._await(name, f"be {status} at {commit}", lambda app: wanted <= app["status"]["sync"].items())

    def _await(self, name, description, accept):
        def observe():
            for process in self.processes:
                process.assert_running()
            app = self.namespace.get(f"applications/{name}", API)
            del app["metadata"]["managedFields"]
            return app

        until(f"{name} to {description}", observe, lambda app: "operation" not in app and accept(app))

    def _request(self, name, patch):
        path = self.namespace.path(f"applications/{name}", API)
        self.cluster.api.call("PATCH", path, patch, {"User-Agent": "argocd-server/v0.0.0"})

    def _configure(self):
        install_crd(self.cluster, "applications", "Application", API, has_status=False)
        install_crd(self.cluster, "appprojects", "AppProject", API, has_status=False)
        project = {"sourceRepos": ["*"], "destinations": [{"server": "*", "namespace": "*"}]}
        objects = [
            make("ConfigMap", "argocd-cm"),
            make("Secret", "argocd-secret", stringData={"server.secretkey": "unused"}),
            make("AppProject", "default", project, apiVersion=API),
        ]
        self.namespace.do([with_metadata(each, labels={"app.kubernetes.io/part-of": "argocd"}) for each in objects])

    def _start(self, component, *flags):
        # As in Argo CD's image, the name of a link selects the component. It is also the user agent.
        link = f"{self.cluster.directory}/argocd-{component}"
        if not os.path.exists(link):
            os.symlink(shutil.which("argocd"), link)
        process = self.cluster.start(link, f"--metrics-port={allocate_port()}", *flags, variables=self._variables)
        self.processes.append(process)
        return process
