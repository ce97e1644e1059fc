"""File access that reports bad input as `InputError`."""

import json
from pathlib import Path
from typing import Any


class InputError(Exception):
    """Missing, truncated or inconsistent input. The message names the cause and the next step."""


def corrupt(path: Path, cause: str) -> InputError:
    return InputError(f"{path}: {cause}; restore the file, or adapt tools/api_import if its format has changed")


def read_text(path: Path) -> str:
    try:
        return path.read_text(encoding="utf-8")
    except OSError as error:
        raise InputError(f"cannot read {path}: {error.strerror}; tools/api/README.md lists the input files") from None
    except UnicodeDecodeError:
        raise corrupt(path, "not UTF-8") from None


def read_json(path: Path, *keys: str) -> Any:
    """Returns the value at `keys` in a JSON file. The value must not be empty."""
    try:
        value = json.loads(read_text(path))
    except json.JSONDecodeError as error:
        raise corrupt(path, f"truncated or invalid JSON at line {error.lineno}") from None
    for key in keys:
        value = value.get(key) if isinstance(value, dict) else None
        if not value:
            raise corrupt(path, f"no {'.'.join(keys)}")
    return value
