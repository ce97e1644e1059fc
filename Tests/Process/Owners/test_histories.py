"""Runs the undo that `why` prints after seeded histories of real Helm and Git, beside a second cluster.

test_histories.py [-k helm | flux | argo]

Each printed command must heal, lose no claim, and leave the other cluster and the good commits alone. It takes a
sample, unless TAFFRAIL_TEST_EVERY_CASE is set. TAFFRAIL_TEST_SEEDS names other seeds, between commas.
"""

import json
import os
import pathlib
import select
import shutil
import socket
import sys
import unittest

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2]))
sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "Corpus"))
sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "Recorder"))

from argo_cd import ArgoCD
from flux_scenarios import Flux
from Harness.cluster import Cluster
from Harness.wait import until
from histories import FAULTS, adds_data, draw, initial_settings, render
from namespaces import Namespace
from own_network import enter_own_network
from repository import Repository
from scenario import Scenario


def seeds(first, sample, every):
    if "TAFFRAIL_TEST_SEEDS" in os.environ:
        return [int(seed) for seed in os.environ["TAFFRAIL_TEST_SEEDS"].split(",")]
    return range(first, first + (every if "TAFFRAIL_TEST_EVERY_CASE" in os.environ else sample))


def write_files(directory, files):
    shutil.rmtree(directory, ignore_errors=True)
    directory.mkdir(parents=True)
    for name, content in files.items():
        (directory / name).write_text(json.dumps(content, indent=2) + "\n")


