"""Tests tools/testing/run.py with scripted bundles that hang, crash or leave processes behind. Needs root."""

import itertools
import os
import pathlib
import subprocess
import sys
import tempfile
import unittest

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2]))

from Harness.wait import until

RUNNER = pathlib.Path(__file__).resolve().parents[3] / "tools/testing/run.py"
REPORT = "echo Test run with 1 test passed"


class RunnerTests(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.directory = pathlib.Path(directory.name)

    def expect(self, status, text, script, *options, suites=1):
        bundle = self.directory / "bundle"
        listing = f"[ $3 != --list-tests ] || exec seq -f 'ProcessTests.S%g/test()' {suites}"
        bundle.write_text(f"#!/bin/sh\n{listing}\n{script}\n")
        bundle.chmod(0o755)
        result = subprocess.run(
            [sys.executable, "-B", RUNNER, bundle, "logs", *options], cwd=self.directory, capture_output=True, text=True
        )
        self.assertIn(text, result.stdout + result.stderr)
        self.assertEqual(result.returncode, status)

    def words(self, name):
        return (self.directory / name).read_text().split()

    def test_the_slots_limit_jobs_that_each_have_a_network(self):
        self.expect(
            0,
            "Jobs: 6 passed, 0 failed",
            f"""
            echo 1 >>load; readlink /proc/self/ns/net >>networks
            until [ $(wc -l <networks) -ge 2 ]; do sleep 0.05; done
            echo -1 >>load; {REPORT}""",
            "--slots=2",
            suites=6,
        )
        self.assertEqual(max(itertools.accumulate(map(int, self.words("load")))), 2)
        self.assertEqual(len({*self.words("networks")[:2], os.readlink("/proc/self/ns/net")}), 3)

    def test_only_the_time_without_output_is_limited(self):
        self.expect(1, "no output for 0.5 s", "exec sleep 600", "--idle-seconds=0.5")
        self.expect(0, "1 passed", f"for n in $(seq 25); do echo; sleep 1; done; {REPORT}", "--idle-seconds=20")

    def test_a_job_passes_only_with_its_status_and_its_report(self):
        self.expect(1, "exit status 1", f"echo ran >>runs; {REPORT}; exit 1")
        self.assertEqual(self.words("runs"), ["ran"])
        self.expect(1, "signal 9", "kill -9 $$")
        self.expect(1, "did not report its 1 tests", "exit 0")

    def test_selection(self):
        self.expect(0, "Selected 2 tests", REPORT, "--filter=S[12]", "--filter=S3", "--skip=S2", suites=4)
        self.expect(1, "No test matches", REPORT, "--filter=Other")
        self.expect(2, "not a regular expression", REPORT, "--filter=(")

    def test_an_interruption_ends_daemons_and_starts_no_job(self):
        self.expect(
            1,
            "Interrupted before 1 jobs",
            "setsid sleep 600 & echo $! >daemon; kill -INT $PPID; wait",
            "--slots=1",
            suites=2,
        )
        self.assertFalse(os.path.exists(f"/proc/{self.words('daemon')[0]}/exe"))

    def test_a_job_ends_with_a_killed_runner(self):
        self.expect(-9, "Running", "echo $$ >job; kill -9 $PPID; exec sleep 600")
        until("the job to end", lambda: not os.path.exists(f"/proc/{self.words('job')[0]}/exe"))


if __name__ == "__main__":
    unittest.main(verbosity=2)
