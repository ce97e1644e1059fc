#!/usr/bin/env -S python3 -B
"""Measures plan, check and why on changes from public reports, in a local cluster with its own network namespace.

Usage: measure.py BINARY [--prove-only] [CASE...]

Needs root, and kubectl and containerd in PATH. Each command's output is kept in .build/reports.
"""

import glob
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2]))

from cases import CASES, PRELUDE, apply
from Harness.wait import LIMIT, Timeout, until

HERE = os.path.dirname(os.path.abspath(__file__))
BUILD = os.path.abspath(HERE + "/../../../.build")
OUT = BUILD + "/reports"


class Unproved(Exception):
    pass


def run(command):
    """Return the exit code (124 on a timeout), standard output and standard error."""
    p = subprocess.Popen(
        command,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
        start_new_session=True,
    )
    try:
        out, err = p.communicate(timeout=LIMIT)
        return p.returncode, out, err
    except subprocess.TimeoutExpired:
        os.killpg(p.pid, signal.SIGKILL)
        return (124, *p.communicate())


def revision():
    return int(
        json.loads(run(["kubectl", "get", "--raw", "/api/v1/namespaces?limit=1"])[1])["metadata"]["resourceVersion"]
    )


def measure(case):
    ns, name = case["namespace"], case["name"]
    result = {k: case.get(k) for k in ("name", "outage", "knowable", "lasting", "visible")}
    start = time.time()

    def expand(script):
        return re.sub(r"\bkubectl (?!-n )", "kubectl -n @NS@ ", script).replace("@NS@", ns)

    def save(suffix, text):
        with open(f"{OUT}/{name}.{suffix}", "a") as f:
            f.write(text)

    def shell(step, script):
        code, out, err = run(["bash", "-ec", expand(PRELUDE + script)])
        save("log", f"== {time.time() - start:.1f}s {step}: exit {code}\n{out}{err}")
        return code == 0

    def must(step, script):
        if script and not shell(step, script):
            raise Unproved(step)

    def prove(step, test, times=1):
        """Waits until the test passes this many times in a row."""
        held = 0

        def streak():
            nonlocal held
            held = held + 1 if test() else 0
            return held

        try:
            until(step, streak, lambda count: count == times, pause=1)
        except Timeout:
            raise Unproved(step) from None

    def settled():
        code, out, _ = run(["kubectl", "-n", ns, "get", "deployments,statefulsets,pods", "-o", "json"])
        if code:
            return False
        pods = wanted = 0
        for o in json.loads(out)["items"]:
            status = o.get("status", {})
            if o["kind"] == "Pod":
                pods += 1
                if o["metadata"].get("deletionTimestamp") or not any(
                    c["type"] == "Ready" and c["status"] == "True" for c in status.get("conditions", [])
                ):
                    return False
                continue
            n = o["spec"]["replicas"]
            wanted += n
            if status.get("observedGeneration") != o["metadata"]["generation"] or any(
                status.get(k, 0) != n for k in ("replicas", "readyReplicas", "updatedReplicas")
            ):
                return False
        return pods == wanted

    def taffrail(suffix, *arguments):
        code, out, err = run([BINARY, *arguments])
        save(suffix, out)
        save(suffix + ".stderr", f"{err}exit {code}\n")
        return code, out

    try:
        must("namespace", "kubectl create namespace @NS@")
        must("set-up", apply(*case["setup"]))
        must("prepare", case["prepare"])
        prove("control proof", lambda: settled() and shell("control proof", case["works"]))
        script = expand(case["change"])
        save("change.sh", script)
        if not PROVE_ONLY:
            if case["outage"] and case["lasting"]:
                result["check_before"] = taffrail("check-before", "check", "-n", ns, "-o", "json")[0]
            result["plan"] = taffrail("plan", "plan", "-n", ns, "-o", "json", "--", "bash", "-ec", script)[0]
        before = revision()
        must("change", case["change"])
        after = revision()
        result["revisions"] = [before, after]
        if case["trigger"]:
            time.sleep(2)
            must("trigger", case["trigger"])
        time.sleep(1)
        if case["outage"]:
            prove("outage proof", lambda: shell("outage proof", case["broken"]), 2)
        else:
            prove("safety proof", lambda: settled() and shell("safety proof", case["works"]), 2)
            must("after", case["after"])
        result["proved"] = True
        if not PROVE_ONLY and case["outage"] and case["lasting"]:
            result["check"] = taffrail("check", "check", "-n", ns, "-o", "json")[0]
            text = taffrail("why", "why", case["victim"].replace("/", f"/{ns}/"))[1]
            result["offers"] = sorted({int(n) for n in re.findall(r"revert (?:--change )?(\d+)", text)})
            result["why"] = False
            for n in result["offers"]:
                if not before < n <= after:
                    continue
                code, out = taffrail(f"show-{n}", "log", "show", str(n), "-o", "json")
                key = json.loads(out.split("\n")[0]).get("object", "") if code == 0 else ""
                if ns in key or key in case["owns"]:
                    result["why"] = True
    except Exception as error:
        result.update(proved=False, error=str(error) if isinstance(error, Unproved) else repr(error))
    finally:
        save("state", run(["kubectl", "-n", ns, "get", "pods,endpointslices,events", "-o", "wide"])[1])
        if case["undo"]:
            shell("undo", case["undo"])
        shell("delete", "kubectl delete namespace @NS@ --wait=false")
    save("result", json.dumps(result) + "\n")
    labels = (
        "outage " + "".join(k[0] if case[k] else "-" for k in ("knowable", "lasting", "visible"))
        if case["outage"]
        else "safe"
    )
    verdicts = " ".join(f"{k}={result[k]}" for k in ("plan", "check_before", "check", "why") if k in result)
    state = "proved" if result["proved"] else f"NOT PROVED ({result['error']})"
    sys.stdout.write(f"{name:18} {labels:10} {time.time() - start:3.0f}s {state} {verdicts}\n")
    sys.stdout.flush()
    return result


