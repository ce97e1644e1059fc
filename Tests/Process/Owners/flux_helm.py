"""A simulation of Flux's helm-controller.

The order of the writes follows its helmrelease_controller.go and atomic_release.go, and Helm's upgrade.go.
"""

import base64
import gzip
import json
import time

from controller import Controller, condition, now, path_of, reconciling
from flux_kustomize import digest
from manifests import web, with_metadata
from objects import make


class HelmController(Controller):
    """Its only chart is `web`, whose arguments are the values."""

    manager = status_manager = "helm-controller"

    def reconcile(self, owner):
        owner = self.get(owner)
        status, generation = owner.get("status", {}), owner["metadata"]["generation"]
        if owner["spec"].get("suspend"):
            return
        conditions, previous = status.get("conditions", []), status.get("history", [])[:1]
        self.report(owner, reconciling("Fulfilling prerequisites"), *conditions)
        release = self._snapshot(owner, previous)
        if not previous or any(previous[0][key] != release[key] for key in ("configDigest", "chartVersion")):
            conditions = self._release(owner, release, previous)
        self.report(owner, *conditions, observedGeneration=generation)

    def _snapshot(self, owner, previous):
        chart = owner["spec"]["chart"]["spec"]
        return {
            "name": owner["metadata"]["name"],
            "namespace": owner["metadata"]["namespace"],
            "version": previous[0]["version"] + 1 if previous else 1,
            "action": "upgrade" if previous else "install",
            "status": "deployed",
            "chartName": chart["chart"],
            "chartVersion": chart["version"],
            "configDigest": digest(owner["spec"]["values"]),
            "lastDeployed": now(),
        }

    def _release(self, owner, release, previous):
        """Installs or upgrades, and returns the final conditions."""
        action = release["action"]
        running = f"Running '{action}' action with timeout of 5m0s"
        self.report(
            owner,
            reconciling(running),
            condition("Ready", "Unknown", "Progressing", running),
            storageNamespace=release["namespace"],
            lastAttemptedGeneration=owner["metadata"]["generation"],
            lastAttemptedRevision=release["chartVersion"],
            lastAttemptedConfigDigest=release["configDigest"],
        )
        self._store(release | {"status": f"pending-{action}"})
        self._apply_chart(release, owner["spec"]["values"])
        history = [release, *(each | {"status": "superseded"} for each in previous)]
        for each in reversed(history):
            self._store(each)
        message = (
            "Helm {action} succeeded for release {namespace}/{name}.v{version} with chart {chartName}@{chartVersion}"
        ).format(**release)
        conditions = [condition(kind, "True", f"{action.title()}Succeeded", message) for kind in ("Ready", "Released")]
        self.report(owner, reconciling(running), *conditions, history=history, lastAttemptedReleaseAction=action)
        return conditions

    def _apply_chart(self, release, values):
        labels = {f"helm.toolkit.fluxcd.io/{key}": release[key] for key in ("name", "namespace")} | {
            "app.kubernetes.io/managed-by": "Helm",
            "helm.sh/chart": f"{release['chartName']}-{release['chartVersion']}",
        }
        annotations = {f"meta.helm.sh/release-{key}": release[key] for key in ("name", "namespace")}
        for each in web(**values):
            self.apply(with_metadata(each, namespace=release["namespace"], labels=labels, annotations=annotations))

    def _store(self, release):
        """Writes Helm's release record. Its payload is a stand-in."""
        is_new = release["status"].startswith("pending-")
        labels = {key: str(release[key]) for key in ("name", "status", "version")}
        labels |= {"owner": "helm", "createdAt" if is_new else "modifiedAt": str(int(time.time()))}
        payload = base64.b64encode(base64.b64encode(gzip.compress(json.dumps(release).encode()))).decode()
        name = f"sh.helm.release.v1.{release['name']}.v{release['version']}"
        secret = make("Secret", name, type="helm.sh/release.v1", data={"release": payload})
        secret = with_metadata(secret, namespace=release["namespace"], labels=labels)
        if is_new:
            self.api.call("POST", path_of(secret).removesuffix(f"/{name}"), secret)
        else:
            self.api.call("PUT", path_of(secret), secret)
