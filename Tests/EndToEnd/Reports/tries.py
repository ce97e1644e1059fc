#!/usr/bin/env -S python3 -B
"""Makes the changes of the three sets through `taffrail try`, on three servers with real containers.

The leader is killed every half minute, and the same user keeps editing each victim. A case's own proof of health is
its verification. Needs root, and kubectl and containerd in PATH. The output of each case is kept in
.build/reports/tries. It exits with 1 if a safe change is undone, another writer's edit is lost, or an exit status
is untrue. With the verification, each immediate outage must also be prevented or healed, unless no undo can heal it.
"""

import argparse
import collections
import os
import pathlib
import re
import signal
import statistics
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2]))

from cases import CASES
from Harness.wait import LIMIT, until
from incidents import INCIDENTS
from symptoms import SYMPTOMS
from testbed import Testbed, enter_network_namespace, run
from trial import Trial, Unproved

ROOT = pathlib.Path(__file__).resolve().parents[3]
SETS = {"cases": CASES, "incidents": INCIDENTS, "symptoms": SYMPTOMS}
CONCURRENCY = 10
KILL_SECONDS = 30
# Their programs corrupt another program's data at once, which no undo of objects takes back. `try` must exit with 1.
IRREVERSIBLE = {
    "incidents-dropped-column",
    "symptoms-cache-collision",
    "symptoms-poison-pill",
    "symptoms-staging-tests",
}


class Repeater(threading.Thread):
    """Calls a function at an interval for the time of a `with` block, and keeps the starts and results."""

    def __init__(self, seconds, action):
        super().__init__(daemon=True)
        self.seconds, self.action, self.stopped, self.results = seconds, action, threading.Event(), []

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *error):
        self.stopped.set()
        self.join()

    def run(self):
        while not self.stopped.wait(self.seconds):
            self.results.append((time.time(), self.action()))


class Attempt(Trial):
    """The ending is `prevented`, `healed`, `unhealed` or `missed`; for a safe change `kept`, `stopped` or `undone`."""

    def __init__(self, testbed, case, options):
        super().__init__(testbed, case, prove_only=True)
        self.options = options
        self.result["immediate"] = not case["trigger"]

    def change(self):
        case, result = self.case, self.result
        proof = self.expand(case["prelude"] + case["works"])
        self.save("verify", f"#!/bin/bash -e\n{proof}\n")
        verification = f"{self.testbed.out}/{case['name']}.verify"
        os.chmod(verification, 0o755)
        flags = ["-n", self.namespace, *self.options.flags]
        flags += ["--verify", verification] if self.options.verify else []
        command = [self.testbed.binary, "try", *flags, "--", "bash", "-ec", self.expand(case["change"])]
        with Repeater(1, lambda: run([verification])[0] == 0) as requests, Repeater(5, self.edit_beside) as edits:
            process = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=3600)
        self.save("try", f"{process.stdout}\n{process.stderr}exit {process.returncode}\n")
        result["status"], is_written = process.returncode, "Nothing was written" not in process.stdout
        result["edit_lost"] = self.has_lost([value for _, value in edits.results if value])
        if process.returncode == 1 and not is_written:
            # No verdict: a kill can break the command's first write, or the first verification's `kubectl exec`.
            if not re.search(r"\(ServiceUnavailable\)|websocket: close 1006", process.stdout + process.stderr):
                raise Unproved("it exited with 1 before the change")
            result["ending"] = "interrupted"
        elif not case["outage"]:
            result["ending"] = "kept" if process.returncode == 0 else "undone" if is_written else "stopped"
        elif process.returncode == 0:
            result["ending"] = "missed"
            return
        else:
            result["ending"] = "healed" if is_written else "prevented"
        if process.returncode == 1 and case["outage"] and not self.is_healthy():
            result["ending"] = "unhealed"
            return
        try:
            until("health", self.is_healthy, pause=1)
        except AssertionError:
            raise Unproved(f"it exited with {process.returncode}, and the victim is not healthy") from None
        result["seconds"] = outage_seconds(requests.results)

    def is_healthy(self):
        """A proof of an outage can rest on an Event or a log, which outlast it."""
        return self.shell("health", self.case["works"])

    def edit_beside(self):
        """Annotates the victim and a ConfigMap as the user of `try`, and returns the value if both took it."""
        value = str(time.time_ns())
        command = ["kubectl", "-n", self.namespace, "annotate", "--overwrite", *self.edited(), f"shift={value}"]
        return value if run(command)[0] == 0 else None

    def edited(self):
        return ["configmaps/kube-root-ca.crt", self.case["victim"]]

    def has_lost(self, values):
        """Returns whether an object has an older annotation than the last that was acknowledged."""
        path = "jsonpath={.items[*].metadata.annotations.shift}"
        found = run(["kubectl", "-n", self.namespace, "get", *self.edited(), "-o", path])[1].split()
        return bool(values) and any(value < values[-1] for value in found)

    def summarize(self):
        result = self.result
        words = [result.get("ending", "") if result["proved"] else f"NOT PROVED ({result['error']})"]
        words += [f"{key}={result[key]}" for key in ("status", "seconds", "edit_lost") if result.get(key)]
        sys.stdout.write(f"{result['name']:22} {kind(result):9} {time.time() - self.start:3.0f}s {' '.join(words)}\n")
        sys.stdout.flush()


