"""Runs the tests of a Swift Testing bundle as a limited number of isolated jobs. Other options go to the bundle."""

import argparse
import concurrent.futures
import dataclasses
import os
import pathlib
import re
import signal
import subprocess
import sys
import threading
import time

import isolation
from jobs import Job, plan

PARENT = os.getppid()


@dataclasses.dataclass
class Result:
    job: Job
    seconds: float
    log: pathlib.Path
    failure: str

    def __str__(self) -> str:
        verdict = f"FAILED ({self.failure}); see {self.log}" if self.failure else "ok"
        return f"{self.seconds:5.0f} s  {self.job.name}: {verdict}"


@dataclasses.dataclass
class Runner:
    command: list[str]
    logs: pathlib.Path
    capacity: int
    isolates: bool
    idle_seconds: float
    stop: threading.Event = dataclasses.field(default_factory=threading.Event)

    def run_job(self, job: Job) -> Result:
        start, log = time.monotonic(), self.logs / (re.sub(r"\W+", "-", job.name).strip("-") + ".log")
        failure = isolation.run(self.command + job.arguments(), log, self.isolates, self.idle_seconds, self.stop)
        # The bundle also exits with 0 if a test ends its process that way.
        if not failure and f"Test run with {len(job.tests)} test" not in log.read_text(errors="replace"):
            failure = f"did not report its {len(job.tests)} tests"
        return Result(job, time.monotonic() - start, log, failure)

    def run(self, jobs: list[Job]) -> list[Result]:
        """Starts the jobs in order, each once it has its slots. Stops if the calling script ends."""
        pending, free = list(jobs), self.capacity
        running: set[concurrent.futures.Future[Result]] = set()
        results: list[Result] = []
        with concurrent.futures.ThreadPoolExecutor(self.capacity) as pool:
            while running or (pending and not self.stop.is_set()):
                while pending and pending[0].slots(self.capacity) <= free and not self.stop.is_set():
                    free -= pending[0].slots(self.capacity)
                    running.add(pool.submit(self.run_job, pending.pop(0)))
                done, running = concurrent.futures.wait(running, 1, concurrent.futures.FIRST_COMPLETED)
                if os.getppid() != PARENT:
                    self.stop.set()
                for future in done:
                    results.append(future.result())
                    free += results[-1].job.slots(self.capacity)
                    print(f"[{len(results):3}/{len(jobs)}] {results[-1]}", flush=True)
        return results


def default_capacity() -> int:
    """Clusters mostly wait, so a core carries several. Each slot needs a gigabyte."""
    gigabytes = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") >> 30
    return max(1, min(3 * len(os.sched_getaffinity(0)), gigabytes))


def pattern(text: str) -> re.Pattern[str]:
    try:
        return re.compile(text)
    except re.error as error:
        raise argparse.ArgumentTypeError(f"{text} is not a regular expression: {error}") from None


def summarize(results: list[Result], jobs: list[Job]) -> bool:
    """Prints the failed jobs, and returns whether all jobs ran and passed."""
    failed = [result for result in results if result.failure]
    for result in failed:
        tail = result.log.read_text(errors="replace").splitlines()[-40:]
        print("", result, *(line[:400] for line in tail), sep="\n")
    if len(results) < len(jobs):
        print(f"Interrupted before {len(jobs) - len(results)} jobs.")
    print(f"\nSelected {sum(len(job.tests) for job in jobs)} tests.")
    print(f"Jobs: {len(results) - len(failed)} passed, {len(failed)} failed")
    return not failed and len(results) == len(jobs)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, allow_abbrev=False)
    parser.add_argument("bundle")
    parser.add_argument("logs", type=pathlib.Path, help="directory for the output of each job")
    parser.add_argument("--filter", type=pattern, action="append", default=[])
    parser.add_argument("--skip", type=pattern, action="append", default=[])
    parser.add_argument("--slots", type=int, default=default_capacity())
    # Longer than the tests' own limits, whose errors name the awaited event.
    parser.add_argument("--idle-seconds", type=float, default=900)
    options, others = parser.parse_known_args()
    if options.slots < 1:
        parser.error("--slots must be at least 1")
    command = [options.bundle, "--testing-library", "swift-testing"]
    tests = subprocess.run([*command, "--list-tests"], stdout=subprocess.PIPE, text=True, check=True).stdout
    jobs = plan(tests.splitlines(), options.filter, options.skip)
    if not jobs:
        sys.exit("No test matches the selection; check --filter and --skip.")
    isolates = isolation.is_available()
    if not isolates:
        print("Network namespaces need root and ip, so the jobs run one at a time.")
    os.environ["TAFFRAIL_TEST_RUNNER"] = "1"  # Enables the suites with the trait `needsRunner`.
    options.logs.mkdir(parents=True, exist_ok=True)
    runner = Runner(command + others, options.logs, options.slots if isolates else 1, isolates, options.idle_seconds)
    for number in signal.SIGINT, signal.SIGTERM, signal.SIGHUP:
        signal.signal(number, lambda *_: runner.stop.set())
    print(f"Running the tests, with their output in {options.logs}", flush=True)
    sys.exit(0 if summarize(runner.run(jobs), jobs) else 1)


if __name__ == "__main__":
    main()
