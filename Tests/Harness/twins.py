"""Decides whether upstream's own races explain the differences of a twin test."""

import dataclasses
from collections.abc import Callable, Hashable, Mapping, Sequence

RUNS = 3
EQUAL, UPSTREAM_VARIES, TAFFRAIL_VARIES, DIFFERENT = "equal", "upstream varies", "Taffrail varies", "different"


@dataclasses.dataclass
class Run:
    """One run of a case on both sides. It ends at the first stage that differs."""

    # Upstream's value and ours, by stage and location.
    differences: Mapping[Hashable, tuple[object, object]]
    # Returns upstream's value at a stage and location that the run has passed.
    upstream: Callable[[Hashable], object]
    report: Sequence[str] = ()


def judge(run: Callable[[int], Run], limit: int = RUNS) -> tuple[str, Run]:
    """Repeats a case that differs. Returns the verdict, and the run that shows it.

    A run that agrees excuses an earlier difference only if upstream's result has changed at that place.
    """
    earlier: list[Run] = []
    for number in range(limit):
        latest = run(number)
        if latest.differences:
            earlier.append(latest)
            continue
        for each in earlier:
            if all(latest.upstream(key) == value for key, (value, _) in each.differences.items()):
                return TAFFRAIL_VARIES, each
        return (UPSTREAM_VARIES, earlier[-1]) if earlier else (EQUAL, latest)
    return DIFFERENT, earlier[-1]


def passes(verdict: str) -> bool:
    return verdict not in (TAFFRAIL_VARIES, DIFFERENT)
