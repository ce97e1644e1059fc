"""Derives types.tsv and fields.tsv from the OpenAPI v3 documents."""

import json
from pathlib import Path
from typing import Any

from . import discovery, protobuf
from .files import read_json
from .tables import Row

Schema = dict[str, Any]
MARKERS = ["list-type", "map-type", "patch-strategy", "patch-merge-key", "list-map-keys"]


def schemas(root: Path, served: list[tuple[str, str]]) -> dict[str, Schema]:
    """Returns the schemas of all served group versions, sorted by name.

    Each document lists DeleteOptions and WatchEvent as kinds of its own group. The last document by name decides.
    """
    found: dict[str, Schema] = {}
    for group, version in sorted(served):
        path = root / f"api/openapi-spec/v3/{discovery.document_name(group, version)}_openapi.json"
        found |= read_json(path, "components", "schemas")
    return dict(sorted(found.items()))


def type_rows(all_schemas: dict[str, Schema]) -> list[Row]:
    rows = []
    for name, schema in all_schemas.items():
        kinds = schema.get("x-kubernetes-group-version-kind", [])
        rows.append([name, _scalar(schema), ";".join("{group}/{version}/{kind}".format(**kind) for kind in kinds)])
    return rows


def field_rows(all_schemas: dict[str, Schema], files: list[protobuf.File]) -> list[Row]:
    """A field has a protobuf number if its type's message has a field of exactly its JSON name.

    tools/catalogue resolves the other fields: inlined ones, those spelled differently, and those of the modules
    whose protobuf package has "_" where the OpenAPI name has "-".
    """
    messages = {
        f"{file.package}.{name}".replace("k8s.io.", "io.k8s.", 1): fields
        for file in files
        for name, fields in file.messages.items()
    }
    rows = []
    for type_name, schema in all_schemas.items():
        for name, field in sorted(schema.get("properties", {}).items()):
            encoding = messages.get(type_name, {}).get(name, ("-", "-"))
            markers = _markers(field, name in schema.get("required", []))
            rows.append([type_name, name, _json_type(field), *encoding, " ".join(markers)])
    return rows


def _scalar(schema: Schema) -> str:
    return str(schema.get("type", "")) + (f":{schema['format']}" if "format" in schema else "")


def _json_type(schema: Schema) -> str:
    if "allOf" in schema:
        return _json_type(schema["allOf"][0])
    if "$ref" in schema:
        return str(schema["$ref"].rpartition("/")[2])
    if "items" in schema:
        return "[]" + _json_type(schema["items"])
    if "additionalProperties" in schema:
        return "map:" + _json_type(schema["additionalProperties"])
    return _scalar(schema)


def _markers(field: Schema, is_required: bool) -> list[str]:
    markers = ["required"] if is_required else []
    for marker in MARKERS:
        if value := field.get(f"x-kubernetes-{marker}"):
            markers.append(f"{marker}={','.join(value) if isinstance(value, list) else value}")
    # Every struct that is not a pointer has the default {}, which carries no information.
    if field.get("default", {}) != {}:
        markers.append("default=" + json.dumps(field["default"], separators=(",", ":")))
    return markers
