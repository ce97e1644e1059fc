"""Lists how upstream's Go types differ from the tables."""

from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

from . import feature_gates, go_source, tables, versions
from .go_api import GoAPI, Kind, element

SECTIONS = ["Versions", "Resources", "Types", "Fields"]
STATUSES = ["new", "promoted", "changed", "removed"]


class Change(NamedTuple):
    section: str
    status: str
    name: str
    notes: list[str]


class Baseline:
    """The contents of the tables that a comparison needs."""

    def __init__(self, directory: Path) -> None:
        self.served = {
            _kind(group, version, kind)
            for group, version, resource, kind, *_ in tables.read_imported(directory, "resources.tsv")
            if "/" not in resource
        }
        # The package of each kind that upstream has a client for, served or not.
        self.kind_packages = {_kind(*row[:3]): row[3] for row in tables.read_imported(directory, "upstream-kinds.tsv")}
        # The JSON type of each field, by type and name.
        self.fields: dict[str, dict[str, str]] = {row[0]: {} for row in tables.read_imported(directory, "types.tsv")}
        for type_name, field, json_type, *_ in tables.read_imported(directory, "fields.tsv"):
            self.fields.setdefault(type_name, {})[field] = json_type
        self.gates: dict[tuple[str, str], dict[str, feature_gates.State]] = {}
        for type_name, field, gate, stage, default in tables.read_imported(directory, "gated-fields.tsv"):
            self.gates.setdefault((type_name, field), {})[gate] = feature_gates.State(stage, default)


