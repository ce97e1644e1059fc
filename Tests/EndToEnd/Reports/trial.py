"""The run of one case: its history, its proofs, and the questions to plan, check and why.

NAME.result is a JSON object with the case's labels and these fields:

  namespace, victim  the victim is the argument of `why`
  latest_edit        the namespace's latest edit by a person before the question, or before the time that it gives;
                     pod deletions are not edits
  server, recording  in the revisions of each log: `asked_at`, the `guilty` writes, the `offers` in order,
                     the `verdict`, the `place` of the guilty change, and the `evidence`
"""

import json
import random
import re
import sys
import time

from Harness.client import CONNECTION_ERRORS
from Harness.wait import Timeout, until
from manifests import apply
from scores import place
from testbed import resource_version, run

LABELS = ("name", "namespace", "group", "outage", "explained", "knowable", "lasting", "visible")
PERSON = "kubernetes-admin"
# Seconds between a case's changes. A recording groups writes that are less than a second apart.
GAP = 2
# Seconds after which a pod has outlasted its probes' patience and a brief run. Nearer to those limits, an answer would
# depend on the machine's speed.
SETTLING = 15
# In these groups, a person notices the outage up to this many seconds late, and gives that time.
LATE_GROUPS, LATENESS = ("failing", "ready"), 120


def make_case(name, source, setup, change, **fields):
    """Returns a case. Its steps and proofs are bash, and proofs may use the functions of `prelude`.

    works      holds before the change, and after a safe change
    broken     holds after an outage
    prepare    completes the set-up
    past       innocent changes before the change
    between    innocent changes before the trigger; `works` must hold after them
    trigger    an ordinary event, such as a pod replacement, that exposes a latent outage; not part of the change
    later      innocent changes after the outcome, which is then proved again
    after      an additional proof for a safe change
    explained  false if the change does not write to the API
    neighbor   true if the case also has the namespace `@NS@-data`
    owns       cluster-scoped objects of the change whose names lack `@NS@`
    """
    return {
        "name": name,
        "source": source if source.startswith("http") else "https://github.com/" + source,
        "setup": setup,
        "change": change,
        "explained": True,
        **dict.fromkeys(("prepare", "trigger", "after", "undo")),
        **dict.fromkeys(("past", "between", "later", "owns"), ()),
        **dict.fromkeys(("alone", "neighbor"), False),
        **fields,
    }


class Unproved(Exception):
    pass


def is_settled(api, namespace):
    """Returns whether all rollouts are complete and all pods are ready, except those of Jobs."""
    wanted = 0
    for resource in ("deployments", "statefulsets", "daemonsets"):
        for workload in api.call("GET", f"/apis/apps/v1/namespaces/{namespace}/{resource}")["items"]:
            status = workload.get("status", {})
            if resource == "daemonsets":
                count, keys = status.get("desiredNumberScheduled", 0), ("numberReady", "updatedNumberScheduled")
            else:
                count, keys = workload["spec"]["replicas"], ("replicas", "readyReplicas", "updatedReplicas")
            is_current = status.get("observedGeneration") == workload["metadata"]["generation"]
            if not is_current or any(status.get(key, 0) != count for key in keys):
                return False
            wanted += count
    pods = api.call("GET", f"/api/v1/namespaces/{namespace}/pods?labelSelector=!job-name")["items"]
    return len(pods) == wanted and all(
        not pod["metadata"].get("deletionTimestamp")
        and any(c["type"] == "Ready" and c["status"] == "True" for c in pod["status"].get("conditions", []))
        for pod in pods
    )


