"""An invented API in the layout of kubernetes/kubernetes, and the tables that follow from it."""

import json

API = "staging/src/k8s.io/api"
TYPES = f"{API}/toys/v1/types.go"
PROTO = f"{API}/toys/v1/generated.proto"
OPENAPI = "api/openapi-spec/v3/apis__toys.k8s.io__v1_openapi.json"
DISCOVERY = "api/discovery/apis__toys.k8s.io__v1.json"
PRINTERS = "pkg/printers/internalversion/printers.go"
STORE = "pkg/registry/core/ball/storage/storage.go"
GATES = "test/compatibility_lifecycle/reference/versioned_feature_list.yaml"
TOYS = "io.k8s.api.toys.v1"

KITE_GO = """\
package v1

import (
\tmetav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// +genclient

// Kite flies.
type Kite struct {
\tmetav1.TypeMeta `json:",inline"`
\tFrame `json:"" protobuf:"bytes,1,opt,name=frame"`
\t// +featureGate=KiteTails
\tTails []Tail `json:"tails,omitempty" protobuf:"bytes,3,rep,name=tails"`
\tColor *Color `json:"color" protobuf:"bytes,2,opt,name=color"`
}

type Color string

type Frame struct {
\tSpan int32 `json:"span" protobuf:"varint,1,opt,name=span"`
}

type Tail struct {
\tKnots map[string]int64 `json:"knots" protobuf:"bytes,1,rep,name=knots"`
}
"""
KITE_PROTO = """\
/*
message Commented {
*/
syntax = "proto2";
package k8s.io.api.toys.v1;

message Frame {
  optional int32 span = 1;
}

// optional string commented = 9;
message Kite {
  optional Frame frame = 1;
  repeated Tail tails = 3;
  optional string color = 2;
}

message Tail {
  map<string, int64> knots = 1;
}
"""
SCHEMAS = {
    f"{TOYS}.Tail": {
        "type": "object",
        "properties": {"knots": {"type": "object", "additionalProperties": {"type": "integer", "format": "int64"}}},
    },
    f"{TOYS}.Kite": {
        "type": "object",
        "description": "A description, which no table may contain.",
        "required": ["span"],
        "x-kubernetes-group-version-kind": [{"group": "toys.k8s.io", "version": "v1", "kind": "Kite"}],
        "properties": {
            "span": {"type": "integer", "format": "int32", "default": 0},
            "apiVersion": {"type": "string"},
            "kind": {"type": "string"},
            "color": {"type": "string", "default": "red"},
            "tails": {
                "type": "array",
                "items": {"allOf": [{"$ref": f"#/components/schemas/{TOYS}.Tail"}], "default": {}},
                "x-kubernetes-list-type": "map",
                "x-kubernetes-list-map-keys": ["a", "b"],
            },
        },
    },
}
PRINTERS_GO = """\
func AddHandlers(h printers.PrintHandler) {
\tkiteColumns := []metav1.TableColumnDefinition{
\t\t{Name: "Name", Type: "string", Format: "name", Description: "Not \\" Priority: 7"},
\t}
\tkiteColumns = append(kiteColumns, []metav1.TableColumnDefinition{
\t\t{Name: "Wing Span", Type: "integer", Priority: 1, Description: v1.Kite{}.SwaggerDoc()["span"]},
\t}...)
\t_ = h.TableHandler(kiteColumns, printKite)
}

func printKite(obj *toys.Kite, options printers.GenerateOptions) {
}
"""
DEFAULT_CONVERTOR_GO = """\
func convert() {
\ttable.ColumnDefinitions = []metav1.TableColumnDefinition{
\t\t{Name: "Born", Type: "date"},
\t}
}
"""


def gate(name: str, stage: str, default: str) -> str:
    return (
        f"- name: {name}\n  versionedSpecs:\n"
        '  - default: false\n    lockToDefault: false\n    preRelease: Alpha\n    version: "1.1"\n'
        f'  - default: {default}\n    lockToDefault: false\n    preRelease: {stage}\n    version: "1.2"\n'
    )


def package(directory: str, group: str, kind: str) -> dict[str, str]:
    """Returns the files of a package with one resource, which has no fields."""
    name = directory.removeprefix("staging/src/").replace("/", ".").replace("-", "_")
    return {
        f"{directory}/register.go": f'const GroupName = "{group}"\n',
        f"{directory}/types.go": f"// +genclient\ntype {kind} struct {{\n}}\n",
        f"{directory}/generated.proto": f"package {name};\nmessage {kind} {{\n}}\n",
    }


