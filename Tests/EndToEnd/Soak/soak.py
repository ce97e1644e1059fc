#!/usr/bin/env python3
"""Runs the churn of a month on three servers, a recorder, the alerts and a real node. Needs root.

Fails unless memory, descriptors, metric series and disk are flat over the last third.
"""

import argparse
import collections
import concurrent.futures
import dataclasses
import functools
import os
import pathlib
import signal
import sys
import time

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2]))
sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "Reports"))

import churn
import usage
from Harness.client import Client
from Harness.process import Process
from Harness.readiness import await_served
from testbed import Testbed, enter_network_namespace, output

HERE = pathlib.Path(__file__).resolve().parent
SAMPLES = 60
MEMORY_LIMIT_MB = 8000
RECORDER, ALERTS = "127.0.0.1:9090", "127.0.0.1:9091"


def sample(testbed, servers):
    yield from usage.of_processes(testbed.binary)
    for number, server in servers.items():
        yield f"server --id {number}", "metric series", usage.series(server)
        yield f"server --id {number}", "disk (MB)", usage.megabytes(f"{testbed.home}/server-{number}")
    yield "record", "disk (MB)", usage.megabytes(testbed.recording)
    yield "record", "metric series", usage.series(Client(f"http://{RECORDER}"))
    yield "check", "metric series", usage.series(Client(f"http://{ALERTS}"))
    yield "kubelet", "disk (MB)", usage.megabytes(f"{testbed.home}/nodes/worker-1")
    yield "kubelet", "metric series", usage.series(testbed.api, "/api/v1/nodes/worker-1/proxy/metrics")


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


def soak(testbed, rounds, table):
    """Returns the samples of each name and unit."""
    servers = {n: dataclasses.replace(testbed.api, url=f"https://127.0.0.1:{7442 + n}") for n in (1, 2, 3)}
    samples, start = collections.defaultdict(list), time.monotonic()
    start_stream_source(testbed.api)
    for step in range(SAMPLES):
        numbers = range(rounds * step // SAMPLES, rounds * (step + 1) // SAMPLES)
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            list(pool.map(functools.partial(churn.run_round, testbed.api), numbers))
        churn.interrupt_streams("ticker")
        # A later restart would hide a server's growth.
        if step < SAMPLES // 3 and step % 4 == 0:
            output(testbed.binary, "cluster", "kill-leader")
            for server in servers.values():
                await_served(server, "/readyz")
        for name, unit, value in sample(testbed, servers):
            samples[name, unit].append(value)
            print(numbers.stop, name, unit, round(value), sep="\t", file=table, flush=True)
        memory = sum(values[-1] for (_, unit), values in samples.items() if unit == "memory (MB)")
        print(f"{time.monotonic() - start:.0f} s: {numbers.stop} of {rounds} rounds, {memory:.0f} MB", flush=True)
        assert 0 < memory < MEMORY_LIMIT_MB, f"the processes hold {memory:.0f} MB"
    return samples


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary", type=os.path.abspath)
    parser.add_argument("--rounds", type=int, default=5000, help="each has a namespace, a CRD and 20 Jobs")
    parser.add_argument("--out", type=os.path.abspath, default=".build/soak", help="for logs and samples.tsv")
    options = parser.parse_args()
    enter_network_namespace()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("Stopped."))
    os.makedirs(options.out, exist_ok=True)
    flags = ["--retention", "10m", "--metrics-listen", RECORDER]
    with Testbed(options.binary, options.out, configuration=HERE / "cluster.conf", recorder_flags=flags) as testbed:
        follow = f"check -A --follow --state incidents.json --metrics-listen {ALERTS} --data".split()
        with (
            Process([options.binary, *follow, testbed.recording], options.out + "/alerts"),
            open(options.out + "/samples.tsv", "w") as table,
        ):
            samples = soak(testbed, options.rounds, table)
    trends = {key: usage.trend(values, key[1]) for key, values in sorted(samples.items())}
    for (name, unit), (before, after, is_flat) in trends.items():
        print(f"{name:20} {unit:14} {before:7.0f} {after:7.0f}  {'flat' if is_flat else 'GROWS'}")
    return 0 if all(is_flat for _, _, is_flat in trends.values()) else 1


if __name__ == "__main__":
    sys.exit(main())
