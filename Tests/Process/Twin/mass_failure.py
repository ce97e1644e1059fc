#!/usr/bin/env -S python3 -B
"""Fails many nodes at once in five zones, and compares the pace of evictions on upstream and on Taffrail.

Needs TAFFRAIL_BINARY, and kubectl, etcd and upstream's control plane in PATH.
"""

import concurrent.futures
import contextlib
import datetime
import itertools
import pathlib
import sys

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2]))

from Harness.cluster import Cluster
from Harness.wait import until

ZONE = "topology.kubernetes.io/zone"
MERGE_PATCH = {"Content-Type": "application/merge-patch+json"}
# By zone: its working nodes, its failed nodes, and their other labels. The last zone's second taint follows the set-up.
ZONES = {
    "large": (1, 58, {}),
    "small": (1, 4, {}),
    "minor": (1, 2, {}),
    "excluded": (1, 4, {"node.kubernetes.io/exclude-disruption": ""}),
    "lost": (0, 4, {}),
}


def readiness(status):
    return {"status": {"conditions": [{"type": "Ready", "status": status}]}}


def taint_times(cluster):
    """Returns the seconds at which each zone's nodes got a NoExecute taint, in order."""
    times = {zone: [] for zone in ZONES}
    for node in cluster.api.call("GET", "/api/v1/nodes?labelSelector=failed")["items"]:
        for taint in node["spec"].get("taints", []):
            if taint["effect"] == "NoExecute":
                added = datetime.datetime.fromisoformat(taint["timeAdded"].replace("Z", "+00:00"))
                times[node["metadata"]["labels"][ZONE]].append(added.timestamp())
    return {zone: sorted(each) for zone, each in times.items()}


def pace(times, failed, start):
    """Names the least interval that the taints have kept. Their times are whole seconds."""
    gaps = [second - first for first, second in itertools.pairwise(times)]
    if len(times) == failed:
        return "all, 10 s apart" if min(gaps) >= 9 else "all, faster"
    if not times or times[-1] <= start:
        return "stopped"
    return "100 s apart" if gaps and gaps[-1] >= 99 else "some, faster"


def observe(is_upstream):
    nodes = sum(zone[0] for zone in ZONES.values())
    with contextlib.closing(Cluster(is_upstream=is_upstream, nodes=nodes)) as cluster:
        working = cluster.nodes()
        for zone, (count, failed, labels) in ZONES.items():
            for _ in range(count):
                cluster.output("kubectl", "label", "--overwrite", "node", working.pop(), f"{ZONE}={zone}")
            # Upstream chooses the rate by a zone's size when its disruption begins, so all nodes exist first.
            names = [f"{zone}-{number}" for number in range(failed)]
            for name in names:
                meta = {"name": name, "labels": labels | {ZONE: zone, "failed": ""}}
                cluster.api.call("POST", "/api/v1/nodes", {"metadata": meta} | readiness("True"))
            for name in names:
                cluster.api.call("PATCH", f"/api/v1/nodes/{name}/status", readiness("Unknown"), MERGE_PATCH)

        def has_ended(times):
            are_done = all(len(times[zone]) == ZONES[zone][1] for zone in ("minor", "excluded", "lost"))
            return are_done and len(times["large"]) > 1 and times["large"][-1] > times["lost"][1]

        times = until("the large zone's next taint", lambda: taint_times(cluster), has_ended, pause=2)
        return {zone: pace(times[zone], ZONES[zone][1], times["lost"][1]) for zone in ZONES}


def main():
    with concurrent.futures.ThreadPoolExecutor() as pool:
        upstream, ours = pool.map(observe, (True, False))
    for zone in ZONES:
        print(f"{zone}: upstream {upstream[zone]}; Taffrail {ours[zone]}")
    different = sum(upstream[zone] != ours[zone] for zone in ZONES)
    print(f"{len(ZONES)} zones, {different} different")
    return different


if __name__ == "__main__":
    sys.exit(main())