class Trial:
    def __init__(self, testbed, case, prove_only):
        self.testbed, self.case, self.prove_only = testbed, case, prove_only
        self.namespace = case["namespace"]
        self.namespaces = [self.namespace] + ([self.namespace + "-data"] if case["neighbor"] else [])
        self.result = {key: case.get(key) for key in LABELS}
        self.result["victim"] = case["victim"].replace("/", f"/{self.namespace}/")
        self.start = time.time()
        # The time that the question gives, and the cluster's revision then.
        self.noticed = self.noticed_revision = None

    def measure(self):
        """Returns the result, which it also saves and summarizes in one line."""
        case, result = self.case, self.result
        try:
            self.set_up()
            if not self.prove_only:
                self.ask_before()
            self.change()
            if not self.prove_only:
                self.ask_after()
            result["proved"] = True
        except Exception as error:
            result.update(proved=False, error=str(error) if isinstance(error, Unproved) else repr(error))
        finally:
            state = run(["kubectl", "-n", self.namespace, "get", "pods,endpointslices,events", "-o", "wide"])
            self.save("state", state[1])
            with self.testbed.edits.shared():
                if case["undo"]:
                    self.shell("undo", case["undo"])
                self.shell("delete", f"kubectl delete namespace {' '.join(self.namespaces)} --wait=false")
        self.save("result", json.dumps(result) + "\n")
        self.summarize()
        return result

    def set_up(self):
        for namespace in self.namespaces:
            self.edit("namespace", f"kubectl create namespace {namespace}")
        self.edit("set-up", apply(*self.case["setup"]))
        self.edit("prepare", self.case["prepare"])
        self.prove_healthy("control proof")
        if self.case["past"]:
            self.make_innocent_changes("past")
            self.prove_healthy("control proof after the past")
            if not self.case["explained"]:
                time.sleep(SETTLING)

    def change(self):
        case = self.case
        self.save("change.sh", self.expand(case["change"]))
        with self.testbed.edits.exclusive() if case["outage"] else self.testbed.edits.shared():
            before = self.testbed.revision()
            self.must("change", case["change"])
            self.result["revisions"] = [before, self.testbed.revision()]
        time.sleep(GAP)
        if case["between"]:
            self.make_innocent_changes("between")
            self.prove_healthy("delay proof")
        if case["trigger"]:
            self.edit("trigger", case["trigger"])
            time.sleep(GAP)
        if case["later"]:
            self.prove_outcome(1)
            if case.get("group") in LATE_GROUPS:
                self.notice_late()
            else:
                self.make_innocent_changes("later")
        self.prove_outcome(2)
        self.must("after", case["after"])

    def notice_late(self):
        """Makes the later changes, and notices the outage, at times that are fixed for each name."""
        chance, onset = random.Random(self.case["name"]), time.time()
        offsets = sorted(chance.uniform(0, LATENESS) for _ in self.case["later"])
        events = [*zip(offsets, self.case["later"], strict=True), (chance.uniform(0, LATENESS), None)]
        for offset, script in sorted(events, key=lambda event: event[0]):
            time.sleep(max(0, onset + offset - time.time()))
            if script:
                self.edit("later", script)
            else:
                self.noticed, self.noticed_revision = time.time(), self.testbed.revision()
        time.sleep(SETTLING)

    def make_innocent_changes(self, step):
        for script in self.case[step]:
            self.edit(step, script)
            time.sleep(GAP)

    def ask_before(self):
        scope = ("-n", self.namespace, "-o", "json")
        if self.case.get("lasting"):
            self.result["check_before"] = self.taffrail("check-before", "check", *scope)[0]
        if self.case["explained"] and self.case.get("group") not in LATE_GROUPS:
            script = self.expand(self.case["change"])
            self.result["plan"] = self.taffrail("plan", "plan", *scope, "--", "bash", "-ec", script)[0]

    def ask_after(self):
        case, result, testbed = self.case, self.result, self.testbed
        if case.get("lasting"):
            result["check"] = self.taffrail("check", "check", "-n", self.namespace, "-o", "json")[0]
        data = ("--data", testbed.recording)
        server = result["server"] = self.ask_why("why", testbed.revision())
        recorded_at = testbed.await_recorded(server["asked_at"])
        recording = result["recording"] = self.ask_why("why-recording", recorded_at, *data)

        since = ("--since", f"{time.time() - self.start + 10:.0f}s")
        writes = [(event["revision"], event["object"]) for event in testbed.events("--user", PERSON, *since)]
        result["latest_edit"] = max(
            revision
            for revision, key in writes
            if key.split("/")[1] == self.namespace
            and not key.startswith("pods/")
            and revision <= (self.noticed_revision or revision)
        )
        if case["outage"] and case["explained"]:
            self.find_guilty(writes, (*data, *since))
        for why in server, recording:
            why["place"] = place(why.pop("answer"), why["guilty"])

    def find_guilty(self, writes, recorded):
        case, result, testbed = self.case, self.result, self.testbed
        server, recording = result["server"], result["recording"]
        before, after = result["revisions"]
        server["guilty"] = [
            revision
            for revision, key in writes
            if before < revision <= after and (self.namespace in key or key in case["owns"])
        ]
        if not server["guilty"]:
            raise Unproved("the log has no write of the change")
        recording["guilty"] = [
            event["revision"] for event in testbed.events(*recorded) if resource_version(event) in server["guilty"]
        ]

    def ask_why(self, suffix, revision, *source):
        since = ("--since", time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(self.noticed))) if self.noticed else ()
        code, text = self.taffrail(
            suffix, "why", self.result["victim"], *source, *since, "-o", "json", "--with-evidence"
        )
        if code:
            raise RuntimeError(f"why exited with {code}")
        first = json.loads(text.splitlines()[0])
        answer = first["answer"]
        undo = re.findall(r"revert (?:--change |(.* --to ))?(\d+)", answer.get("undo", ""))
        return {
            "asked_at": revision,
            "answer": answer,
            "verdict": answer["verdict"],
            "offers": [int(number) + bool(to) for to, number in undo],
            "evidence": first["ruleInput"],
            "guilty": [],
        }

    def prove_outcome(self, times):
        if self.case["outage"]:
            self.prove("outage proof", lambda: self.shell("outage proof", self.case["broken"]), times)
        else:
            self.prove_healthy("safety proof", times)

    def prove_healthy(self, step, times=1):
        def test():
            settled = all(is_settled(self.testbed.api, namespace) for namespace in self.namespaces)
            return settled and self.shell(step, self.case["works"])

        self.prove(step, test, times)

    def prove(self, step, test, times):
        """Waits until the test passes this many times in a row."""
        held = 0

        def streak():
            nonlocal held
            held = held + 1 if test() else 0
            return held

        try:
            until(step, streak, lambda count: count == times, tolerate=CONNECTION_ERRORS, pause=1)
        except Timeout:
            raise Unproved(step) from None

    def expand(self, script):
        return re.sub(r"\bkubectl (?!-n )", "kubectl -n @NS@ ", script).replace("@NS@", self.namespace)

    def shell(self, step, script):
        code, out, err = run(["bash", "-ec", self.expand(self.case["prelude"] + script)])
        self.save("log", f"== {time.time() - self.start:.1f}s {step}: exit {code}\n{out}{err}")
        return code == 0

    def must(self, step, script):
        if script and not self.shell(step, script):
            raise Unproved(step)

    def edit(self, step, script):
        if script:
            with self.testbed.edits.shared():
                self.must(step, script)

    def taffrail(self, suffix, *arguments):
        code, out, err = run([self.testbed.binary, *arguments])
        self.save(suffix, out)
        self.save(suffix + ".stderr", f"{err}exit {code}\n")
        return code, out

    def save(self, suffix, text):
        with open(f"{self.testbed.out}/{self.case['name']}.{suffix}", "a") as file:
            file.write(text)

    def summarize(self):
        result = self.result
        flags = "".join(key[0] if result[key] else "-" for key in ("knowable", "lasting", "visible"))
        labels = result["group"] or (f"outage {flags}" if result["outage"] else "safe")
        words = ["proved" if result["proved"] else f"NOT PROVED ({result['error']})"]
        words += [f"{key}={result[key]}" for key in ("plan", "check_before", "check") if key in result]
        for log in ("server", "recording"):
            if why := result.get(log):
                words.append(f"{log}={why['verdict']}/{why.get('place')}")
        sys.stdout.write(f"{result['name']:18} {labels:11} {time.time() - self.start:3.0f}s {' '.join(words)}\n")
        sys.stdout.flush()
