"""Compares two observations, and knows the differences that are no faults."""

import pathlib
import re

MANUAL = pathlib.Path(__file__).resolve().parents[3] / "Docs/reference/differences.md"

# Rewrites that remove the differences between the texts of 1.34 and 1.36.
NEWER_TEXTS = [
    (r"Created: Created container: \S+", "Created: Container created"),
    (r"Started: Started container \S+", "Started: Container started"),
    (r'(ResizeCompleted: .*),"generation":\d+', r"\1"),
]
# Keys that only 1.36 reports.
NEWER_KEYS = r"status\.(resources|allocatedResources)\.|event pod Normal ResizeStarted"

# Deliberate differences: the beginning of a line of the manual, and a rewrite that removes the difference from the
# keys and values of both sides.
ACCEPTED = [
    ("An Event's message is cut", r"(?s)^(event \S+ \w+ \w+: .{1000}).*", r"\1"),
    (
        "The error about a `subPath`",
        r'(failed to prepare subPath for volumeMount "[^"]+" of container "[^"]+"): .*',
        r"\1",
    ),
    ("An image's `USER` with a group", r"^uid=1234 gid=4321 groups=4321", "uid=1234 gid=0(root) groups=0(root)"),
]
# Deliberate differences that the generator avoids or an observation omits.
AVOIDED = ["A pod with `runAsGroup` and no `runAsUser`", "A probe that fails while its pod is being deleted"]


def undocumented():
    """Returns the accepted differences that the manual does not list."""
    lines = MANUAL.read_text().splitlines()
    return [
        text
        for text in [text for text, _, _ in ACCEPTED] + AVOIDED
        if not any(line.startswith("- " + text) for line in lines)
    ]


def rewritten(text):
    for *_, pattern, replacement in NEWER_TEXTS + ACCEPTED:
        text = re.sub(pattern, replacement, text)
    return text


def normalized(observation):
    return {rewritten(key): rewritten(value) for key, value in observation.items()}


def compare(*observations):
    """Takes upstream's observation and ours. Returns both values for each key at which they differ without a reason."""
    upstream, ours = map(normalized, observations)
    return {
        key: (upstream.get(key), ours.get(key))
        for key in sorted(upstream.keys() | ours.keys())
        if upstream.get(key) != ours.get(key) and (key in upstream or not re.match(NEWER_KEYS, key))
    }
