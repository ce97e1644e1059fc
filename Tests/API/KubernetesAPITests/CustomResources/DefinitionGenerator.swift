import JSONDocument
import KubernetesSchema
import TestSupport

@testable import KubernetesRules

/// Generates random CRDs that combine every schema keyword. Validation rejects some of them.
struct DefinitionGenerator {
  private var random: SplitMix64

  init(seed: UInt64) { random = SplitMix64(seed: seed) }

  /// Returns the next CRD that validation accepts, normalized as a request body is.
  mutating func accepted(_ number: Int) -> JSONValue {
    while true {
      var crd = definition(number)
      let findings = FieldValidation.normalize(
        &crd,
        typeName:
          "io.k8s.apiextensions-apiserver.pkg.apis.apiextensions.v1.CustomResourceDefinition")
      if findings.mismatch == nil, DefinitionChecker.errors(in: crd, old: nil).isEmpty {
        return crd
      }
    }
  }

  private mutating func chance(_ percent: Int) -> Bool {
    Int.random(in: 0..<100, using: &random) < percent
  }

  private mutating func pick<Value>(_ values: [Value]) -> Value {
    values[Int.random(in: values.indices, using: &random)]
  }

  private mutating func definition(_ number: Int) -> JSONValue {
    let (group, plural) = ("g\(number % 5).example.com", "things\(number)")
    let kind = "Thing\(number)" + pick(["", "", "Options"])
    var version: JSONValue = [
      "name": "v1", "served": true, "storage": true,
      "schema": ["openAPIV3Schema": schema(type: "object", depth: 0)],
    ]
    if chance(50) { version.set([:], at: "subresources", "status") }
    if chance(20) {
      version.set(
        ["specReplicasPath": ".spec.a", "statusReplicasPath": ".status.a"], at: "subresources",
        "scale")
    }
    let names: JSONValue = [
      "plural": .string(plural), "singular": .string("thing\(number)"), "kind": .string(kind),
      "listKind": .string(kind + pick(["List", "Collection"])),
    ]
    let scopes: [JSONValue] = ["Namespaced", "Cluster"]
    let spec: JSONValue = [
      "group": .string(group), "scope": pick(scopes), "names": names, "versions": [version],
      "conversion": ["strategy": "None"],
    ]
    return [
      "apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
      "metadata": ["name": .string("\(plural).\(group)")], "spec": spec,
      "status": ["storedVersions": ["v1"]],
    ]
  }

  private static let samples: [String: JSONValue] = [
    "string": "a: b\u{7F}\u{85}\u{FFFE}é", "integer": 4, "number": 1.5, "boolean": false,
    "array": [],
    "object": [:], "": "x",
  ]

  /// Optional keywords by type, as JSON objects to merge into a schema.
  private static let keywords: [String: [String]] = [
    "string": [
      #"{"pattern":"^a.*"}"#, #"{"minLength":0,"maxLength":64}"#, #"{"format":"date-time"}"#,
      #"{"not":{"enum":["z"]}}"#, #"{"x-kubernetes-int-or-string":true}"#, #"{"items":[]}"#,
    ],
    "integer": [
      #"{"minimum":0,"exclusiveMinimum":true}"#, #"{"multipleOf":2}"#, #"{"format":"int32"}"#,
    ],
    "number": [
      #"{"maximum":9.5,"exclusiveMaximum":true}"#, #"{"oneOf":[{"minimum":1},{"maximum":0}]}"#,
    ],
    "array": [
      #"{"minItems":0,"maxItems":5}"#, #"{"x-kubernetes-list-type":"atomic"}"#,
      #"{"x-kubernetes-list-type":"set"}"#, #"{"allOf":[{"items":{"maxLength":99}}]}"#,
    ],
    "object": [
      #"{"minProperties":0,"maxProperties":9}"#, #"{"x-kubernetes-map-type":"atomic"}"#,
      #"{"x-kubernetes-embedded-resource":true}"#, #"{"required":["a","b"]}"#,
      #"{"required":["a"]}"#,
      #"{"anyOf":[{"required":["a"]},{"maxProperties":3}]}"#, #"{"additionalProperties":true}"#,
      #"{"x-kubernetes-validations":[{"rule":"1 < 2","message":"m\u007f"}]}"#,
      #"{"properties":{}}"#,
    ],
    "": [
      #"{"anyOf":[{"type":"integer"},{"type":"string"}]}"#, #"{"anyOf":[{"minLength":1}]}"#,
      #"{"allOf":[{"anyOf":[{"type":"integer"},{"type":"string"}]},{"maxLength":9}]}"#,
    ],
  ]

  private mutating func schema(type: String, depth: Int) -> JSONValue {
    var schema: JSONValue = type.isEmpty ? [:] : ["type": .string(type)]
    if type.isEmpty, chance(70) {
      schema["x-kubernetes-int-or-string"] = true
    } else if type.isEmpty || chance(depth == 0 ? 8 : 20) {
      schema["x-kubernetes-preserve-unknown-fields"] = true
    }
    if depth > 0, chance(20) { schema["nullable"] = true }
    if type == "array" || chance(2) { schema["items"] = child(depth) }
    if type == "object", depth > 0, chance(30) {
      schema["additionalProperties"] = chance(25) ? .bool(chance(50)) : child(depth)
    } else if type == "object" || chance(2) {
      for name in ["a", "b", pick(["$ref", "x-c", "type", "default", "a/b"])] where chance(75) {
        schema.set(child(depth), at: "properties", name)
      }
    }
    for text in Self.keywords[type] ?? [] where chance(12) {
      for (name, value) in (try? JSONValue(parsing: text))?.objectValue ?? [:] {
        schema[name] = value
      }
    }
    let sample = Self.samples[type] ?? .null
    if depth > 0, chance(12) { schema["default"] = sample }
    if chance(8) { schema["example"] = sample }
    if depth > 0, chance(8) { schema["enum"] = [sample] }
    if chance(20) { schema[pick(["title", "description"])] = "Text \"with\"\nlines." }
    if chance(5) { schema["externalDocs"] = [pick(["url", "description"]): "https://example.com"] }
    return schema
  }

  private mutating func child(_ depth: Int) -> JSONValue {
    let leaves = ["string", "integer", "number", "boolean", ""]
    let containers = depth < 3 ? ["object", "object", "object", "array", "array"] : []
    return schema(type: pick(leaves + containers), depth: depth + 1)
  }
}
