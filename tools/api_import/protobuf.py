"""Parser for the generated.proto files."""

import re
from pathlib import Path
from typing import NamedTuple

from .files import corrupt, read_text

FIELD = re.compile(r"((?:optional|repeated|required) [\w.]+|map<[\w., ]+>) (\w+) = (\d+)(?: \[.*\])?;")
DIRECTIVE = re.compile(r"(syntax|import|option) .*;")


class Field(NamedTuple):
    number: str
    type: str


class File(NamedTuple):
    package: str
    # The fields of each message by name, in the order of the file.
    messages: dict[str, dict[str, Field]]


def parse(path: Path) -> File:
    """Parses the subset of proto2 that go-to-protobuf writes. Any other line is an error."""
    package = ""
    messages: dict[str, dict[str, Field]] = {}
    message = None
    for number, text in enumerate(re.sub(r"(?s)\A\s*/\*.*?\*/", _line_breaks, read_text(path)).split("\n"), 1):
        line = text.strip()
        if not line or line.startswith("//") or DIRECTIVE.fullmatch(line):
            continue
        if match := re.fullmatch(r"package ([\w.]+);", line):
            package = match[1]
        elif message is None and (match := re.fullmatch(r"message (\w+) \{", line)):
            message = match[1]
            messages[message] = {}
        elif message and (match := FIELD.fullmatch(line)):
            messages[message][match[2]] = Field(match[3], match[1])
        elif message and line == "}":
            message = None
        else:
            raise corrupt(path, f"line {number} is truncated or has unknown syntax")
    if message or not package:
        raise corrupt(path, f"truncated in message {message}" if message else "no package statement")
    return File(package, messages)


def _line_breaks(match: re.Match[str]) -> str:
    return "\n" * match[0].count("\n")
