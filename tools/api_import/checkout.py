"""Locates upstream's Go modules and packages in a checkout."""

import re
from pathlib import Path

from .files import InputError, read_text

STAGING = "staging/src"
API = "k8s.io/api"
MODULES = [API, "k8s.io/apiextensions-apiserver", "k8s.io/apimachinery", "k8s.io/kube-aggregator"]


def is_kubernetes(directory: Path) -> bool:
    return (directory / STAGING / API).is_dir()


def modules(directory: Path) -> dict[str, Path]:
    """Returns the API modules of a kubernetes/kubernetes checkout, or the one module that `directory` is."""
    if is_kubernetes(directory):
        return {name: directory / STAGING / name for name in MODULES}
    manifest = directory / "go.mod"
    match = re.search(r"^module (\S+)", read_text(manifest), re.M) if manifest.is_file() else None
    if not match or match[1] not in MODULES:
        raise InputError(
            f"{directory} has no Kubernetes API sources; pass the root of a checkout of kubernetes/kubernetes, "
            "or with --changes of kubernetes/api"
        )
    return {match[1]: directory}


def packages(module_directories: dict[str, Path]) -> dict[str, Path]:
    """Returns the directory of each package that has protobuf messages, by import path."""
    found: dict[str, Path] = {}
    for module, root in module_directories.items():
        # Either file identifies a package, so that the loss of one is an error later.
        files = [*root.rglob("generated.proto"), *root.rglob("generated.pb.go")]
        directories = {path.parent for path in files if "vendor" not in path.relative_to(root).parts}
        if not directories:
            raise InputError(f"{root} has no generated.proto; use a complete checkout")
        found |= {f"{module}/{path.relative_to(root).as_posix()}": path for path in directories}
    return dict(sorted(found.items()))


def schema_package(import_path: str) -> str:
    """Returns the prefix of a package's OpenAPI names: io.k8s.api.core.v1 for k8s.io/api/core/v1."""
    host, *path = import_path.split("/")
    return ".".join([*reversed(host.split(".")), *path])
