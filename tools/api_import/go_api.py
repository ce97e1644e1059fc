"""The JSON view of upstream's Go types, under their OpenAPI names."""

import re
from pathlib import Path
from typing import NamedTuple

from . import checkout, go_source

SCALARS = {
    "string": "string", "bool": "boolean", "int32": "integer:int32", "int64": "integer:int64",
    "float64": "number:double", "[]byte": "string:byte",
}
TYPE_META = "k8s.io/apimachinery/pkg/apis/meta/v1.TypeMeta"


class Kind(NamedTuple):
    group: str
    version: str
    name: str


class Field(NamedTuple):
    # In the notation of fields.tsv. A type of a module that was not read keeps its OpenAPI name.
    json_type: str
    gates: list[str]


class GoAPI:
    def __init__(self, modules: dict[str, Path]) -> None:
        self.modules = list(modules)
        self.packages = {path: go_source.parse(path, source) for path, source in checkout.packages(modules).items()}
        self.types: dict[str, go_source.Type] = {}
        # The type of each kind that has a client of its own.
        self.resources: dict[Kind, str] = {}
        for path, package in self.packages.items():
            for name, declared in package.types.items():
                type_name = _schema_name(f"{path}.{name}")
                self.types[type_name] = declared
                if declared.is_resource and package.group is not None:
                    self.resources[Kind(package.group, path.rpartition("/")[2], name)] = type_name

    def covers(self, type_name: str) -> bool:
        """Reports whether the type's module was read."""
        return type_name.startswith(tuple(checkout.schema_package(module) + "." for module in self.modules))

    def fields(self, type_name: str) -> dict[str, Field]:
        """Returns a type's fields by JSON name, with those of inlined structs."""
        declared = self.types.get(type_name)
        found: dict[str, Field] = {}
        for field in declared.fields if declared and not declared.has_custom_json else []:
            if field.name:
                found[field.name] = Field(self._json_type(field.type), field.gates)
            elif field.type == TYPE_META:
                found |= {name: Field("string", []) for name in ("apiVersion", "kind")}
            else:
                found |= self.fields(_schema_name(field.type))
        return found

    def reachable(self, roots: set[str]) -> set[str]:
        """Returns the declared types among `roots`, and those that their fields lead to."""
        found: set[str] = set()
        pending = list(roots)
        while pending:
            name = pending.pop()
            if name in self.types and name not in found:
                found.add(name)
                pending += [element(field.json_type) for field in self.fields(name).values()]
        return found

    def _json_type(self, go_type: str) -> str:
        if go_type in SCALARS:
            return SCALARS[go_type]
        if match := re.fullmatch(r"(map)?\[[^\]]*\](.+)", go_type):
            return ("map:" if match[1] else "[]") + self._json_type(match[2])
        name = _schema_name(go_type)
        declared = self.types.get(name)
        if declared and declared.underlying and not declared.has_custom_json:
            return self._json_type(declared.underlying)
        return name


def element(json_type: str) -> str:
    """Strips the lists and maps around a type."""
    return re.sub(r"^(\[\]|map:)*", "", json_type)


def _schema_name(go_type: str) -> str:
    path, _, name = go_type.rpartition(".")
    return f"{checkout.schema_package(path)}.{name}" if path else name