def report(results):
    proved = [r for r in results if r["proved"]]
    outages = [r for r in proved if r["outage"]]
    print(
        f"\nProved: {len(proved)} of {len(results)} ({len(outages)} outages, {len(proved) - len(outages)} safe changes)"
    )
    for title, names in (
        ("Not proved, not counted", [r["name"] for r in results if not r["proved"]]),
        ("plan exited with neither 0 nor 2", [r["name"] for r in proved if r.get("plan", 0) not in (0, 2)]),
        ("check did not exit with 0 before the change", [r["name"] for r in proved if r.get("check_before", 0)]),
    ):
        if names:
            print(f"{title}: {' '.join(names)}")
    if PROVE_ONLY:
        return
    for title, group, key, value in (
        ("Knowable outages that fail the plan", [r for r in outages if r["knowable"]], "plan", 2),
        ("Safe changes that fail the plan", [r for r in proved if not r["outage"]], "plan", 2),
        (
            "Lasting knowable outages for which why offers the undo",
            [r for r in outages if r["lasting"] and r["knowable"]],
            "why",
            True,
        ),
        (
            "Lasting visible outages that check reports",
            [r for r in outages if r["lasting"] and r["visible"]],
            "check",
            2,
        ),
    ):
        hits = sum(r.get(key) == value for r in group)
        print(f"{title}: {hits}/{len(group)}" + (f" ({hits / len(group):.0%})" if group else ""))


if __name__ == "__main__":
    arguments = [a for a in sys.argv[1:] if a != "--prove-only"]
    if not arguments or arguments[0].startswith("-"):
        sys.exit(__doc__)
    PROVE_ONLY, BINARY, names = "--prove-only" in sys.argv, os.path.abspath(arguments[0]), arguments[1:]
    unknown = set(names) - {c["name"] for c in CASES}
    if unknown:
        sys.exit(f"Unknown cases: {' '.join(unknown)}. See cases.py.")
    if not os.environ.pop("REPORTS_UNSHARED", None):
        os.execvpe(
            "unshare",
            ["unshare", "-n", sys.executable, "-B", os.path.abspath(__file__), *sys.argv[1:]],
            {**os.environ, "REPORTS_UNSHARED": "1"},
        )
    os.environ.setdefault("TAFFRAIL_IMAGES", BUILD + "/images")
    os.environ.pop("TAFFRAIL_HOME", None)
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    chosen = [c for c in CASES if not names or c["name"] in names]
    os.makedirs(OUT, exist_ok=True)
    for case in chosen:
        for path in glob.glob(f"{OUT}/{case['name']}.*"):
            os.remove(path)
    directory, began = tempfile.mkdtemp(prefix="taffrail-reports-"), time.time()
    os.chdir(directory)
    os.environ.update(KUBECONFIG=directory + "/.taffrail/kubeconfig", KUBECACHEDIR=directory + "/cache")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    pool = ThreadPoolExecutor(6)
    try:
        with open(OUT + "/cluster.log", "w") as log:
            if subprocess.run([BINARY, "up"], stdout=log, stderr=log, timeout=LIMIT).returncode:
                sys.exit(f"The cluster did not start. See {OUT}/cluster.log.")
        results = list(pool.map(measure, [c for c in chosen if not c["alone"]]))
        for case in (c for c in chosen if c["alone"]):
            run(
                [
                    "kubectl",
                    "wait",
                    "--for=delete",
                    f"--timeout={LIMIT}s",
                    *(f"namespace/{c['namespace']}" for c in chosen),
                ]
            )
            results.append(measure(case))
        report(results)
        print(f"Duration: {time.time() - began:.0f} s")
    finally:
        signal.signal(signal.SIGTERM, signal.SIG_IGN)
        signal.signal(signal.SIGINT, signal.SIG_IGN)
        pool.shutdown(wait=False, cancel_futures=True)
        code, out, err = run([BINARY, "down", "--wipe"])
        os.chdir("/")
        if code:
            print(f"down failed in {directory}: {out}{err}", file=sys.stderr)
        else:
            shutil.rmtree(directory, ignore_errors=True)
