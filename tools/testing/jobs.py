"""Divides the tests into jobs. A job is one process of the test bundle."""

import dataclasses
import re
from collections.abc import Iterable, Sequence

# Each of their suites is a job that runs one test, and so one cluster, at a time. Every other target is one job.
CLUSTER_TARGETS = ("ProcessTests", "EndToEndTests")
# Long suites whose members share nothing. Each member is a job.
DIVIDED = re.compile(r"\.(Cluster|Corpus|DualStack|Node|Recorder)Tests$")
# Jobs that keep a core busy take two slots, as the unit tests do.
BUSY = re.compile(
    r"^EndToEndTests|\.(Corpus|ImportRehearsal|Incident|OutboundTwin|Owners|Plan|Recorder|TimelinePage|Torture)Tests"
)
# These run two busy clusters, and take three.
TWINS = re.compile(r"\.(Controller|Kubelet)TwinTests")
# `log changes` separates Helm's runs at pauses of two seconds, so this job takes all slots.
ALONE = re.compile(r"\.CausesInWordsTests")
# The longest jobs start first, in this order, so that the run does not end with one of them alone.
LONGEST = """
    DamagedHost SharedCluster KubeletTwin ControllerTwin MultiHost Identity KubectlTour Plugin HostRecovery
    Try EventStore ContinuousBackup ReleaseCompatibility ReleaseOutput PastState
""".split()


@dataclasses.dataclass
class Job:
    """`name` is the common prefix of the IDs in `tests` and `omitted`."""

    name: str
    tests: list[str] = dataclasses.field(default_factory=list)
    omitted: list[str] = dataclasses.field(default_factory=list)

    @property
    def has_cluster(self) -> bool:
        return self.name.split(".")[0] in CLUSTER_TARGETS

    def slots(self, capacity: int) -> int:
        if ALONE.search(self.name):
            return capacity
        if TWINS.search(self.name):
            return min(capacity, 3)
        return min(capacity, 2 if BUSY.search(self.name) or not self.has_cluster else 1)

    def arguments(self) -> list[str]:
        """Returns the bundle's arguments. It matches slowly, so the shorter of the two lists selects the tests."""
        if len(self.tests) < len(self.omitted):
            selection = ["--filter", any_prefix(self.tests)]
        else:
            selection = ["--filter", any_prefix([self.name])]
            selection += ["--skip", any_prefix(self.omitted)] if self.omitted else []
        return selection + (["--no-parallel"] if self.has_cluster else [])


def any_prefix(names: Iterable[str]) -> str:
    return f"^({'|'.join(map(re.escape, names))})([./]|$)"


def job_name(test: str) -> str:
    """Maps an ID such as `Target.Suite/Nested/test()` to its job."""
    target, path = test.split(".")[0], test.split("/")
    if target not in CLUSTER_TARGETS:
        return target
    return "/".join(path[: 2 if DIVIDED.search(path[0]) else 1])


def plan(tests: Iterable[str], filters: Sequence[re.Pattern[str]], skips: Sequence[re.Pattern[str]]) -> list[Job]:
    """Returns the jobs in starting order. As in `swift test`, a test must match any filter and no skip."""
    jobs: dict[str, Job] = {}
    for test in sorted(tests):
        job = jobs.setdefault(job_name(test), Job(job_name(test)))
        is_wanted = not filters or any(pattern.search(test) for pattern in filters)
        is_skipped = any(pattern.search(test) for pattern in skips)
        (job.tests if is_wanted and not is_skipped else job.omitted).append(test)
    return sorted(
        (job for job in jobs.values() if job.tests),
        key=lambda job: (
            bool(ALONE.search(job.name)),
            [not re.search(rf"\b{name}Tests", job.name) for name in LONGEST],
            not BUSY.search(job.name),
            job.has_cluster,
        ),
    )
