"""Derives all tables from a kubernetes/kubernetes checkout."""

from pathlib import Path

from . import checkout, discovery, feature_gates, openapi, printers, tables, versions
from .files import InputError
from .go_api import GoAPI


def derive(root: Path, table_directory: Path) -> tables.Tables:
    """Returns upstream's rows for the served versions; `table_directory` has Taffrail's own choices."""
    modules = checkout.modules(root)
    if not checkout.is_kubernetes(root):
        raise InputError(
            f"{root} has no discovery or OpenAPI documents; import from a checkout of kubernetes/kubernetes, "
            "or compare this one with --changes"
        )
    api = GoAPI(modules)
    prerelease = [row[0] for row in tables.read(table_directory / "prerelease-versions.tsv", 2)]
    files = [
        package.proto
        for path, package in api.packages.items()
        if _is_imported(package.group or "", path.rpartition("/")[2], prerelease)
    ]
    try:
        served = discovery.served_versions(root, prerelease)
        resources = [row for pair in served for row in discovery.resource_rows(root, *pair)]
        schemas = openapi.schemas(root, served)
        types, fields = openapi.type_rows(schemas), openapi.field_rows(schemas, files)
    except (AttributeError, LookupError, TypeError, ValueError) as error:
        raise InputError(
            f"a discovery or OpenAPI document in {root / 'api'} has an unknown structure ({error!r}); "
            "restore it, or adapt tools/api_import"
        ) from None
    for name in schemas:
        if name not in api.types:
            raise InputError(f"{root} has no Go source of {name}, which OpenAPI has; use a complete checkout")
    _omit_markers(fields, table_directory / "omitted-markers.tsv")
    return {
        "resources.tsv": resources,
        "types.tsv": types,
        "fields.tsv": fields,
        "kubernetes-protobuf.tsv": [
            ["field", f"{file.package}.{message}", name, *field]
            for file in files
            for message, message_fields in file.messages.items()
            for name, field in message_fields.items()
        ],
        "table-columns.tsv": printers.column_rows(root, resources),
        "upstream-kinds.tsv": [
            [kind.group or "-", kind.version, kind.name, type_name.rpartition(".")[0]]
            for kind, type_name in sorted(api.resources.items())
        ],
        "gated-fields.tsv": feature_gates.rows(api, list(schemas), feature_gates.states(root)),
    }


def _omit_markers(fields: list[tables.Row], path: Path) -> None:
    rows = {(row[0], row[1]): row for row in fields}
    for type_name, field, marker, _ in tables.read(path, 4):
        row = rows.get((type_name, field))
        if row is None or marker not in row[5].split(" "):
            raise InputError(f"{path}: upstream's {type_name}.{field} has no marker {marker}; remove the row")
        row[5] = " ".join(other for other in row[5].split(" ") if other != marker)


def _is_imported(group: str, version: str, prerelease: list[str]) -> bool:
    return not versions.is_prerelease(version) or versions.group_version(group, version) in prerelease
