"""Runs the same pods under upstream's kubelet and under Taffrail's, and compares a user's view of them.

Needs root, upstream's programs in PATH, and the executable in TAFFRAIL_BINARY (default: .build/release/taffrail).
Without arguments it runs the quick part of the table.
"""

import argparse
import concurrent.futures
import contextlib
import json
import os
import pathlib
import sys
import threading
import time

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2]))

import differences
from cases import SHARED
from generator import generate
from Harness import twins
from Harness.client import APIError
from Harness.wait import Timeout, until
from observation import Observer, is_terminal
from side import Side
from table import TABLE

# Seconds for which both sides must show the same, or a difference must last.
AGREEMENT_SECONDS, DISAGREEMENT_SECONDS = 2, 20
# Seconds without any change after which a pod that has settled on only one side differs.
STALL_SECONDS = 60
interrupted = threading.Event()


def converge(observers, is_due, has_logs=True):
    """Waits until both sides have settled and stopped changing. Returns their differences, and upstream's view."""
    last, since, found = None, 0, {}

    def is_stable():
        nonlocal last, since, found
        if interrupted.is_set():
            raise KeyboardInterrupt
        pods, settled, views = zip(*(observer.observe(has_logs) for observer in observers), strict=True)
        settled = [bool(pod) and is_settled and is_due(pod) for pod, is_settled in zip(pods, settled, strict=True)]
        found, now = differences.compare(*views), time.monotonic()
        if (views, settled) != last:
            last, since = (views, settled), now
        if all(settled):
            return now - since >= (DISAGREEMENT_SECONDS if found else AGREEMENT_SECONDS)
        found = {"settled": tuple(settled), **found}
        return any(settled) and now - since >= STALL_SECONDS

    # The period of agreement must not begin with the views from before the request.
    interrupted.wait(1)
    with contextlib.suppress(Timeout):
        until("both sides to settle", is_stable, pause=1)
    views, settled = last
    return found, differences.normalized(views[0]) | {"settled": settled[0]}


def run_once(sides, case, name):
    """Creates, edits and deletes a pod on both sides. Ends at the first stage that differs."""
    objects, edits = case.named(name)
    found, seen = {}, {}
    observers = [Observer(side, name) for side in sides]

    def general(value):
        return value.replace(name, case.name) if isinstance(value, str) else value

    def on_both(*request):
        for side in sides:
            side.request(*request)

    def stages():
        yield "created", converge(observers, is_terminal if case.ends else bool)
        for number, requests in enumerate(edits, 1):
            for request in requests:
                on_both(*request)
            yield (
                f"edit {number}",
                converge(
                    observers, lambda pod: pod["status"].get("observedGeneration") == pod["metadata"]["generation"]
                ),
            )
        # Upstream updates a pod that has ended only if its worker happens to exist still.
        if is_terminal(sides[0].pods[name]):
            return
        # The finalizer keeps the final status. The logs go with the containers.
        on_both("DELETE", f"pods/{name}")
        yield "deleted", converge(observers, is_terminal, has_logs=False)

    interrupted.wait(max(side.ready_at for side in sides) + case.uptime - time.monotonic())
    for item in objects:
        for side in sides:
            side.create(item)
    try:
        for stage, (differing, view) in stages():
            seen |= {f"{stage}: {general(key)}": general(value) for key, value in view.items()}
            if found := {f"{stage}: {general(key)}": tuple(map(general, pair)) for key, pair in differing.items()}:
                break
    finally:
        on_both("DELETE", f"pods/{name}")
        on_both("PATCH", f"pods/{name}", {"metadata": {"finalizers": None}})
    return twins.Run(found, seen.get)


