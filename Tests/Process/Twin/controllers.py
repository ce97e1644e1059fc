#!/usr/bin/env -S python3 -B
"""Runs the same operations against upstream's control plane and Taffrail's, and compares what a user sees.

Needs TAFFRAIL_BINARY, and kubectl, etcd and upstream's control plane in PATH. Without options, runs a quick set.
"""

import argparse
import concurrent.futures
import itertools
import json
import pathlib
import queue
import signal
import sys
import time

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2]))
sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "Corpus"))

import accepted_differences
import scenarios
import template_fields
from control_plane import RESOURCES, ControlPlane, path
from Harness import twins
from Harness.wait import Timeout, until
from objects import make

WORKERS = 8
NODES_PER_WORKER = 3
QUICK_SEEDS = range(8)
STEPS = 10
# The seconds without a write after which equal sides have settled, for each run, and after which different sides have.
QUIET, PATIENCE = (0.3, 1.5, 3), 25


def differences(upstream, ours, location=()):
    """Yields the location and both values of each difference."""
    if isinstance(upstream, dict) and isinstance(ours, dict):
        for name in sorted(upstream.keys() | ours.keys()):
            yield from differences(upstream.get(name, "(absent)"), ours.get(name, "(absent)"), location + (name,))
    elif isinstance(upstream, list) and isinstance(ours, list) and len(upstream) == len(ours):
        for index, pair in enumerate(zip(upstream, ours, strict=True)):
            yield from differences(*pair, location + (str(index),))
    elif upstream != ours:
        yield location, upstream, ours


def value_at(tree, location):
    """Returns the value that `differences` would report at a location."""
    for name in location:
        if isinstance(tree, list) and name.isdigit() and int(name) < len(tree):
            tree = tree[int(name)]
        else:
            tree = tree.get(name, "(absent)") if isinstance(tree, dict) else "(absent)"
    return tree


def brief(value):
    if isinstance(value, list) and value and isinstance(value[0], dict) and "metadata" in value[0]:
        return f"{len(value)} objects"
    return json.dumps(value)[:400]


def settle(mirrors, quiet, is_observed):
    """Waits until both sides are equal and idle, or have stopped changing. Returns the differences."""
    start = time.monotonic()

    def pending_work():
        return [mirror.pending_work() if is_observed(mirror) else "the write is not observed" for mirror in mirrors]

    def compare(work):
        found = list(differences(*(mirror.view() for mirror in mirrors)))
        return found + ([(("Unsettled",), *work)] if any(work) else [])

    def lasting_differences():
        assert not any(mirror.plane.is_stopped for mirror in mirrors), "the run was interrupted"
        changed_at = max(start, *(mirror.changed_at for mirror in mirrors))
        idle = time.monotonic() - changed_at
        if idle < quiet:
            return None
        work = pending_work()
        if any(work) and idle <= 3 * PATIENCE:
            return None
        found = compare(work)
        return found if not found or idle > PATIENCE else None

    try:
        return until("both sides to settle", lasting_differences, lambda found: found is not None)
    except Timeout:
        return compare(pending_work())


class Twin:
    def __init__(self, planes):
        self.planes = planes
        self.numbers = itertools.count()
        self.steps = itertools.count()
        self.node_pools = queue.SimpleQueue()
        names = sorted(planes[0].cluster.nodes())
        for index in range(0, len(names), NODES_PER_WORKER):
            self.node_pools.put(names[index : index + NODES_PER_WORKER])

    def run(self, scenario):
        """Returns the verdict, and the report of the run that shows it."""
        nodes = self.node_pools.get()
        try:
            verdict, run = twins.judge(lambda number: self.attempt(scenario, nodes, QUIET[number]))
            return "accepted" if verdict == twins.EQUAL and run.report else verdict, run.report
        finally:
            self.node_pools.put(nodes)

    def attempt(self, scenario, nodes, quiet):
        namespace = f"twin{next(self.numbers)}"
        mirrors = [plane.namespace(namespace) for plane in self.planes]
        for plane in self.planes:
            plane.request("POST", "/api/v1/namespaces", make("Namespace", namespace))
        until("the default account", lambda: all(mirror.get("ServiceAccount", "default") for mirror in mirrors))
        titles, seen = [], {}

        def general(value):
            return json.loads(json.dumps(value).replace(namespace, "twin"))

        def run(found=(), report=()):
            places = {(len(titles), *location): (general(upstream), ours) for location, upstream, ours in found}
            return twins.Run(places, lambda place: general(value_at(seen.get(place[0]), place[1:])), report)

        try:
            for step in scenario(mirrors[0], nodes):
                titles.append(step.title)
                next(self.steps)
                outputs = {plane: step.run(plane, namespace) for plane in self.planes}

                def is_observed(mirror):
                    generation = (outputs[mirror.plane] or {}).get("generation")
                    return not generation or any(
                        body["metadata"]["generation"] == generation for body in mirror.list(*scenarios.ROLLING_KINDS)
                    )

                found = settle(mirrors, 0 if step.is_immediate else quiet, is_observed)
                found += differences(*outputs.values(), ("Output",))
                seen[len(titles)] = mirrors[0].view() | {"Output": outputs[self.planes[0]], "Unsettled": None}
                if found:
                    topic = accepted_differences.explanation(mirrors[0], titles[-1], found)
                    if topic:
                        return run(report=[topic])
                    lines = [
                        f"  {'.'.join(location)}: upstream {brief(upstream)}, Taffrail {brief(ours)}"
                        for location, upstream, ours in found[:12]
                    ]
                    return run(found, titles[-3 if step.is_immediate else 0 :] + lines)
            return run()
        finally:
            self.clean_up(namespace, nodes)

    def clean_up(self, namespace, nodes):
        """Deletes the workloads, which costs upstream less than deleting the namespace, and resets the nodes."""
        for plane in self.planes:
            for kind in RESOURCES:
                if kind != "ServiceAccount" and plane.namespace(namespace).list(kind):
                    plane.request("DELETE", path(kind, namespace) + "?propagationPolicy=Background")
            for node in nodes:
                plane.request(
                    "PATCH",
                    f"/api/v1/nodes/{node}",
                    {
                        "metadata": {"labels": {"excluded": None}},
                        "spec": {"taints": None, "unschedulable": None},
                    },
                    "application/merge-patch+json",
                )


