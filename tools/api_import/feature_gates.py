"""Derives gated-fields.tsv from the tags of Go fields and from upstream's list of gates."""

import re
from pathlib import Path
from typing import NamedTuple

from .files import corrupt, read_text
from .go_api import GoAPI
from .tables import Row

LIST = "test/compatibility_lifecycle/reference/versioned_feature_list.yaml"
DECLARATIONS = "pkg/features/kube_features.go"
SPEC = re.compile(r"  - default: (true|false)\n    lockToDefault: \w+\n(?:    .*\n)*?    preRelease: (\w+)\n")


class State(NamedTuple):
    stage: str
    default: str


def states(root: Path) -> dict[str, State]:
    """Returns the latest stage and default of each gate in a kubernetes/kubernetes checkout."""
    path = root / LIST
    source = read_text(path)
    found = {}
    for entry in source.split("\n- name: ")[1:]:
        if specs := SPEC.findall(entry):
            found[entry.partition("\n")[0]] = State(specs[-1][1], specs[-1][0])
    # The list still parses if it is truncated between two entries.
    for name in re.findall(r'^\t(\w+) +featuregate\.Feature = "', read_text(root / DECLARATIONS), re.M):
        if name not in found:
            raise corrupt(path, f"no gate {name}, which {DECLARATIONS} has")
    if not found or not re.search(r'version: "[\d.]+"\n\Z', source):
        raise corrupt(path, "truncated")
    return found


def rows(api: GoAPI, type_names: list[str], gate_states: dict[str, State]) -> list[Row]:
    """A tag can outlive its gate, which then has no stage and no default."""
    return [
        [type_name, name, gate, *gate_states.get(gate, ("-", "-"))]
        for type_name in type_names
        for name, field in sorted(api.fields(type_name).items())
        for gate in field.gates
    ]