def checkout() -> dict[str, str]:
    """Returns the contents of the files, by path."""
    kites = [
        {"name": "kites/scale", "kind": "Scale", "namespaced": True, "verbs": ["get"], "group": "a", "version": "v2"},
        {"name": "kites", "kind": "Kite", "namespaced": True, "verbs": ["list", "get"], "singularName": "kite",
         "shortNames": ["k", "kt"], "categories": ["all"]},
    ]
    documents = {
        "api/discovery/api.json": {"versions": ["v1"]},
        "api/discovery/apis.json": {
            "groups": [{"name": "toys.k8s.io", "versions": [{"version": "v1"}, {"version": "v1beta1"}]}]
        },
        "api/discovery/api__v1.json": {
            "resources": [{"name": "balls", "kind": "Ball", "namespaced": False, "verbs": ["list"]}]
        },
        "api/openapi-spec/v3/api__v1_openapi.json": {
            "components": {"schemas": {"io.k8s.api.core.v1.Ball": {"type": "object"}}}
        },
        DISCOVERY: {"resources": kites},
        OPENAPI: {"components": {"schemas": SCHEMAS}},
    }
    files = {path: json.dumps(document) for path, document in documents.items()}
    for module in ("apiextensions-apiserver", "apimachinery", "kube-aggregator"):
        files[f"staging/src/k8s.io/{module}/pkg/generated.proto"] = "package empty;\n"
    return files | {
        **package(f"{API}/core/v1", "", "Ball"),
        **package(f"{API}/toys/v1beta1", "toys.k8s.io", "Top"),
        f"{API}/go.mod": "module k8s.io/api\n",
        f"{API}/toys/v1/register.go": 'const GroupName = "toys.k8s.io"\n',
        TYPES: KITE_GO,
        PROTO: KITE_PROTO,
        PRINTERS: PRINTERS_GO,
        "pkg/registry/core/ball/strategy.go": "",
        STORE: 'func New() {\n\trest.NewDefaultTableConvertor(a.Resource("balls"))\n}\n',
        "staging/src/k8s.io/apiserver/pkg/registry/rest/table.go": DEFAULT_CONVERTOR_GO,
        GATES: "# Gates\n" + gate("KiteTails", "Beta", "false") + gate("Wind", "GA", "true"),
        "pkg/features/kube_features.go": '\tWind featuregate.Feature = "Wind"\n',
    }


# The rows of each table, with "|" for a tab.
TABLES = {
    "resources.tsv": [
        "-|v1|balls|Ball|cluster|list|-|-|-|-",
        "toys.k8s.io|v1|kites|Kite|namespaced|get,list|kite|k,kt|all|-",
        "toys.k8s.io|v1|kites/scale|Scale|namespaced|get|-|-|-|a/v2",
    ],
    "types.tsv": ["io.k8s.api.core.v1.Ball|object|", f"{TOYS}.Kite|object|toys.k8s.io/v1/Kite", f"{TOYS}.Tail|object|"],
    "fields.tsv": [
        f"{TOYS}.Kite|apiVersion|string|-|-|",
        f'{TOYS}.Kite|color|string|2|optional string|default="red"',
        f"{TOYS}.Kite|kind|string|-|-|",
        f"{TOYS}.Kite|span|integer:int32|-|-|required default=0",
        f"{TOYS}.Kite|tails|[]{TOYS}.Tail|3|repeated Tail|list-type=map list-map-keys=a,b",
        f"{TOYS}.Tail|knots|map:integer:int64|1|map<string, int64>|",
    ],
    "kubernetes-protobuf.tsv": [
        "field|k8s.io.api.toys.v1.Frame|span|1|optional int32",
        "field|k8s.io.api.toys.v1.Kite|frame|1|optional Frame",
        "field|k8s.io.api.toys.v1.Kite|tails|3|repeated Tail",
        "field|k8s.io.api.toys.v1.Kite|color|2|optional string",
        "field|k8s.io.api.toys.v1.Tail|knots|1|map<string, int64>",
    ],
    "table-columns.tsv": [
        "-|v1|balls|Born|date|-|0",
        "toys.k8s.io|v1|kites|Name|string|name|0",
        "toys.k8s.io|v1|kites|Wing Span|integer|-|1",
    ],
    "upstream-kinds.tsv": [
        "-|v1|Ball|io.k8s.api.core.v1",
        f"toys.k8s.io|v1|Kite|{TOYS}",
        f"toys.k8s.io|v1beta1|Top|{TOYS}beta1",
    ],
    "gated-fields.tsv": [f"{TOYS}.Kite|tails|KiteTails|Beta|false"],
}