class Histories(Scenario, unittest.TestCase):
    is_upstream = False

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.staging = Cluster()
        cls.addClassCleanup(cls.staging.close)
        merged = {"apiVersion": "v1", "kind": "Config", "current-context": "staging"}
        for name, cluster in ("prod", cls.cluster), ("staging", cls.staging):
            own = json.loads(cluster.output("kubectl", "config", "view", "--minify", "--flatten", "-o", "json"))
            own["contexts"][0]["context"] = {"cluster": name, "user": name}
            for key in "clusters", "users", "contexts":
                merged.setdefault(key, []).append(own[key][0] | {"name": name})
        # The shell of a user whose current context is the other cluster.
        cls.user = {"KUBECONFIG": cls.cluster.write(merged)}

    def as_user(self, command):
        result = self.cluster.execute("sh", "-ec", command, variables=self.user)
        self.assertEqual(result.returncode, 0, f"{command}\n{result.stdout}{result.stderr}")
        return result.stdout

    def advice(self, ns, fault, flags=""):
        """Returns the answer of `why` once the controllers have made the fault visible."""
        command = f"taffrail why {FAULTS[fault][3]}/{ns.name}/web --context prod -o json {flags}"
        return until(
            "a proven cause",
            lambda: json.loads(self.as_user(command).splitlines()[0])["answer"],
            lambda answer: answer["verdict"] == "proven",
        )

    def claims(self, ns, settings):
        """Returns the UIDs of the claims once all exist."""
        count = sum(name.startswith(("claim", "database")) for name in settings)
        found = until("the claims", lambda: ns.list("persistentvolumeclaims"), lambda all: len(all) == count)
        return {claim["metadata"]["uid"] for claim in found if "deletionTimestamp" not in claim["metadata"]}

    def built(self, directory):
        """Returns the objects of a directory with a kustomization; None for one of plain manifests."""
        if not (directory / "kustomization.yaml").exists():
            return None
        output = self.cluster.output("kubectl", "create", "-k", str(directory), "--dry-run=client", "-o", "json")
        return json.loads("[" + output.replace("\n}\n{", "\n},{") + "]")

    def run_histories(self, title, seeds, history):
        """`history` returns whether a command was offered, and whether a safe one exists."""
        results = []
        for seed in seeds:
            with self.subTest(seed=seed):
                offered, possible = history(seed)
                results.append(offered)
                self.assertEqual(offered, possible)
        print(f"\n{title}: a command was offered for {sum(results)} of {len(results)} histories", flush=True)

    def test_helm(self):
        self.run_histories("Helm", seeds(0, 4, 30), self.helm_history)

    def test_flux(self):
        def owner(ns, branch):
            flux = Flux(self, ns.name, branch)

            def sync():
                flux.sync(self.built(flux.git.clone / "app"))

            return flux.git, sync

        self.run_histories("Flux, simulated", seeds(100, 4, 30), lambda seed: self.git_history(seed, owner))

    def test_argo(self):
        argo = ArgoCD(self.cluster, self.account("argocd-application-controller", "argocd"))
        self.addCleanup(argo.stop)

        def owner(ns, branch):
            git, created = Repository(self.cluster, ns.name, branch), []

            def sync():
                commit = git.push()
                if not created:
                    created.append(argo.create(ns.name, git, "app"))
                argo.attempt(commit, ns.name)

            return git, sync

        self.run_histories("Argo CD", seeds(200, 2, 10), lambda seed: self.git_history(seed, owner))

    def test_flux_revert_is_judged_by_its_build(self):
        ns, flux = Namespace(self.cluster, "built"), Flux(self, "built")
        app, settings = flux.git.clone / "app", initial_settings()

        def commit(files, *parts):
            write_files(app, files | {"kustomization.yaml": {"resources": sorted(parts or files)}})
            flux.git.git("add", "--all")
            flux.git.git("commit", "--message", "Edit")
            flux.sync(self.built(app))

        commit(render(settings))
        ns.settle()
        # The bad commit brings a file that only the next one uses.
        files = render(settings | {"selector": "www", "note": True})
        commit(files, *render(settings))
        commit(files)
        answer = self.advice(ns, "selector", f"--repo {app}")
        self.assertNotIn("undo", answer)
        self.assertIn("would make the Kustomize build fail", answer["undoNotes"][0])

    def advice_on_commit(self, name, extra, parts=()):
        """Returns the advice on a commit that breaks a selector in a base, and adds the `extra` files there.

        The clone's kustomization also names `parts`, which the simulated Flux leaves out.
        """
        ns, flux = Namespace(self.cluster, name), Flux(self, name)
        for selector, more in ("web", {}), ("www", extra):
            files = render(initial_settings() | {"selector": selector})
            write_files(flux.git.clone / "base", files | more | {"kustomization.yaml": {"resources": sorted(files)}})
            write_files(flux.git.clone / "app", {"kustomization.yaml": {"resources": ["../base", *parts]}})
            flux.git.git("add", "--all")
            flux.git.git("commit", "--message", "Edit")
            flux.sync(list(files.values()))
            if selector == "web":
                ns.settle()
        answer = self.advice(ns, "selector", f"--repo {flux.git.clone}")
        return "undo" in answer, "\n".join(answer["undoNotes"])

    def test_flux_revert_keeps_what_another_overlay_may_use(self):
        claim = render(initial_settings() | {"claim1": True})["persistentvolumeclaim-claim1.json"]
        large = claim | {"padding": "x" * (2 << 20)}
        for name, extra, expected in (
            ("shared", {"claim.json": claim}, "may remove objects of another application, through base/claim.json"),
            ("large", {"claim.json": large}, "may delete data through base/claim.json, which was not read"),
        ):
            with self.subTest(name):
                offered, notes = self.advice_on_commit(name, extra)
                self.assertFalse(offered, notes)
                self.assertIn(expected, notes)

    def test_flux_remote_base_is_not_fetched(self):
        # Go uses no proxy for the loopback range. This process has its own network namespace.
        self.cluster.output("ip", "address", "add", "192.0.2.1/32", "dev", "lo")
        with socket.create_server(("192.0.2.1", 0)) as listener:
            url = f"http://192.0.2.1:{listener.getsockname()[1]}/base.yaml"
            offered, notes = self.advice_on_commit("remote", {}, [url])
            self.assertEqual(select.select([listener], [], [], 0)[0], [])
        self.assertTrue(offered, notes)
        self.assertIn("Only files were compared for 1 of 1 commits", notes)
        self.assertIn("this application loses no data", notes)

    def test_helm_rollback_keeps_a_claim_that_is_a_hook(self):
        ns = Namespace(self.cluster, "hooked")
        chart = pathlib.Path(self.cluster.directory, ns.name)
        write_files(chart, {"Chart.yaml": {"apiVersion": "v2", "name": "shop", "version": "1.0.0"}})
        for selector in "web", "www":
            files = render(initial_settings() | {"selector": selector, "claim1": True})
            hook = {"annotations": {"helm.sh/hook": "pre-install,pre-rollback"}}
            files["persistentvolumeclaim-claim1.json"]["metadata"] |= hook
            write_files(chart / "templates", files)
            self.as_user(f"helm upgrade --install shop {chart} -n {ns.name} --kube-context prod")
            if selector == "web":
                ns.settle()
        claims = self.claims(ns, ["claim1"])
        self.as_user(self.advice(ns, "selector")["undo"])
        self.assert_healthy(ns)
        self.assertEqual(self.claims(ns, ["claim1"]), claims)

    def helm_history(self, seed):
        (fault, steps), settings = draw(seed), initial_settings()
        ns, other = (Namespace(cluster, f"helm-{seed}") for cluster in (self.cluster, self.staging))
        chart = pathlib.Path(self.cluster.directory, ns.name)

        def upgrade(context, settings):
            write_files(chart, {"Chart.yaml": {"apiVersion": "v2", "name": "shop", "version": "1.0.0"}})
            write_files(chart / "templates", render(settings))
            command = f"helm upgrade --install shop {chart} -n {ns.name} --kube-context {context}"
            self.as_user(f"! {command}" if "invalid" in settings else command)

        for version in range(1, 5):
            upgrade("staging", settings | {"version": version})
        upgrade("prod", settings)
        ns.settle()
        # A rollback returns to the last upgrade before the fault that succeeded.
        is_broken, undone = False, []
        for step in steps:
            settings |= step.changes
            upgrade("prod", settings)
            is_broken |= not step.is_good
            undone = [*undone, step] if is_broken or settings.get("invalid") else []
            settings.pop("invalid", None)
            if not is_broken:
                ns.settle()
        claims, before = self.claims(ns, settings), other.list("secrets")
        answer = self.advice(ns, fault)
        if "undo" in answer:
            self.as_user(answer["undo"])
            self.assert_healthy(ns)
            self.assertEqual(self.claims(ns, settings), claims)
            self.assertEqual(other.list("secrets"), before)
        return "undo" in answer, not any(map(adds_data, undone))

    def git_history(self, seed, owner):
        (fault, steps), settings = draw(seed), initial_settings()
        ns = Namespace(self.cluster, f"git-{seed}")
        git, sync = owner(ns, "release" if seed % 3 == 0 else "main")

        def write(settings):
            """The other cluster's directory gets the same mistake as a decoy."""
            files = render(settings)
            if seed % 2:
                write_files(git.clone / "app", files)
            else:
                write_files(git.clone / "base", files | {"kustomization.yaml": {"resources": sorted(files)}})
                write_files(git.clone / "app", {"kustomization.yaml": {"resources": ["../base"]}})
            decoy = {fault: FAULTS[fault][1]} if "decoy" in settings else {}
            write_files(git.clone / "staging", render(initial_settings() | decoy))
            git.git("add", "--all")

        write(settings)
        git.git("commit", "--message", "Add the application")
        sync()
        ns.settle()
        is_broken = False
        for step in steps:
            settings |= step.changes
            write(settings)
            git.git("commit", "--allow-empty", "--message", f"Set {', '.join(step.changes)}")
            is_broken |= not step.is_good
            if step.is_synced:
                sync()
                if not is_broken:
                    ns.settle()
        # The user's clone is on another branch, and behind on the owner's.
        clone = f"{git.clone}-user"
        self.as_user(f"git clone --quiet --branch {git.branch} {git.url} {clone}")
        self.as_user(f"cd {clone}; git reset --quiet --hard HEAD~; git switch --quiet --create feature")
        claims, state = self.claims(ns, settings), f"cd {clone}; find . -type f -exec cksum {{}} + | sort"
        untouched = self.as_user(state)
        self.assertNotIn("undo", self.advice(ns, fault))
        answer = self.advice(ns, fault, f"--repo {clone}")
        self.assertEqual(self.as_user(state), untouched)
        if "undo" in answer:
            git.follow(answer)
            sync()
            self.assert_healthy(ns)
            self.assertEqual(self.claims(ns, settings), claims)
            write(settings | {fault: FAULTS[fault][0]})
            self.assertEqual(git.git("status", "--porcelain"), "")
        else:
            print(seed, *answer["undoNotes"], sep="\n  ")
        return "undo" in answer, not any(adds_data(step) for step in steps if not step.is_good)


if __name__ == "__main__":
    enter_own_network()
    unittest.main(verbosity=2)
