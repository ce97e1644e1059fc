#!/usr/bin/env python3
"""Runs the churn of a month on three servers, a recorder, the alerts and a real node. Needs root.

Fails unless memory, descriptors, metric series and disk are flat over the last third. In the last two thirds, no
process may restart, history must be compacted, and the recorder and the alerts must miss nothing.
"""

import argparse
import collections
import concurrent.futures
import dataclasses
import functools
import os
import pathlib
import shutil
import signal
import sys
import time

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2]))
sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "Reports"))

import churn
import growth
import usage
from Harness.client import CONNECTION_ERRORS, APIError, Client
from Harness.process import Process
from Harness.readiness import await_served
from Harness.wait import until
from testbed import Testbed, enter_network_namespace, output, run

HERE = pathlib.Path(__file__).resolve().parent
SAMPLES = 60
MEMORY_LIMIT_MB = 8000
RECORDER, ALERTS = "127.0.0.1:9090", "127.0.0.1:9091"
SERVERS = {number: f"https://127.0.0.1:{7442 + number}" for number in (1, 2, 3)}
PROCESSES = [f"server --id {number}" for number in SERVERS]
PROCESSES += ["record", "check", "kubelet", "kubelet --hollow", "endpoint", "supervise"]


def sample(testbed, servers, processes):
    for name in PROCESSES:
        for unit, value in usage.of_process(processes[name][1]):
            yield name, unit, value
    for number in servers:
        yield f"server --id {number}", "disk (MB)", usage.megabytes(f"{testbed.home}/server-{number}")
    yield "record", "disk (MB)", usage.megabytes(testbed.recording)
    yield "kubelet", "disk (MB)", usage.megabytes(f"{testbed.home}/nodes/worker-1")
    for name, series in metric_series(testbed, servers).items():
        yield name, "metric series", len(growth.counted(series))


def metric_series(testbed, servers):
    return {f"server --id {number}": usage.metrics(server) for number, server in servers.items()} | {
        "record": usage.metrics(Client(f"http://{RECORDER}")),
        "check": usage.metrics(Client(f"http://{ALERTS}")),
        "kubelet": usage.metrics(testbed.api, "/api/v1/nodes/worker-1/proxy/metrics"),
    }


def running(testbed, baseline=None):
    """Returns the processes. Fails if one is missing, or has restarted since `baseline`."""
    processes = usage.processes(testbed.binary)
    errors = growth.discontinuities(PROCESSES, baseline or processes, processes)
    assert not errors, "; ".join(errors)
    return processes


def lapses(alerts):
    """Counts the times that the recorder or the alerts have missed changes."""
    return collections.Counter(
        {
            "gaps in the recording": usage.metrics(Client(f"http://{RECORDER}"))["taffrail_recorder_gaps_total"],
            "skips of the alerts": alerts.output().count("Skipped to the present"),
        }
    )


def cpu_seconds(processes):
    used = {name: usage.cpu_seconds(processes[name][1]) for name in PROCESSES}
    return collections.Counter(used, driver=sum(os.times()[:4]))


def write_marker(testbed):
    """Returns the revisions of a new write in the cluster and in the recording."""
    patch = {"metadata": {"annotations": {"soak-marker": str(time.monotonic_ns())}}}
    write = functools.partial(testbed.api.call, "PATCH", "/api/v1/namespaces/default", patch)
    revision = int(until("a write", write, tolerate=(APIError, *CONNECTION_ERRORS))["metadata"]["resourceVersion"])
    return revision, testbed.await_recorded(revision, "namespaces/default")


def await_compactions(testbed, servers, revision, recorded):
    """Waits until the servers have compacted `revision`, and the recorder its own revision `recorded`."""

    def oldest():
        return min(usage.metrics(server)["taffrail_store_oldest_revision"] for server in servers.values())

    until(f"the compaction of revision {revision}", oldest, lambda found: found > revision, pause=5)
    read = [testbed.binary, "log", "at", "--data", testbed.recording, str(recorded), "get", "namespaces"]
    until("the recorder's retention", lambda: run(read)[2], lambda error: "not in this log" in error, pause=5)


def await_alert(testbed, alerts):
    """Causes a fault, which must reach the alerts through the recorder."""
    pod = {"metadata": {"name": "unschedulable"}, "spec": {**churn.POD, "nodeSelector": {"no-such": "label"}}}
    testbed.api.call("POST", "/api/v1/namespaces/default/pods", pod)
    alerts.printed("default/unschedulable")


def start_stream_source(api):
    container = {
        "name": "ticker",
        "image": "taffrail/busybox:1",
        "command": ["sh", "-c", "while date; do sleep 1; done"],
    }
    pod = {"metadata": {"name": "ticker"}, "spec": {"nodeName": "worker-1", "containers": [container]}}
    api.call("POST", "/api/v1/namespaces/default/pods", pod)
    output("kubectl", "wait", "pod/ticker", "--for=condition=Ready", "--timeout=4m")
    output("kubectl", "cordon", "worker-1")


