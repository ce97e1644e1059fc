"""Checks CSI volumes, device plugins and DRA on simulated hosts, with the drivers in drivers/.

Scenarios run concurrently. Each prints one line per check and stops at its first failure.
TAFFRAIL_BINARY is the executable (default: .build/release/taffrail).
"""

import argparse
import contextlib
import importlib
import pathlib
import shutil
import signal
import sys
import tempfile
import threading
import traceback

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2]))

from Harness.sandbox import BINARY
from support.checks import Failure, check, report
from support.cluster import SERVER, Cluster
from support.workloads import Workloads

# A host, and scenarios that run on it one after the other.
LANES = [
    (SERVER, ["features", "volume_limit"]),
    (SERVER, ["faulty_driver"]),
    ("lost", ["lost_node"]),
    ("killed", ["kubelet_kill", "scale"]),
    ("devices", ["device_plugin", "dynamic_resources", "reboot"]),
]
SCENARIOS = [name for _, names in LANES for name in names]


def run_lane(cluster, host, names, failures):
    for name in names:
        threading.current_thread().name = name
        try:
            importlib.import_module(f"scenarios.{name}").run(cluster, cluster.hosts[host])
        except Exception as error:
            failures.append(f"{name}: {error if isinstance(error, Failure) else traceback.format_exc()}")
            report(f"FAILED: {failures[-1]}")
            return


def run(cluster, package, lanes):
    """Returns the failures."""
    failures = []
    try:
        cluster.start(package)
        threads = [threading.Thread(target=run_lane, args=(cluster, *lane, failures), daemon=True) for lane in lanes]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        if not failures:
            for name, host in cluster.hosts.items():
                check(f"nothing is left on {name}", [], Workloads(cluster, host).leftovers)
    except Failure as error:
        failures.append(str(error))
    return failures + [f"{entry['key']}: {entry['rule']}" for entry in cluster.journal.find(phase="violation")]


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("scenarios", nargs="*", help=f"any of {', '.join(SCENARIOS)} (default: all but scale)")
    parser.add_argument("--keep", action="store_true", help="after a failure, leave the hosts running")
    parser.add_argument("--list", action="store_true", help="print the names of the scenarios")
    arguments = parser.parse_intermixed_args()
    if arguments.list:
        return print(*SCENARIOS, sep="\n")
    selected = set(arguments.scenarios) or set(SCENARIOS) - {"scale"}
    if unknown := selected - set(SCENARIOS):
        parser.error(f"unknown scenarios: {', '.join(sorted(unknown))}")
    lanes = [(host, [name for name in names if name in selected]) for host, names in LANES if selected & set(names)]

    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))
    threading.current_thread().name = "cluster"
    work = pathlib.Path(tempfile.mkdtemp(prefix="plugins-")).resolve()
    cluster, failures = Cluster(work, [host for host, _ in lanes]), []
    try:
        if failures := run(cluster, BINARY, lanes):
            print(*(f"FAILED: {failure}" for failure in failures), sep="\n", file=sys.stderr)
            with contextlib.suppress(Failure):
                print(cluster.describe(), file=sys.stderr)
    finally:
        if failures and arguments.keep:
            print(
                f"Stop the hosts with: Tests/EndToEnd/Host/hosts destroy {work}/hosts",
                file=sys.stderr,
            )
        else:
            cluster.destroy()
            shutil.rmtree(work)
    if failures:
        sys.exit(1)
    print("All checks passed.")


if __name__ == "__main__":
    main()
