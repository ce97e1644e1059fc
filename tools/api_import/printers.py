"""Derives table-columns.tsv from the Go source of upstream's table convertors."""

import re
from pathlib import Path

from .checkout import STAGING
from .files import InputError, corrupt, read_text
from .tables import Row

HANDLERS = "pkg/printers/internalversion/printers.go"
DEFAULT_CONVERTOR = f"{STAGING}/k8s.io/apiserver/pkg/registry/rest/table.go"
REGISTRIES = [
    "pkg/registry",
    f"{STAGING}/k8s.io/apiextensions-apiserver/pkg/registry",
    f"{STAGING}/k8s.io/kube-aggregator/pkg/registry",
]
# An assignment of a list of columns, or an append to one.
DEFINITIONS = re.compile(
    r"^(\t+)([\w.]+)(?: :?=|:) (append\(\w+, )?\[\]metav1\.TableColumnDefinition\{\n(.*?)^\1\}", re.M | re.S
)


def column_rows(root: Path, resources: list[Row]) -> list[Row]:
    """Returns the columns of each resource that can be listed."""
    by_resource, by_kind = _registry_columns(root), _handler_columns(root / HANDLERS)
    rows = []
    for group, version, resource, kind, _, verbs, *_ in resources:
        if "/" in resource or "list" not in verbs.split(","):
            continue
        # A handler prints an internal type, which two groups can share, as those of Event do.
        handlers = by_kind.get(kind, {})
        package = next(iter(handlers)) if len(handlers) == 1 else "core" if group == "-" else group.split(".")[0]
        columns = by_resource.get(resource) or handlers.get(package)
        if not columns:
            raise InputError(
                f"found no columns for {resource} in {root / HANDLERS} or a registry; use a complete checkout, "
                "or adapt tools/api_import/printers.py"
            )
        rows += [[group, version, resource, *column] for column in columns]
    return rows


def _handler_columns(path: Path) -> dict[str, dict[str, list[Row]]]:
    """Returns the columns of each table handler, by kind and internal package."""
    source = read_text(path)
    lists: dict[str, list[Row]] = {}
    for indent, variable, appends, body in DEFINITIONS.findall(source):
        if indent != "\t":
            raise corrupt(path, f"{variable} depends on a condition")
        lists[variable] = (lists.get(variable, []) if appends else []) + _columns(path, body)
    aliases = dict(re.findall(r'^\t(\w+) "k8s.io/kubernetes/pkg/apis/(\w+)"', source, re.M))
    printed = {name: rest for name, *rest in re.findall(r"^func (\w+)\(\w+ \*(\w+)\.(\w+),", source, re.M)}
    found: dict[str, dict[str, list[Row]]] = {}
    for variable, function in re.findall(r"\.TableHandler\((\w+), (\w+)\)", source):
        if variable not in lists or function not in printed:
            raise corrupt(path, f"truncated, or no definition of {function} or {variable}")
        package, kind = printed[function]
        found.setdefault(kind, {})[aliases.get(package, package)] = lists[variable]
    if len(re.findall(r"\bmetav1\.TableColumnDefinition\{", source)) != len(DEFINITIONS.findall(source)):
        raise corrupt(path, "a list of columns is truncated or has unknown syntax")
    return found


def _registry_columns(root: Path) -> dict[str, list[Row]]:
    """Returns the columns of the resources whose registry uses no handler: its own, or the default ones."""
    default = _literal_columns(root / DEFAULT_CONVERTOR)
    if not default:
        raise corrupt(root / DEFAULT_CONVERTOR, "no list of columns")
    found = {}
    for registry in REGISTRIES:
        for path in sorted((root / registry).rglob("*.go")):
            if path.name.endswith("_test.go"):
                continue
            source = read_text(path)
            resources = re.findall(r'NewDefaultTableConvertor\(\w+\.Resource\("(\w+)"\)', source)
            for resource in resources:
                found[resource] = _literal_columns(path) or default
            if path.name == "storage.go" and not resources and (path.parents[1] / "strategy.go").exists():
                _check_store(path, source)
    return found


def _check_store(path: Path, source: str) -> None:
    """Detects a store that is truncated before its default convertor, whose place a handler would silently take."""
    is_generic = '"k8s.io/apiserver/pkg/registry/generic/registry"' in source
    if "\nfunc " not in source or (is_generic and "printerstorage.TableConvertor{" not in source):
        raise corrupt(path, "truncated, or has an unknown table convertor")


def _literal_columns(path: Path) -> list[Row]:
    source = read_text(path)
    if not source.endswith(("\n}\n", "\n)\n")):
        raise corrupt(path, "truncated")
    match = DEFINITIONS.search(source)
    return _columns(path, match[4]) if match else []


def _columns(path: Path, body: str) -> list[Row]:
    columns = []
    for line in map(str.strip, body.split("\n")):
        if not line or line.startswith("//"):
            continue
        # Matching every string keeps the text of a description from being read as a key.
        values = {key: value.strip('"') for key, value in re.findall(r'(?:(\w+): )?("(?:[^"\\]|\\.)*"|\b\d+)', line)}
        if not line.startswith("{") or "Name" not in values or "Type" not in values:
            raise corrupt(path, f"unknown syntax of the column {line[:40]}")
        columns.append([values["Name"], values["Type"], values.get("Format") or "-", values.get("Priority", "0")])
    return columns