def select_scenarios(options):
    """Returns the scenarios by the option that repeats each."""

    def sequences(seeds):
        return {f"--seed {seed}": scenarios.Sequence(seed, STEPS) for seed in seeds}

    def fields(pairs, is_complete):
        selected = {}
        for kind, owner in pairs:
            edited = [
                field
                for field in template_fields.TYPES[owner]
                if template_fields.key(field) not in template_fields.GATED
                and (is_complete or field.type in template_fields.TYPES or field.type == "map:Quantity")
            ]
            if edited:
                selected[f"--fields {kind}/{owner}"] = scenarios.field_edits(kind, edited, is_complete)
        return selected

    every_pair = list(itertools.product(scenarios.ROLLING_KINDS, template_fields.PATHS))
    if options.seed or options.fields:
        return sequences(options.seed) | fields(
            [pair for pair in every_pair if {"all", pair[0], "/".join(pair)} & set(options.fields)], True
        )
    if options.seeds is not None:
        return sequences(range(options.seeds)) | fields(every_pair, True)
    return sequences(QUICK_SEEDS) | fields(zip(itertools.cycle(scenarios.ROLLING_KINDS), template_fields.PATHS), False)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument(
        "--seeds", type=int, metavar="N", help="run N sequences, and every edit of every template field"
    )
    parser.add_argument("--seed", type=int, nargs="+", default=[], help="run only these sequences")
    parser.add_argument(
        "--fields",
        nargs="+",
        default=[],
        metavar="KIND[/TYPE]",
        help="run only these template edits, such as Deployment/PodSpec, DaemonSet or all",
    )
    parser.add_argument(
        "--upstream-only",
        action="store_true",
        help="compare upstream with itself, to find comparisons that are not deterministic",
    )
    options = parser.parse_args()
    selected = select_scenarios(options)
    if not selected:
        parser.error("--fields matches nothing; give Deployment, StatefulSet or DaemonSet, and a type such as PodSpec")
    errors = [f"Docs/reference/differences.md has no row for: {topic}" for topic in accepted_differences.undocumented()]
    start = time.monotonic()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    planes, verdicts = [], []
    pool = concurrent.futures.ThreadPoolExecutor(WORKERS)
    try:
        for is_upstream in True, options.upstream_only:
            planes.append(ControlPlane(is_upstream, WORKERS * NODES_PER_WORKER))
        twin = Twin(planes)
        runs = {pool.submit(twin.run, scenario): name for name, scenario in selected.items()}
        for run in concurrent.futures.as_completed(runs):
            verdict, lines = run.result()
            verdicts.append(verdict)
            print(f"{len(verdicts)} done: {runs[run]}: {verdict}", *lines, sep="\n    ", flush=True)
    finally:
        pool.shutdown(wait=False, cancel_futures=True)
        for plane in planes:
            plane.stop()
    has_passed = all(map(twins.passes, verdicts))
    if has_passed:
        errors += [
            f"upstream rejects the sample of {template_fields.key(field)}; add a valid one to template_fields.py"
            for field in sorted(scenarios.rejected_fields)
        ]
    kinds = twins.EQUAL, twins.UPSTREAM_VARIES, "accepted", twins.TAFFRAIL_VARIES, twins.DIFFERENT
    counts = ", ".join(f"{verdicts.count(each)} {each}" for each in kinds)
    print(
        *errors,
        f"{len(verdicts)} scenarios, {next(twin.steps)} steps, {time.monotonic() - start:.0f} s: {counts}",
        sep="\n",
    )
    return 0 if has_passed and not errors else 1


if __name__ == "__main__":
    sys.exit(main())
