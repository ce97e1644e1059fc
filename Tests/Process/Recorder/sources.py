"""Runs record, why, revert, check and plan on another version of upstream, or through a distant proxy."""

import argparse
import contextlib
import os
import pathlib
import re
import shutil
import sys
import time

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2]))
sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "Corpus"))

from cases import ROLL, WEB
from distant_proxy import start_distant_proxy
from Harness.cluster import Cluster
from Harness.wait import until
from namespaces import Namespace
from objects import definition, deployment, make
from recording import Recording

BREAK = "set selector service/web app=www"
# nginx cuts a watch that is silent for a minute.
PROXY_SECONDS = 75


def explain_and_restore(ns, recording, access):
    def live(command, status, rest=""):
        result = ns.cluster.run(f"taffrail {command} {access} {rest}")
        assert result.returncode == status, f"{command}: {result.stdout}{result.stderr}"
        return result.stdout

    ns.do(WEB)
    ns.settle()
    recording.catch_up()
    live("check -n shop", 0)
    live("plan", 0, f"-- kubectl -n shop {ROLL}")
    assert "services/shop/web" in live("plan", 2, f"-- kubectl -n shop {BREAK}")
    ns.do(BREAK)
    change = until(
        "the cause", lambda: re.findall(r"--change \d+", recording.run("why services/shop/web", None).stdout)
    )
    assert "app=www" in live("check -n shop", 2)
    assert "app=www" in recording.run("check -n shop", 2).stdout
    assert "\nRestored." in recording.run(f"revert {change[0]} --yes {access}").stdout
    until("the endpoints", lambda: len(ns.endpoints()) == 2)


def undo_each_verb(ns, recording, access, subject, creation):
    def spec():
        return ns.do(f"get {subject} --ignore-not-found -o jsonpath={{.spec}}{{.metadata.labels}}")

    def undo(step):
        before, start = spec(), recording.catch_up()
        ns.do(step)
        assert spec() != before
        recording.catch_up()
        writes = recording.lines(f"log list {subject} -n shop")
        first = next(
            each["revision"] for each in writes if each["revision"] > start and not each["change"].startswith("status")
        )
        recording.run(f"revert {first} --yes {access}")
        assert spec() == before, f"{step}: {spec()} was {before}"

    undo(creation)
    ns.do(creation)
    ns.settle()
    undo(f"label {subject} a=b")
    undo(f"delete {subject}")


def creations(cluster):
    """Returns objects whose defaults or API versions differ between releases."""
    flow = cluster.api.call("GET", "/apis/flowcontrol.apiserver.k8s.io")["preferredVersion"]["groupVersion"]
    shares = "assuredConcurrencyShares" if flow.endswith("beta2") else "nominalConcurrencyShares"
    level = {"type": "Limited", "limited": {shares: 7, "limitResponse": {"type": "Reject"}}}
    schema = {"priorityLevelConfiguration": {"name": "catch-all"}}
    return {
        "deployments/one": deployment("one"),
        "statefulsets/two": deployment("two", kind="StatefulSet"),
        "cronjobs/three": "create cronjob three --image a:1 --schedule '0 0 29 2 *'",
        "flowschemas/four": make("FlowSchema", "four", schema, apiVersion=flow),
        "prioritylevelconfigurations/five": make("PriorityLevelConfiguration", "five", level, apiVersion=flow),
    }


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("source", help="nginx, or the VERSION of a kube-apiserver.VERSION in PATH")
    source = parser.parse_args().source
    is_distant = source == "nginx"
    name = source if is_distant else f"kube-apiserver.{source}"
    program = shutil.which(name) or sys.exit(f"{name} is not in PATH")
    if not is_distant:
        os.environ["PATH"] = os.path.dirname(os.path.realpath(program)) + os.pathsep + os.environ["PATH"]
    with contextlib.closing(Cluster(is_upstream=True)) as cluster:
        for index in range(150 if is_distant else 1):
            crd = definition(f"k{index}s", f"K{index}", "example.com")
            cluster.api.call("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", crd)
        kubeconfig = start_distant_proxy(cluster) if is_distant else cluster.upstream.kubeconfig
        ns, access = Namespace(cluster, "shop"), f"--kubeconfig {kubeconfig}"
        recording = Recording(cluster, "log", "--kubeconfig", kubeconfig).start()
        end = time.monotonic() + PROXY_SECONDS * is_distant
        assert is_distant or f"Kubernetes v{source}." in recording.process.standard_error()
        explain_and_restore(ns, recording, access)
        for subject, creation in list(creations(cluster).items())[: 1 if is_distant else None]:
            undo_each_verb(ns, recording, access, subject, creation)
        time.sleep(max(0, end - time.monotonic()))
        recording.catch_up()
        output = recording.process.standard_error()
        assert not re.search(" Gap | Interrupted| Now recording", output), output
    print(f"{source}: passed")


main()
