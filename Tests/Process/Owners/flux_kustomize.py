"""Simulations of Flux's source-controller and kustomize-controller.

The order of the writes follows `reconcile` in kustomize-controller's kustomization_controller.go.
"""

import hashlib
import json

from controller import Controller, condition, now, path_of, reconciling
from Harness.client import APIError
from manifests import with_metadata

# An invalid object in the last stage fails a reconciliation that has applied the others.
STAGES = {"ConfigMap": 0, "Service": 0, "PodTemplate": 2}


def digest(value):
    return "sha256:" + hashlib.sha256(json.dumps(value, sort_keys=True).encode()).hexdigest()


def inventory_entry(body):
    group, _, version = body["apiVersion"].rpartition("/")
    return {
        "id": "_".join([body["metadata"]["namespace"], body["metadata"]["name"], group, body["kind"]]),
        "v": version,
    }


class SourceController(Controller):
    manager = status_manager = "source-controller"

    def reconcile(self, source, commit):
        """Reports the artifact of a commit, and returns its revision."""
        source = self.get(source)
        revision = f"{source['spec']['ref']['branch']}@sha1:{commit}"
        self.report(
            source,
            condition("Ready", "True", "Succeeded", f"stored artifact for revision '{revision}'"),
            artifact={"revision": revision, "digest": digest(commit), "lastUpdateTime": now()},
            observedGeneration=source["metadata"]["generation"],
        )
        return revision


class KustomizeController(Controller):
    """The controller of one Kustomization, without health checks."""

    manager, status_manager = "kustomize-controller", "gotk-kustomize-controller"
    _inventory = frozenset()

    def reconcile(self, owner, revision, objects):
        owner = self.get(owner)
        if owner["spec"].get("suspend"):
            return

        def progress(step, **fields):
            ready = condition("Ready", "Unknown", "Progressing", "Reconciliation in progress")
            self.report(owner, reconciling(f"{step} for revision {revision} with a timeout of 9m30s"), ready, **fields)

        progress("Fetching manifests")
        progress("Building manifests", lastAttemptedRevision=revision)
        progress("Detecting drift")
        labels = {f"kustomize.toolkit.fluxcd.io/{key}": owner["metadata"][key] for key in ("name", "namespace")}
        objects = [with_metadata(each, namespace=owner["spec"]["targetNamespace"], labels=labels) for each in objects]
        try:
            self._apply_and_prune(objects)
        except APIError as error:
            retry = condition("Reconciling", "True", "ProgressingWithRetry", "Detecting drift")
            self.report(owner, retry, condition("Ready", "False", "ReconciliationFailed", str(error)))
            return
        self.report(
            owner,
            condition("Ready", "True", "ReconciliationSucceeded", f"Applied revision: {revision}"),
            history=self._history(owner, digest(objects), revision),
            inventory={"entries": [inventory_entry(each) for each in objects]},
            lastAppliedRevision=revision,
            observedGeneration=owner["metadata"]["generation"],
        )

    def _apply_and_prune(self, objects):
        for each in sorted(objects, key=lambda each: STAGES.get(each["kind"], 1)):
            self.apply(each)
        previous, self._inventory = self._inventory, {path_of(each) for each in objects}
        for path in previous - self._inventory:
            self.api.call("DELETE", f"{path}?propagationPolicy=Background")

    def _history(self, owner, checksum, revision):
        history = {each["digest"]: each for each in owner.get("status", {}).get("history", [])}
        latest = history.pop(checksum, {"digest": checksum, "firstReconciled": now(), "totalReconciliations": 0})
        latest |= {
            "lastReconciled": now(),
            "lastReconciledStatus": "ReconciliationSucceeded",
            "totalReconciliations": latest["totalReconciliations"] + 1,
            "metadata": {"revision": revision},
        }
        return [latest, *history.values()]
