"""Parser for the type declarations of one Go API package. It relies on the layout that gofmt produces."""

import dataclasses
import re
from pathlib import Path

from . import protobuf
from .files import corrupt, read_text

IMPORT = re.compile(r'^(?:import |\t)(?:(\w+) )?"([\w./-]+)"$', re.M)
DECLARATION = re.compile(r"type (\w+) (?:= )?(.+?)(?: +//.*)?")
FIELD = re.compile(r"\t(?:(\w+) +)?(\S+) +`(.*)`(?: *//.*)?")
GATES = re.compile(r'// *\+(?:featureGate=([\w,]+)|k8s:ifDisabled\("?(\w+)"?\)=\+k8s:forbidden)')


@dataclasses.dataclass
class Field:
    # The JSON name. It is empty for an embedded struct whose fields JSON inlines.
    name: str
    # A Go type in which each declared name has its import path, such as []k8s.io/api/core/v1.Pod.
    type: str
    gates: list[str]


@dataclasses.dataclass
class Type:
    # The underlying type, or None for a struct.
    underlying: str | None
    # The comments between the previous declaration and this one, which hold the generators' tags.
    comments: list[str]
    fields: list[Field] = dataclasses.field(default_factory=list)
    has_protobuf_tags: bool = False
    has_custom_json: bool = False

    @property
    def is_resource(self) -> bool:
        return "// +genclient" in self.comments and "// +genclient:noVerbs" not in self.comments


@dataclasses.dataclass
class Package:
    group: str | None
    types: dict[str, Type]
    proto: protobuf.File


def gates(comments: list[str]) -> list[str]:
    """Returns the feature gates that the tags in `comments` name."""
    matches = filter(None, map(GATES.match, comments))
    return sorted({gate for match in matches for gate in (match[1] or match[2]).split(",")})


def parse(import_path: str, directory: Path) -> Package:
    """Parses a package, and checks its Go types and its protobuf messages against each other."""
    paths = [path for path in sorted(directory.glob("*.go")) if not re.search(r"generated|_test\.go", path.name)]
    sources = {path: read_text(path) for path in paths}
    types: dict[str, Type] = {}
    for path, source in sources.items():
        types |= _declarations(path, source, import_path)
    text = "\n".join(sources.values())
    for name in re.findall(r"^func \(\w+ \*?(\w+)\) MarshalJSON\(", text, re.M):
        if name in types:
            types[name].has_custom_json = True
    group = re.search(r'^(?:const |\t)GroupName += "(.*)"', text, re.M)
    package = Package(group[1] if group else None, types, protobuf.parse(directory / "generated.proto"))
    if package.group is None and any(declared.is_resource for declared in types.values()):
        raise corrupt(directory / "register.go", "no GroupName")
    _check_complete(package, directory)
    return package


def _check_complete(package: Package, directory: Path) -> None:
    """Detects a file that is truncated between two declarations, and so still parses."""
    for name in package.proto.messages:
        if name not in package.types:
            raise corrupt(directory / "types.go", f"no type {name}, which generated.proto has")
    for name, declared in package.types.items():
        is_message = declared.has_protobuf_tags or "// +protobuf=true" in declared.comments
        if is_message and "// +protobuf=false" not in declared.comments and name not in package.proto.messages:
            raise corrupt(directory / "generated.proto", f"no message {name}, which the Go source has")


def _declarations(path: Path, source: str, import_path: str) -> dict[str, Type]:
    imports = {alias or target.rpartition("/")[2]: target for alias, target in IMPORT.findall(source)}

    def qualified(expression: str) -> str:
        return re.sub(
            r"(?:(\w+)\.)?\b([A-Z]\w*)",
            lambda name: f"{imports.get(name[1], name[1]) if name[1] else import_path}.{name[2]}",
            expression.replace("*", ""),
        )

    types: dict[str, Type] = {}
    struct = None
    comments: list[str] = []
    for number, line in enumerate(source.split("\n"), 1):
        if not line.strip():
            continue
        if line.strip().startswith("//"):
            comments.append(line.strip())
            continue
        if struct is None:
            if match := DECLARATION.fullmatch(line):
                types[match[1]] = Type(None if match[2].startswith("struct") else qualified(match[2]), comments)
                struct = match[1] if match[2] == "struct {" else None
        elif line == "}":
            struct = None
        elif match := FIELD.fullmatch(line):
            types[struct].has_protobuf_tags |= 'protobuf:"' in match[3]
            tag = re.search(r'json:"([^",]*)', match[3])
            if tag and tag[1] != "-":
                types[struct].fields.append(Field(tag[1] or match[1] or "", qualified(match[2]), gates(comments)))
        elif 'json:"' in line:
            raise corrupt(path, f"line {number} is truncated or has unknown syntax")
        comments = []
    if struct:
        raise corrupt(path, f"truncated in type {struct}")
    return types
