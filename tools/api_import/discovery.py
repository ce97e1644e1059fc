"""Derives resources.tsv from the discovery documents."""

from pathlib import Path

from . import versions
from .files import InputError, read_json
from .tables import Row


def document_name(group: str, version: str) -> str:
    """Returns the stem of a group version's discovery and OpenAPI files."""
    return f"apis__{group}__{version}" if group else f"api__{version}"


def served_versions(root: Path, prerelease: list[str]) -> list[tuple[str, str]]:
    """Returns each GA group version and those in `prerelease`, in the order of discovery."""
    found = [("", version) for version in read_json(root / "api/discovery/api.json", "versions")]
    for group in read_json(root / "api/discovery/apis.json", "groups"):
        found += [(group["name"], version["version"]) for version in group["versions"]]
    names = {versions.group_version(*pair): pair for pair in found}
    for name in prerelease:
        if name not in names:
            raise InputError(f"{root} does not serve {name}; replace or remove it in prerelease-versions.tsv")
    return [pair for name, pair in names.items() if name in prerelease or not versions.is_prerelease(pair[1])]


def resource_rows(root: Path, group: str, version: str) -> list[Row]:
    rows = []
    for resource in read_json(root / f"api/discovery/{document_name(group, version)}.json", "resources"):
        cells = [
            group, version, resource["name"], resource["kind"],
            "namespaced" if resource["namespaced"] else "cluster",
            ",".join(sorted(resource["verbs"])),
            resource.get("singularName"),
            ",".join(resource.get("shortNames", [])),
            ",".join(resource.get("categories", [])),
            versions.group_version(resource.get("group", ""), resource.get("version", "")),
        ]
        rows.append([cell or "-" for cell in cells])
    return sorted(rows)
