"""The cluster that the scenarios share, and assertions on Taffrail's views of it."""

import html
import json
import re
import time
import urllib.parse

from Harness.client import Client
from Harness.cluster import Cluster
from Harness.wait import until
from namespaces import Namespace
from recording import Recording


class Scenario:
    """A mixin for TestCase. Each scenario breaks the Service `web` in a namespace of its own."""

    maxDiff = None

    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(is_upstream=cls.is_upstream)
        cls.addClassCleanup(cls.cluster.close)
        cls.recording = Recording(cls.cluster, "recording").start() if cls.is_upstream else None
        cls.source = ["--data", cls.recording.data] if cls.recording else []

    def account(self, name, namespace):
        """Returns the kubeconfig of a new service account with all permissions."""
        ns = Namespace(self.cluster, namespace)
        ns.do(f"create clusterrolebinding NS-{name} --clusterrole cluster-admin --serviceaccount NS:{name}")
        kubeconfig = self.cluster.account(name, namespace)
        ns.await_success(f"the permissions of {name}", f"--kubeconfig {kubeconfig} get pods")
        return kubeconfig

    def client(self, name, namespace):
        """Returns a client with a new service account, and client-go's default user agent for the program `name`."""
        proxy = self.cluster.start("kubectl", "proxy", "--port", "0", "--kubeconfig", self.account(name, namespace))
        self.addCleanup(proxy.stop)
        agent = f"{name}/v0.0.0 (linux/amd64) kubernetes/$Format"
        return Client("http://" + proxy.line().split()[-1], headers={"User-Agent": agent})

    def shell(self, command, status=0):
        """Runs a printed command, and returns both of its streams."""
        result = self.cluster.execute("sh", "-ec", f"exec 2>&1\n{command}")
        self.assertEqual(result.returncode, status, f"{command}\n{result.stdout}")
        return result.stdout

    def taffrail(self, arguments):
        """Runs a command that reads the log, which has all earlier writes."""
        if self.recording:
            self.recording.catch_up()
        return self.cluster.output("taffrail", *arguments.split(), *self.source)

    def lines(self, arguments):
        return [json.loads(line) for line in self.taffrail(f"{arguments} -o json").splitlines()]

    def follow(self, ns):
        """Starts `check --follow` on a healthy namespace."""
        ns.settle()
        if self.recording:
            self.recording.catch_up()
        process = self.cluster.start("taffrail", *f"check --follow --for 1s -o json -n {ns.name}".split(), *self.source)
        self.addCleanup(process.stop)
        process.printed("(?m)^Checking")
        return process

    def alert(self, follower):
        """Returns the first alert about the broken selector, and stops the follower."""
        with follower:
            return json.loads(follower.printed(r"(?m)^\{.*no pod matches its selector.*\n"))

    def why(self, ns, repository=None):
        """Waits until the Service is broken, and returns the answer of `why`."""
        until("no endpoints", lambda: self.selector(ns) != "web" and not ns.endpoints())
        flags = f" --repo {repository.clone}" if repository else ""
        return until(
            "the failure in the log",
            lambda: self.lines(f"why services/{ns.name}/web{flags}")[0]["answer"],
            lambda answer: "failure" in answer,
        )

    def selector(self, ns):
        return ns.get("services/web")["spec"]["selector"]["app"]

    def entry(self, ns, answer):
        """Returns the entry of `log changes` that has the cause."""
        (entry,) = [
            entry
            for entry in self.lines(f"log changes -n {ns.name}")
            if any(write["revision"] == answer["change"]["revision"] for write in entry["changes"])
        ]
        return entry

    def assert_owner(self, view, *chain, drift=False):
        """Compares the given members of each owner, nearest first."""
        self.assertIn("owner", view)
        owner = view["owner"]
        self.assertEqual((owner["drift"], len(owner["chain"])), (drift, len(chain)), owner)
        for actual, expected in zip(owner["chain"], chain, strict=True):
            self.assertEqual({key: actual.get(key) for key in expected}, expected, owner)

    def diagnose(self, ns, follower, *chain, words):
        """Checks that all views name the owners, and that the texts have `words`. Returns the answer of `why`."""
        alert, answer = self.alert(follower), self.why(ns)
        for name, view in ("alert", alert), ("why", answer), ("log changes", self.entry(ns, answer)):
            with self.subTest(f"the owner in {name}"):
                self.assert_owner(view, *chain)
        text = self.taffrail(f"why services/{ns.name}/web")
        with self.subTest("the texts"):
            self._check_the_undo(answer, text, alert)
            for word in words:
                self.assertIn(word, text)
                self.assertIn(word, alert["text"])
        owner, revision = answer["owner"]["text"], answer["change"]["revision"]
        for view in f"show {revision}", f"blame services/{ns.name}/web", f"list services/{ns.name}/web":
            self.assertIn(owner, self.taffrail(f"log {view}"))
        incident = self.incident(ns)
        page = alert if self.recording else answer
        self.assertEqual((incident["owner"], incident["revert"]), (owner, page.get("undo", "")))
        return answer

    def _check_the_undo(self, answer, text, alert):
        """Without a clone, a Git owner gets only a search. An alert cannot know its reader's context."""
        if "undo" not in answer:
            self.assertNotIn("undo", alert)
            for view in answer, alert:
                self.assertIn("`git log --oneline", " ".join(view["undoNotes"]))
            return
        self.assertRegex(text, rf"(?m)^ *To undo.*: {re.escape(answer['undo'])}$")
        self.assertRegex(html.unescape(alert["text"]), rf"(?m)^ *Undo.*: {re.escape(alert['undo'])}$")
        self.assertEqual(alert["undo"], re.sub(r"--kubeconfig \S+ (--\S+) \S+", r"\1 CONTEXT", answer["undo"]))
        if "CONTEXT" in alert["undo"]:
            self.assertNotEqual(self.cluster.run(alert["undo"]).returncode, 0)

    def incident(self, ns):
        """Returns the incident of the Service as the timeline page gets it."""
        with self.cluster.start("taffrail", "ui", *self.source) as page:
            url = page.printed(r"http://\S+\n").strip()

            def examined():
                now = int(time.time() * 1000)
                query = f"namespace={ns.name}&search=services&since={now - 600000}&until={now}&at=99999999&limit=9"
                lanes = Client(url).call("GET", f"{urllib.parse.urlsplit(url).path}api/lanes?{query}")["lanes"]
                return [lane["incident"] for lane in lanes if lane.get("incident", {}).get("isExamined")]

            return until("an incident", examined)[0]

    def warning(self, output):
        """Returns the scripts that pause and resume the owners, from the output of `revert`."""
        section = output.partition("Owners that will put this back:\n")[2]
        scripts = ["\n".join(re.findall(rf"(?m)^ +{verb}: (kubectl .*)", section)) for verb in ("Pause", "Resume")]
        self.assertTrue(all(scripts), output)
        return scripts

    def assert_healthy(self, ns):
        self.assertEqual(self.selector(ns), "web")
        ns.settle()
        self.shell(f"taffrail check -n {ns.name}")


def written(entry):
    """Returns the objects that an entry of `log changes` wrote."""
    return {write["object"] for write in entry["changes"]}