def kill_leader(testbed):
    """Returns whether there was a leader. The supervisor starts it again.

    It waits for the commands that set up or remove a case, because kubectl does not repeat an interrupted write.
    """
    with testbed.edits.exclusive():
        leader = re.search(r"(?m)^(\d+) .*\bleader\b", run([testbed.binary, "status"])[1])
        command = f"{testbed.binary} server --config {testbed.directory}/cluster.conf --id {leader and leader[1]}"
        return run(["pkill", "-KILL", "-xf", command])[0] == 0


def outage_seconds(requests):
    """Returns the time from the first failed request to the first of those that all succeed; None without one."""
    failed = [index for index, (_, passed) in enumerate(requests) if not passed]
    if not failed or failed[-1] + 1 == len(requests):
        return None
    return round(requests[failed[-1] + 1][0] - requests[failed[0]][0])


def kind(result):
    return "safe" if not result["outage"] else "immediate" if result["immediate"] else "delayed"


def report(results, verifies):
    """Prints the rates, and returns the reasons to fail."""
    counts = collections.defaultdict(collections.Counter)
    for result in results:
        counts[kind(result)][result["ending"] if result["proved"] else "not proved"] += 1
    for name, endings in sorted(counts.items()):
        print(f"{name}: {endings.total()}; " + ", ".join(f"{count} {end}" for end, count in endings.most_common()))
    if times := [each["seconds"] for each in results if each.get("ending") == "healed" and each.get("seconds")]:
        median = statistics.median(times)
        print(f"From the first failed request to the recovery: median {median:.0f} s of {len(times)} outages")
    failures = [f"{each['name']}: {each['error']}" for each in results if not each["proved"]]
    failures += [f"{each['name']}: a safe change was undone" for each in results if each.get("ending") == "undone"]
    failures += [f"{each['name']}: an edit was lost" for each in results if each.get("edit_lost")]
    for each in results:
        expected = ["unhealed"] if each["name"] in IRREVERSIBLE else ["prevented", "healed"]
        has_verdict = each["proved"] and each["ending"] != "interrupted"
        if verifies and has_verdict and kind(each) == "immediate" and each["ending"] not in expected:
            failures.append(f"{each['name']}: {each['ending']}")
    return failures


def parse_arguments():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary", metavar="BINARY", type=os.path.abspath, help="The taffrail executable.")
    parser.add_argument("names", metavar="CASE", nargs="*", default=[], help="Cases to run (default: all).")
    parser.add_argument("--set", choices=SETS, action="append", help="A set of cases (default: all).")
    parser.add_argument("--no-verify", dest="verify", action="store_false", help="Run `try` without --verify.")
    parser.add_argument("--no-plan", dest="flags", action="append_const", const="--no-plan", default=[])
    return parser.parse_intermixed_args()


def main():
    options = parse_arguments()
    cases = [
        {**case, "name": f"{name}-{case['name']}"}
        for name in options.set or SETS
        for case in SETS[name]
        if case["explained"] and (not options.names or f"{name}-{case['name']}" in options.names)
    ]
    if unknown := set(options.names) - {case["name"] for case in cases}:
        sys.exit(f"Unknown cases: {' '.join(unknown)}. A name has the form SET-CASE.")
    enter_network_namespace()
    os.environ.setdefault("TAFFRAIL_IMAGES", str(ROOT / ".build/images"))
    os.environ.pop("TAFFRAIL_HOME", None)
    out = ROOT / ".build/reports/tries"
    out.mkdir(parents=True, exist_ok=True)
    for path in [path for case in cases for path in out.glob(case["name"] + ".*")]:
        path.unlink()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    with (
        Testbed(options.binary, str(out), configuration=ROOT / "cluster.conf") as testbed,
        Repeater(KILL_SECONDS, lambda: kill_leader(testbed)) as kills,
    ):
        pool = ThreadPoolExecutor(CONCURRENCY)
        try:
            together = [case for case in cases if not case["alone"]]
            results = list(pool.map(lambda case: Attempt(testbed, case, options).measure(), together))
        finally:
            pool.shutdown(wait=False, cancel_futures=True)
        namespaces = [f"namespace/{case['namespace']}" for case in cases]
        for case in (case for case in cases if case["alone"]):
            run(["kubectl", "wait", "--for=delete", f"--timeout={LIMIT}s", *namespaces])
            results.append(Attempt(testbed, case, options).measure())
    print(f"Leaders killed: {sum(passed for _, passed in kills.results)}")
    failures = report(results, options.verify)
    if kills.results and not any(passed for _, passed in kills.results):
        failures.append("No leader was killed.")
    if failures:
        sys.exit("\n".join([*failures, f"See the output in {out}."]))


if __name__ == "__main__":
    main()
