"""Measures how time, the kubelet's CPU time and the number of calls grow with a node's volumes."""

import contextlib
import os
import time

from support.checks import check, report
from support.workloads import Workloads


@contextlib.contextmanager
def measured(cluster, host, title):
    def sample():
        fields = host.path(f"/proc/{host.pid(f'kubelet-{host.name}')}/stat").read_text().split()
        seconds = (int(fields[13]) + int(fields[14])) / os.sysconf("SC_CLK_TCK")
        return time.monotonic(), seconds, len(cluster.journal.find(node=host.name, phase="done"))

    before = sample()
    yield
    elapsed, cpu, calls = (now - then for now, then in zip(sample(), before, strict=True))
    report(f"{title}: {elapsed:.1f} s, {cpu:.2f} s of kubelet CPU, {calls} calls")


def run(cluster, host):
    workloads = Workloads(cluster, host)
    for count in (3, 30):
        claims = [f"of-{count}-{index}" for index in range(count)]
        with measured(cluster, host, f"start of {count} pods with a volume each"):
            workloads.create_with_claims(claims)
            workloads.await_running("the pods run", claims)
        workloads.write(claims)
        with measured(cluster, host, f"end of {count} pods"):
            workloads.delete(claims)
            check("their volumes are released", [], lambda: workloads.uses(claims))
        workloads.read_back(claims, claims)
        workloads.await_clean(claims)