def run_case(sides, case, runs):
    """Returns whether the sides agree, apart from upstream's races."""

    def run(number):
        if interrupted.is_set():
            raise KeyboardInterrupt
        try:
            latest = run_once(sides, case, f"{case.name}-{number}")
        except APIError as error:
            latest = twins.Run({"request": (None, str(error))}, {}.get)
        if latest.differences:
            print(f"      {case.name}: run {number + 1} of {runs} differs\n", end="", flush=True)
        return latest

    verdict, shown = twins.judge(run, runs)
    lines = [
        f"  {key!r:.400}\n    upstream: {values[0]!r:.900}\n    taffrail: {values[1]!r:.900}"
        for key, values in shown.differences.items()
    ]
    heading = f"{'ok   ' if twins.passes(verdict) else 'DIFFERS'} {case.name}" + (f" ({verdict})" if lines else "")
    print("\n".join([heading] + lines[:20]) + "\n", end="", flush=True)
    return twins.passes(verdict)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("names", nargs="*", metavar="NAME", help="a pod of the table, or seed-N for a generated one")
    parser.add_argument("--table", action="store_true", help="run the whole table")
    parser.add_argument("--seeds", type=int, default=0, help="number of generated pods")
    parser.add_argument("--from", type=int, default=0, dest="first", help="first seed (default: 0)")
    parser.add_argument("--parallel", type=int, default=30, help="pods per side at a time (default: 30)")
    parser.add_argument(
        "--runs", type=int, default=twins.RUNS, help="runs of a pod that differs (default: %(default)s)"
    )
    parser.add_argument(
        "--control", action="store_true", help="run upstream on both sides, to find nondeterministic pods"
    )
    parser.add_argument("--show", action="store_true", help="print the selected pods as JSON, and run nothing")
    parser.add_argument(
        "--runtime",
        nargs=2,
        metavar=("ENDPOINT", "SETUP"),
        help="use the CRI socket ENDPOINT (unix:///PATH) on both sides. The program SETUP runs in each side's host, "
        "where its directory is mounted; it starts the runtime, loads /root/images/*.tar and exits",
    )
    options = parser.parse_args()
    runtime = [options.runtime[0], os.path.abspath(options.runtime[1])] if options.runtime else []
    if runtime and not (runtime[0].startswith("unix:///") and os.access(runtime[1], os.X_OK)):
        parser.error("--runtime takes unix:///PATH and an executable file")
    known = {case.name: case for case in TABLE}
    cases = list(TABLE) if options.table else []
    for name in options.names:
        is_seed = name.startswith("seed-") and name[5:].isdigit()
        if not is_seed and name not in known:
            parser.error(f"there is no pod {name}; use seed-N or one of {', '.join(known)}")
        cases.append(generate(int(name[5:])) if is_seed else known[name])
    cases += map(generate, range(options.first, options.first + options.seeds))
    cases = list({case.name: case for case in cases}.values()) or [case for case in TABLE if case.is_quick]
    if options.show:
        return print(json.dumps([case.named(case.name) for case in cases], indent=1))
    if missing := differences.undocumented():
        sys.exit(f"{differences.MANUAL} lacks the lines of these accepted differences: {missing}")
    os.environ.setdefault("HOSTS_LIFETIME", str(3600 + 30 * len(cases)))
    sides = [Side("upstream", runtime), Side("upstream" if options.control else "taffrail", runtime)]
    pool = concurrent.futures.ThreadPoolExecutor(options.parallel)
    try:
        for side in sides:
            side.wait_until_ready()
            print(f"The {side.kind} cluster is ready.", flush=True)
            for item in SHARED:
                side.create(item)
        runs = max(options.runs, 1)
        results = [run_case(sides, case, runs) for case in cases if case.runs_alone]
        results += pool.map(lambda case: run_case(sides, case, runs), (case for case in cases if not case.runs_alone))
    finally:
        interrupted.set()
        pool.shutdown(cancel_futures=True)
        for side in sides:
            side.stop()
        for side in sides:
            side.process.wait()
    if not all(results):
        sys.exit(f"{results.count(False)} of {len(cases)} pods differ. To run one again, pass its name.")
    print(f"All {len(cases)} pods agree.")


if __name__ == "__main__":
    main()