def start_hollow_nodes(testbed):
    """Connects them to one server.

    Through the endpoint they would change servers whenever their watches expire. A server needs more memory for them
    than the tolerance allows, so its two thirds would compare different work.
    """
    kubeconfig = shutil.copy(testbed.home + "/pki/hollow-nodes.kubeconfig", testbed.directory)
    config = ("kubectl", "--kubeconfig", kubeconfig, "config")
    cluster = output(*config, "view", "-o", "jsonpath={.clusters[0].name}")
    output(*config, "set-cluster", cluster, "--server", SERVERS[2])
    return Process([testbed.binary, "kubelet", "--hollow", "10", "--kubeconfig", kubeconfig], testbed.out + "/hollow")


def run_step(testbed, rounds, step):
    """Returns the number of rounds so far."""

    def numbers(step):
        return range(max(0, rounds * step // SAMPLES), rounds * (step + 1) // SAMPLES)

    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        list(pool.map(functools.partial(churn.run_round, testbed.api), numbers(step)))
    churn.interrupt_streams("ticker")
    # A namespace takes five seconds to terminate, so its deletion overlaps the next steps.
    churn.await_deleted(testbed.api, numbers(step - 2))
    return numbers(step).stop


def soak(testbed, alerts, rounds, table):
    """Returns the failures."""
    servers = {number: dataclasses.replace(testbed.api, url=url) for number, url in SERVERS.items()}
    samples, start, baseline = collections.defaultdict(list), time.monotonic(), None
    # Its TLS handshakes would be most of the driver's CPU time.
    testbed.writer.stopped.set()
    start_stream_source(testbed.api)
    alerts.printed("Checking")
    for step in range(SAMPLES):
        if step == SAMPLES // 3:
            baseline = running(testbed)
            earlier_lapses, earlier_cpu = lapses(alerts), cpu_seconds(baseline)
            earlier_series = metric_series(testbed, servers)
        done = run_step(testbed, rounds, step)
        # The caches of a restarted server need time to fill before they are compared.
        if step < SAMPLES // 6 and step % 2 == 0:
            output(testbed.binary, "cluster", "kill-leader")
            for server in servers.values():
                await_served(server, "/readyz")
        if step == SAMPLES * 2 // 3:
            due_for_compaction = write_marker(testbed)
        for name, unit, value in sample(testbed, servers, running(testbed, baseline)):
            samples[name, unit].append(value)
            print(done, name, unit, round(value, 2), sep="\t", file=table, flush=True)
        memory = sum(values[-1] for (_, unit), values in samples.items() if unit == "memory (MB)")
        print(f"{time.monotonic() - start:.0f} s: {done} of {rounds} rounds, {memory:.0f} MB", flush=True)
        assert memory < MEMORY_LIMIT_MB, f"the processes hold {memory:.0f} MB"
    failures = report_trends(samples)
    for name, series in metric_series(testbed, servers).items():
        for each in sorted(growth.counted(series.keys() - earlier_series[name].keys()))[:20]:
            print(f"{name:20} has the new series {each}")
    for name, seconds in (cpu_seconds(baseline) - earlier_cpu).items():
        print(f"{name:20} {1000 * seconds / (rounds - rounds // 3):4.0f} ms of CPU per round", flush=True)
    churn.await_deleted(testbed.api, range(rounds))
    await_alert(testbed, alerts)
    await_compactions(testbed, servers, *due_for_compaction)
    running(testbed, baseline)
    return failures + [f"{count:.0f} {name}" for name, count in (lapses(alerts) - earlier_lapses).items()]


def report_trends(samples):
    """Prints the peaks of the middle and the last third, and returns the series that grow."""
    growing = []
    for (name, unit), values in sorted(samples.items()):
        before, after, is_flat = growth.trend(values, unit)
        print(f"{name:20} {unit:14} {before:7.0f} {after:7.0f}  {'flat' if is_flat else 'GROWS'}")
        if not is_flat:
            growing.append(f"{unit} of {name}")
    return growing


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary", type=os.path.abspath)
    parser.add_argument("--rounds", type=int, default=5000, help="each has a namespace, a CRD and 20 Jobs")
    parser.add_argument("--out", type=os.path.abspath, default=".build/soak", help="for logs and samples.tsv")
    options = parser.parse_args()
    enter_network_namespace()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("Stopped."))
    os.makedirs(options.out, exist_ok=True)
    flags = ["--retention", "2m", "--metrics-listen", RECORDER]
    with Testbed(options.binary, options.out, configuration=HERE / "cluster.conf", recorder_flags=flags) as testbed:
        follow = f"check -A --follow --state incidents.json --metrics-listen {ALERTS} --data".split()
        with (
            start_hollow_nodes(testbed),
            Process([options.binary, *follow, testbed.recording], options.out + "/alerts") as alerts,
            open(options.out + "/samples.tsv", "w") as table,
        ):
            failures = soak(testbed, alerts, options.rounds, table)
    print(f"Failed: {'; '.join(failures)}." if failures else "The soak passed.")
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
