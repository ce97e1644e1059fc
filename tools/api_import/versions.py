"""API version names, such as v1 and v1beta2."""

import re

PATTERN = re.compile(r"v(\d+)(?:(alpha|beta)(\d+))?")


def is_prerelease(name: str) -> bool:
    match = PATTERN.fullmatch(name)
    return bool(match and match[2])


def rank(version: str) -> tuple[int, int, int]:
    """Orders versions by stability, and then by number."""
    match = PATTERN.fullmatch(version)
    if not match:
        return (-1, 0, 0)
    return (["alpha", "beta", None].index(match[2]), int(match[1]), int(match[3] or 0))


def group_version(group: str, version: str) -> str:
    """Returns the `apiVersion` of a group and version."""
    return f"{group}/{version}" if group else version
