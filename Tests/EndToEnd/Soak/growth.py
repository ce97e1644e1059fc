"""The rules that tell a leak from noise, and a restart from a flat series."""

import re

# A server gains these whenever a client with other requests moves to it.
REQUEST_SERIES = re.compile(
    r"apiserver_(request_total|request_(sli_)?duration_seconds_(count|sum)|longrunning_requests)\{"
)
# Per unit: the growth that is noise, and the share of its level by which a series may drift.
LIMITS = {"memory (MB)": (2, 0.05), "descriptors": (4, 0), "metric series": (10, 0), "disk (MB)": (16, 0.05)}


def counted(series):
    """Returns the series whose number must not grow. Those of the soak's custom resources always count."""
    return [each for each in series if not REQUEST_SERIES.match(each) or "example.com" in each or "round-" in each]


def bounds(values):
    """Returns the floor and the peak, without a tenth of outliers at each end."""
    ordered, outliers = sorted(values), len(values) // 10
    return ordered[outliers], ordered[-1 - outliers]


def trend(values, unit):
    """Returns the peaks of the middle and the last third, and whether the series is flat.

    A leak raises both the floor and the peak, and a sawtooth with a period of up to a third raises neither.
    A series that sets a record in most samples has no allowance for drift.
    """
    third = len(values) // 3
    earlier_floor, earlier_peak = bounds(values[-2 * third : -third])
    floor, peak = bounds(values[-third // 2 :])[0], bounds(values[-third:])[1]
    records = sum(values[index] > max(values[-2 * third : index]) for index in range(-third, 0))
    noise, drift = LIMITS[unit]
    allowed = noise if records >= third * 3 / 4 else max(noise, earlier_peak * drift)
    return earlier_peak, peak, min(floor - earlier_floor, peak - earlier_peak) <= allowed


def discontinuities(names, baseline, present):
    """Describes each named process that is not in `present`, or has another identity than in `baseline`."""
    return [
        f"{name} has restarted" if name in present else f"{name} is not running"
        for name in names
        if name not in present or present[name] != baseline.get(name)
    ]
