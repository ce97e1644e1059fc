"""Reading, comparing and writing the tab-separated tables."""

import difflib
import os
from pathlib import Path

from .files import InputError, read_text

Row = list[str]
Tables = dict[str, list[Row]]

HEADERS = {
    "resources.tsv": [
        "group", "version", "resource or resource/subresource", "kind", "scope", "verbs", "singular", "short names",
        "categories", "kind group/version when it differs",
    ],
    "types.tsv": ["type", "json type when not an object", "group/version/kind when it is a root object"],
    "fields.tsv": ["type", "field (JSON name)", "JSON type", "protobuf field number", "protobuf type", "markers"],
    "kubernetes-protobuf.tsv": ["what", "in", "name", "number", "type or request", "oneof or response"],
    "table-columns.tsv": [
        "group", "version", "resource", "column", "type", "format", "priority (>0: only with -o wide)",
    ],
    "upstream-kinds.tsv": ["group", "version", "kind", "package"],
    "gated-fields.tsv": ["type", "field (JSON name)", "feature gate", "stage", "default"],
}


def read(path: Path, columns: int) -> list[Row]:
    """Returns the rows of a table, without comments and empty lines."""
    rows = []
    for number, line in enumerate(read_text(path).split("\n"), 1):
        if line and not line.startswith("#"):
            rows.append(line.split("\t"))
            if len(rows[-1]) != columns:
                raise InputError(f"{path}:{number}: expected {columns} tab-separated columns; correct the line")
    return rows


def read_imported(directory: Path, name: str) -> list[Row]:
    return read(directory / name, len(HEADERS[name]))


def render(name: str, rows: list[Row]) -> str:
    return "# " + "".join("\t".join(row) + "\n" for row in [HEADERS[name], *rows])


def differences(directory: Path, tables: Tables) -> dict[str, list[str]]:
    """Returns a unified diff for each file in `directory` that differs from its table."""
    found = {}
    for name, rows in tables.items():
        path = directory / name
        present, wanted = read_text(path) if path.exists() else "", render(name, rows)
        if present != wanted:
            lines = difflib.unified_diff(present.split("\n"), wanted.split("\n"), name, "upstream", n=0, lineterm="")
            found[name] = list(lines)
    return found


def write(directory: Path, tables: Tables) -> None:
    """Writes the tables. No file is replaced until all are written."""
    staged = {directory / f".{name}.new": name for name in tables}
    try:
        for path, name in staged.items():
            path.write_text(render(name, tables[name]), encoding="utf-8")
        for path, name in staged.items():
            os.replace(path, directory / name)
    except OSError as error:
        for path in filter(Path.is_file, staged):
            path.unlink()
        raise InputError(f"cannot write to {directory}: {error.strerror}; check permissions and free space") from None