class Comparison:
    """`gate_states` is empty unless the source is a kubernetes/kubernetes checkout."""

    def __init__(self, baseline: Baseline, api: GoAPI, gate_states: dict[str, feature_gates.State]) -> None:
        self.baseline, self.api, self.gate_states = baseline, api, gate_states
        self.previous_kinds = {kind for kind, package in baseline.kind_packages.items() if api.covers(package + ".")}
        self.successors = self._successors()

    def changes(self) -> list[Change]:
        found = [*self._versions(), *self._resources(), *self._types()]
        return sorted(found, key=lambda change: (STATUSES.index(change.status), change.name))

    def _successors(self) -> dict[str, str]:
        """Maps each served package that upstream removed to the most stable package that has one of its kinds."""
        found = {}
        for kind in sorted(self.baseline.served & self.previous_kinds - set(self.api.resources)):
            package = self.baseline.kind_packages[kind]
            remaining = _versions_of(kind, set(self.api.resources))
            if remaining and package not in map(_package, self.api.types):
                found[package] = _package(self.api.resources[kind._replace(version=remaining[-1])])
        return found

    def _versions(self) -> Iterator[Change]:
        before, after = ({kind[:2] for kind in kinds} for kinds in (self.previous_kinds, set(self.api.resources)))
        served = {kind[:2] for kind in self.baseline.served}
        for pair in before ^ after:
            status = "new" if pair in after else "removed"
            yield Change("Versions", status, versions.group_version(*pair), ["served"] if pair in served else [])

    def _resources(self) -> Iterator[Change]:
        for kind in self.previous_kinds ^ set(self.api.resources):
            name = f"{versions.group_version(kind.group, kind.version)} {kind.name}"
            if kind in self.previous_kinds:
                notes = ["served"] if kind in self.baseline.served else []
                if remaining := _versions_of(kind, set(self.api.resources)):
                    notes.append("remains in " + ", ".join(remaining))
                yield Change("Resources", "removed", name, notes)
                continue
            earlier = _versions_of(kind, self.previous_kinds)
            is_promoted = bool(earlier) and versions.rank(kind.version)[0] > versions.rank(earlier[-1])[0]
            notes = [f"{'from' if is_promoted else 'also in'} {earlier[-1]}"] if earlier else []
            notes += self._type_gates(self.api.resources[kind])
            yield Change("Resources", "promoted" if is_promoted else "new", name, notes)

    def _types(self) -> Iterator[Change]:
        """Compares the types that an import would have: those in the tables, and those of GA resources."""
        previous = {self._renamed(name): name for name in self.baseline.fields if self.api.covers(name)}
        stable = {name for kind, name in self.api.resources.items() if not versions.is_prerelease(kind.version)}
        stable |= {name + "List" for name in stable}
        origins = self._prerelease_origins()
        for name in self.api.reachable(set(previous) | stable):
            if name not in previous:
                notes = [f"from {origins[name]}"] if name in origins else []
                yield Change("Types", "promoted" if notes else "new", _short(name), notes + self._type_gates(name))
            elif previous[name] != name:
                old, new = (_package(each).rpartition(".")[2] for each in (previous[name], name))
                status = "promoted" if versions.rank(new)[0] > versions.rank(old)[0] else "changed"
                yield Change("Types", status, _short(name), [f"from {old}"])
            yield from self._fields(name, previous.get(name))
        for name in set(previous) - set(self.api.types):
            yield Change("Types", "removed", _short(previous[name]), [])

    def _prerelease_origins(self) -> dict[str, str]:
        """Maps the types of each promoted resource to its earlier version, if that has a type of the same name."""
        found = {}
        for kind in sorted(set(self.api.resources) - self.previous_kinds):
            for version in _versions_of(kind, self.previous_kinds)[-1:]:
                package = self.baseline.kind_packages[kind._replace(version=version)]
                root = self.api.resources[kind]
                for name in self.api.reachable({root, root + "List"}):
                    if name == root or f"{package}.{name.rpartition('.')[2]}" in self.api.types:
                        found[name] = version
        return found

    def _fields(self, type_name: str, previous: str | None) -> Iterator[Change]:
        before, after = self.baseline.fields.get(previous or "", {}), self.api.fields(type_name)
        for name, field in after.items():
            label = f"{_short(type_name)}.{name}"
            if name not in before:
                # A new type stands for its fields, except for those with a gate.
                if previous or field.gates:
                    yield Change("Fields", "new", label, [_short(field.json_type), *map(self._gate, field.gates)])
                continue
            # A type of a package that was not read, such as types.UID, may be a scalar under another name.
            known = "." not in element(field.json_type) or element(field.json_type) in self.api.types
            if self._renamed(before[name]) != field.json_type and (known or "." in before[name]):
                notes = [f"{_short(before[name])} -> {_short(field.json_type)}", *map(self._gate, field.gates)]
                yield Change("Fields", "changed", label, notes)
            yield from self._gate_changes(label, self.baseline.gates.get((previous or "", name), {}), field.gates)
        for name in set(before) - set(after):
            gates = [f"gate {gate}" for gate in self.baseline.gates.get((previous or "", name), {})]
            yield Change("Fields", "removed", f"{_short(previous or '')}.{name}", gates)

    def _gate_changes(self, label: str, before: dict[str, feature_gates.State], after: list[str]) -> Iterator[Change]:
        for gate, old in before.items():
            new = self.gate_states.get(gate, old)
            if gate not in after:
                # An alpha gate that loses its tag was renamed or merged; it does not skip beta.
                status = "promoted" if not after and old.stage in ("Beta", "GA") else "changed"
                yield Change("Fields", status, label, [f"no longer tagged with {gate}"])
            elif new != old:
                stages = ["Alpha", "Beta", "GA"]
                rose = old.stage in stages and new.stage in stages[stages.index(old.stage) + 1 :]
                notes = [self._gate(gate), f"was {_state(old)}"]
                yield Change("Fields", "promoted" if rose else "changed", label, notes)
        for gate in sorted(set(after) - set(before)):
            yield Change("Fields", "changed", label, [f"now tagged with {self._gate(gate)}"])

    def _renamed(self, name: str) -> str:
        for old, new in self.successors.items():
            name = name.replace(old + ".", new + ".")
        return name

    def _type_gates(self, type_name: str) -> list[str]:
        return list(map(self._gate, go_source.gates(self.api.types[type_name].comments)))

    def _gate(self, gate: str) -> str:
        return f"gate {gate}" + (f" ({_state(self.gate_states[gate])})" if gate in self.gate_states else "")


def report(changes: list[Change]) -> str:
    lines = []
    for section in SECTIONS:
        members = [change for change in changes if change.section == section]
        counts = [(sum(change.status == status for change in members), status) for status in STATUSES]
        lines.append(f"{section}: " + (", ".join(f"{count} {status}" for count, status in counts if count) or "same"))
        lines += [f"  {change.status:9}{change.name}  {'; '.join(change.notes)}".rstrip() for change in members]
    return "\n".join(lines)


def _kind(group: str, version: str, name: str) -> Kind:
    return Kind("" if group == "-" else group, version, name)


def _versions_of(kind: Kind, kinds: set[Kind]) -> list[str]:
    """Returns the versions in which `kinds` has the same group and kind, the most stable last."""
    found = [other.version for other in kinds if (other.group, other.name) == (kind.group, kind.name)]
    return sorted(found, key=versions.rank)


def _package(type_name: str) -> str:
    return type_name.rpartition(".")[0]


def _short(json_type: str) -> str:
    """Shortens a type's name to its last three parts, as in []core.v1.Pod."""
    name = element(json_type)
    return json_type.removesuffix(name) + ".".join(name.split(".")[-3:])


def _state(state: feature_gates.State) -> str:
    return "unlisted" if state.stage == "-" else f"{state.stage}, {'on' if state.default == 'true' else 'off'}"
