"""Plans each change of the corpus, makes it, observes the result, and prints the two rates.

run.py [--containers | --upstream] [CASE...]

With --containers it uses the cluster of KUBECONFIG, and runs the outages that only real containers
show. Without it, it starts a server with hollow nodes, and only plans those outages. With
--upstream that server is upstream's control plane from PATH.

With hollow nodes, a reader of the cluster and the namespace's administrator plan each change too. Their
verdict must be the cluster administrator's, or say that they cannot tell. They plan only a sample,
unless cases are named or TAFFRAIL_TEST_EVERY_CASE is set.
"""

import json
import os
import pathlib
import shlex
import sys
import threading
import traceback
from concurrent.futures import ThreadPoolExecutor

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2]))

from cases import OUTAGES, SAFE
from Harness.cluster import Cluster
from Harness.wait import until
from namespaces import Namespace

HAS_CONTAINERS = "--containers" in sys.argv
IS_UPSTREAM = "--upstream" in sys.argv


HISTORY = [] if IS_UPSTREAM else ["taffrail:history-reader"]
# The changes that must pass for every user.
ORDINARY = {"rollout", "rollout-of-one", "scale-up", "scale-down"}


def plan(ns, case, kubeconfig=None):
    flags = f"--kubeconfig {kubeconfig}" if kubeconfig else ""
    script = shlex.quote(ns.script(*case.change))
    result = ns.cluster.run(f"taffrail plan {flags} -n {ns.name} -o json -- bash -ec {script}")
    assert result.stdout, result.stderr
    return result.returncode, json.loads(result.stdout)


def describe(report):
    return (
        "".join(
            f"\n  {each['severity']} {each['type']} {each['name']}: {each['message']}" for each in report["findings"]
        )
        + "\n  "
        + report.get("error", "")
    )


def grant(kubectl, kind, account, role):
    for index, each in enumerate(HISTORY + [role]):
        kubectl(f"create {kind} {account}-{index} --clusterrole {each} --serviceaccount default:{account}")


def compare_users(ns, case, users, verdict):
    """Returns the plan of the namespace's administrator."""
    grant(ns.do, "rolebinding", "owner", "admin")
    plans = {}
    for user, kubeconfig in users.items():
        ns.await_success(f"the permissions of {user}", f"--kubeconfig {kubeconfig} get pods")
        _, report = plans[user] = plan(ns, case, kubeconfig)
        # A command fails on an object that the user's fork lacks.
        allowed = [verdict] if case.name in ORDINARY else [verdict, "unknown", "error"]
        assert report["verdict"] in allowed, f"{report['verdict']} for {user}:{describe(report)}"
    return plans["owner"]


def judge(cluster, case, users):
    """Returns whether the plan failed the change. Raises if that is not as the case says."""
    ns = Namespace(cluster, "corpus-" + case.name)
    ns.do(*case.setup)
    ns.settle()
    is_proved = case.proof and case.containers == HAS_CONTAINERS
    if is_proved and hasattr(case.proof, "control"):
        case.proof.control(ns)
    status, report = plan(ns, case)
    if users:
        tenant = compare_users(ns, case, users, report["verdict"])
        status, report = tenant if case.is_tenant else (status, report)
    findings, report = report["findings"], describe(report)
    assert status in (0, 2), report
    if case.finding:
        assert status == 2 and any(
            each["type"] == case.finding
            and each["severity"] in ("harm", "unknown")
            and each["namespace"] in ("", ns.name)
            for each in findings
        ), f"expected {case.finding}:{report}"
    else:
        assert (status == 2) == case.fails, f"unexpected exit status {status}:{report}"
    if is_proved or not case.proof and case.is_made:
        revision = ns.get("pods")["metadata"]["resourceVersion"]
        ns.do(*case.change)
        case.proof(ns, revision) if case.proof else ns.settle()
    ns.do(*case.undo or [])
    cluster.api.request("DELETE", f"/api/v1/namespaces/{ns.name}")
    if case.undo:
        until("the end of the case", lambda: len(cluster.nodes()) == 2 and not ns.list("pods"))
    return status == 2


def main():
    names = [word for word in sys.argv[1:] if not word.startswith("--")]
    cases = [
        case for case in OUTAGES + SAFE if (not names or case.name in names) and (case.containers or not HAS_CONTAINERS)
    ]
    cluster = Cluster(os.environ["KUBECONFIG"] if HAS_CONTAINERS else None, IS_UPSTREAM)
    failed, errors, done, lock = set(), [], [], threading.Lock()

    users = {}
    sample = cases if names or "TAFFRAIL_TEST_EVERY_CASE" in os.environ else cases[::6]
    compared = ORDINARY | {case.name for case in sample} | {case.name for case in cases if case.is_tenant}

    def run(case):
        try:
            if judge(cluster, case, users if case.name in compared else {}):
                failed.add(case.name)
        except Exception:
            errors.append(case.name)
            print(f"{case.name}: {traceback.format_exc(limit=-2)}", flush=True)
        with lock:
            done.append(case.name)
            print(f"{len(done)} done: {case.name}", flush=True)

    try:
        if not HAS_CONTAINERS:
            users.update({user: cluster.account(user) for user in ("viewer", "owner")})
            grant(lambda line: cluster.run("kubectl " + line), "clusterrolebinding", "viewer", "view")
        for case in cases:
            if case.undo:
                run(case)
        with ThreadPoolExecutor(4) as pool:
            pool.map(run, [case for case in cases if not case.undo])
    finally:
        cluster.close()
    assert not errors, errors
    outages = [case.name in failed for case in cases if case.proof]
    safe = [case.name in failed for case in cases if not case.proof]
    print(f"| Outages that fail the plan | {sum(outages)} of {len(outages)} |")
    print(f"| Safe changes that fail the plan | {sum(safe)} of {len(safe)} |")
    assert names or 10 * sum(outages) >= 9 * len(outages) and 10 * sum(safe) <= len(safe)


main()
