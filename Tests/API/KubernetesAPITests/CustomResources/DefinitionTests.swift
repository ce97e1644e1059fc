import JSONDocument
import Testing

@testable import KubernetesCore
@testable import KubernetesRules
@testable import KubernetesSchema

@Suite struct DefinitionTests {
  static func definition(
    plural: String = "widgets", kind: String = "Widget", schema: String = #"{"type":"object"}"#,
    _ change: (inout JSONValue) -> Void = { _ in }
  ) throws -> JSONValue {
    var object: JSONValue = [
      "apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
      "metadata": ["name": .string("\(plural).example.com")],
      "spec": [
        "group": "example.com", "scope": "Namespaced",
        "names": [
          "plural": .string(plural), "singular": .string(kind.lowercased()),
          "kind": .string(kind), "listKind": .string(kind + "List"),
        ],
        "versions": [
          [
            "name": "v1", "served": true, "storage": true,
            "schema": ["openAPIV3Schema": try JSONValue(parsing: schema)],
          ]
        ], "conversion": ["strategy": "None"],
      ], "status": ["storedVersions": ["v1"]],
    ]
    change(&object)
    return object
  }

  static let place = "spec.validation.openAPIV3Schema"

  @Test(arguments: [
    (#"{}"#, "Required .type"),
    (#"{"type":"array","items":{"type":"string"}}"#, "Invalid .type"),
    (#"{"type":"object","properties":{"a":{}}}"#, "Required .properties[a].type"),
    (#"{"type":"object","properties":{"a":{"type":"array"}}}"#, "Required .properties[a].items"),
    (#"{"type":"object","properties":{"a":{"type":"text"}}}"#, "NotSupported .properties[a].type"),
    (
      #"{"type":"object","properties":{"a":{"type":"string","pattern":"("}}}"#,
      "Invalid .properties[a].pattern"
    ),
    (
      #"{"type":"object","properties":{"a":{"type":"integer","default":"x"}}}"#,
      "TypeInvalid .properties[a].default"
    ),
    (
      #"{"type":"object","properties":{"a":{"type":"object","anyOf":[{"type":"object"}]}}}"#,
      "Forbidden .properties[a].anyOf[0].type"
    ),
    (
      #"{"type":"object","anyOf":[{"properties":{"z":{"minLength":1}}}]}"#,
      "Required .properties[z]"
    ),
    (
      #"{"type":"object","properties":{"a":{"type":"array","items":{"type":"string"},"x-kubernetes-list-type":"bogus"}}}"#,
      "NotSupported .properties[a].x-kubernetes-list-type"
    ),
    (
      #"{"type":"object","properties":{"metadata":{"type":"object","properties":{"labels":{"type":"object"}}}}}"#,
      "Forbidden .properties[metadata]"
    ),
    (#"{"type":"object","$schema":"x"}"#, "Invalid "),
    (
      #"{"type":"object","properties":{"a":{"definitions":{"x":{}}}}}"#,
      "Forbidden .properties[a].definitions"
    ),
    (
      #"{"type":"object","properties":{"a":{"x-kubernetes-int-or-string":true,"default":true}}}"#,
      ""
    ),
    (
      #"{"type":"object","properties":{"a":{"type":"integer","x-kubernetes-validations":[{"rule":"self.b > 1"}]}}}"#,
      "Invalid .properties[a].x-kubernetes-validations[0].rule"
    ),
    (
      #"{"type":"object","properties":{"a":{"type":"array","items":{"type":"string"},"x-kubernetes-validations":[{"rule":"self.all(x, self.all(y, self.all(z, x == y && y == z)))"}]}}}"#,
      "Forbidden .properties[a].x-kubernetes-validations[0].rule, Forbidden .properties[a].x-kubernetes-validations[0].rule, Forbidden "
    ),
    (
      #"{"type":"object","properties":{"a":{"type":"array","maxItems":5,"items":{"type":"string","maxLength":10},"x-kubernetes-validations":[{"rule":"self.all(x, self.all(y, x == y))"}]}}}"#,
      ""
    ),
    (
      #"{"type":"object","properties":{"a":{"type":"array","items":[]}}}"#,
      "Required .properties[a].items"
    ),
    (
      #"{"type":"object","properties":{"a":{"type":"object","anyOf":[{"additionalProperties":false}]}}}"#,
      ""
    ),
    (
      #"{"type":"object","properties":{"a":{"type":"object","anyOf":[{"additionalProperties":true}]}}}"#,
      "Forbidden .properties[a].anyOf[0].additionalProperties"
    ),
    (
      #"{"type":"object","properties":{"a":{"type":"object","definitions":{"x":{"uniqueItems":true}}}}}"#,
      "Forbidden .properties[a].definitions, Forbidden .properties[a].definitions[x].uniqueItems"
    ),
    (
      #"{"type":"object","properties":{"a":{"type":"object","additionalProperties":{"type":"integer"},"default":{"x":"y"}}}}"#,
      "TypeInvalid .properties[a].default.x"
    ),
    (
      #"{"type":"object","properties":{"if":{"type":"string"}},"x-kubernetes-validations":[{"rule":"self.if == self.__if__"}]}"#,
      ""
    ),
  ])
  func schemasAreChecked(_ schema: String, _ expected: String) throws {
    let errors = DefinitionChecker.errors(in: try Self.definition(schema: schema), old: nil)
      .map { error in
        var error = error
        error.field = error.field.replacingPrefix(Self.place)
        return error
      }
    #expect(StructuralSchemaTests.causes(errors) == expected)
  }

  /// By how much a rule costs more than it may; these are upstream's own numbers.
  @Test(arguments: [
    (
      #""type":"array","items":{"type":"integer"},"maxItems":3000"#,
      "self.all(x, self.all(y, x != y))", "4.5x"
    ),
    (
      #""type":"array","items":{"type":"integer"},"maxItems":10000"#,
      "self.all(x, self.all(y, x != y))", "50.0x"
    ),
    (#""type":"string","maxLength":30000"#, "self.contains(self)", "14.4x"),
    (#""type":"string","maxLength":30000"#, "self.matches(self)", "36.0x"),
    (#""type":"string","maxLength":3000000"#, "self.split(',').all(x, x.size() > 3)", "7.4x"),
    (#""type":"string","maxLength":1"#, "self.split(',', 4000000).all(x, x.size() > 3)", "2.4x"),
    (
      #""type":"string","maxLength":3000000"#,
      "self.replace('','b').matches('xxxxxxxxxxxxxxxxxxxxx')", "1.7x"
    ),
    (
      #""type":"string","maxLength":3000000"#,
      "self.findAll('[a-z]').all(x, x in ['a','b'])", "19.4x"
    ),
    (#""type":"string","maxLength":1"#, "[self,self,self].join(self) == 'a'", "more than 100x"),
    (
      #""type":"object","additionalProperties":{"type":"string"}"#,
      "self.transformMapEntry(k, v, {v: k}).size() == 1", "1.33693"
    ),
  ])
  func rulesHaveACost(_ type: String, _ rule: String, _ factor: String) throws {
    let schema =
      #"{"type":"object","properties":{"a":{\#(type),"x-kubernetes-validations":[{"rule":"\#(rule)"}]}}}"#
    let errors = DefinitionChecker.errors(in: try Self.definition(schema: schema), old: nil)
    let start = "Forbidden: estimated rule cost exceeds budget by factor of "
    #expect(errors.first?.body.hasPrefix(start + factor) == true, "\(errors)")
  }

  @Test func versionsWithSchemasOfTheirOwnAreNamed() throws {
    let object = try Self.definition { object in
      var versions = object.at("spec", "versions")?.arrayValue ?? []
      versions.append([
        "name": "V2", "served": true, "storage": true,
        "schema": ["openAPIV3Schema": ["type": "string"]],
      ])
      object.set(.array(versions), at: "spec", "versions")
    }
    #expect(
      StructuralSchemaTests.causes(DefinitionChecker.errors(in: object, old: nil))
        == "Invalid spec.versions[1].name, Invalid spec.versions[1].schema.openAPIV3Schema.type, "
        + "Invalid spec.versions, Invalid status.storedVersions")
  }

  /// What upstream shows of versions and schemas is its own form of them.
  @Test func messagesShowUpstreamsForm() throws {
    let twice = try Self.definition { object in
      let version = object.at("spec", "versions")?[0] ?? [:]
      object.set([version, version], at: "spec", "versions")
    }
    let shown =
      #"{"Name":"v1","Served":true,"Storage":true,"Deprecated":false,"DeprecationWarning":null,"#
      + #""Schema":null,"Subresources":null,"AdditionalPrinterColumns":null,"SelectableFields":null}"#
    let errors = DefinitionChecker.errors(in: twice, old: nil)
    #expect(
      errors.first?.body
        == "Invalid value: [\(shown),\(shown)]: must contain unique version names")
    #expect(errors.last?.body == #"Invalid value: ["v1"]: must have the storage version v1"#)
    let bounded = try Self.definition(
      schema: #"{"type":"object","maxProperties":3,"properties":{"a":{"type":"string"}}}"#
    ) { object in
      var version = object.at("spec", "versions")?[0] ?? [:]
      version["subresources"] = ["status": [:]]
      object.set([version], at: "spec", "versions")
    }
    let body = DefinitionChecker.errors(in: bounded, old: nil).first?.body ?? ""
    #expect(body.hasPrefix(#"Invalid value: {"ID":"","Schema":"","Ref":null,"Description":"","#))
    #expect(body.contains(#""MaxProperties":3,"MinProperties":null,"Required":null,"Items":null,"#))
    #expect(body.contains(#""Properties":{"a":{"ID":"","#))
    #expect(body.contains(": only [Description Type Format Title Maximum "))
  }

  static func established(_ object: JSONValue, among others: [JSONValue] = []) -> JSONValue {
    var object = object
    object["status"] = DefinitionPlanner.status(
      of: object, among: others, now: "2026-01-01T00:00:00Z")
    return object
  }

  @Test func freeNamesAreAcceptedAndTakenOnesAreNot() throws {
    let first = Self.established(try Self.definition())
    #expect(CustomResourceDefinition(first).isEstablished)
    #expect(CustomResourceDefinition(first).acceptedNames.plural == "widgets")
    #expect(
      DefinitionPlanner.status(of: first, among: [], now: "2026-01-02T00:00:00Z") == nil)
    // Another one of the same kind waits until the first is gone.
    let second = try Self.definition(plural: "gadgets", kind: "Widget")
    let refused = Self.established(second, among: [first])
    #expect(!CustomResourceDefinition(refused).isEstablished)
    #expect(
      refused.at("status", "conditions")?[0]?["reason"] == "ListKindConflict")
    #expect(CustomResourceDefinition(refused).acceptedNames.plural == "gadgets")
    #expect(CustomResourceDefinition(Self.established(refused)).isEstablished)
  }

  @Test func aNewOneWaitsForAUsableBundleOfItsWebhook() throws {
    let path = ["spec", "conversion", "webhook", "clientConfig", "caBundle"]
    func definition(_ bundle: String) throws -> JSONValue {
      try Self.definition { $0.set(.string(Base64.encode(Array(bundle.utf8))), path: path[...]) }
    }
    let certificate = "-----BEGIN CERTIFICATE-----\n"
    var waiting = Self.established(try definition("\n"))
    #expect(!CustomResourceDefinition(waiting).isEstablished)
    #expect(waiting.at("status", "conditions")?[1]?["reason"] == "InvalidCABundle")
    waiting["spec"] = try definition(certificate)["spec"]
    #expect(CustomResourceDefinition(Self.established(waiting)).isEstablished)
    #expect(CustomResourceDefinition(Self.established(try definition(""))).isEstablished)
  }

  @Test func versionsAreInTheOrderOfPreference() {
    let names = ["v1beta1", "v2", "v10", "v2alpha1", "foo", "v1", "v11beta2", "bar"]
    #expect(
      names.map { KubernetesVersion($0) }.sorted(by: >).map(\.name)
        == ["v10", "v2", "v1", "v11beta2", "v1beta1", "v2alpha1", "bar", "foo"])
  }

  @Test func onlyWhatChangedIsCompiledAnew() throws {
    var object = Self.established(try Self.definition())
    object.set(1, at: "metadata", "generation")
    let first = CustomCatalogue(definitions: [(object, 5)], previous: CustomCatalogue())
    let info = try #require(
      first.resource(group: "example.com", version: "v1", resource: "widgets"))
    #expect(info.custom?.schemaRevision == 5)
    // A status leaves the schema as it is; a new generation does not.
    let second = CustomCatalogue(definitions: [(object, 9)], previous: first)
    let same = try #require(second.resources.first?.custom)
    #expect(same.schemaRevision == 5)
    #expect(same.schema === info.custom?.schema)
    object.set(2, at: "metadata", "generation")
    let third = CustomCatalogue(definitions: [(object, 12)], previous: second)
    #expect(third.resources.first?.custom?.schemaRevision == 12)
  }

  @Test(arguments: [
    "." + String(repeating: "[?(@", count: 20_000), String(repeating: "[?(@", count: 100), "....",
    "....a",
  ])
  func pathsMayNotNestWithoutEnd(_ path: String) { #expect(FieldPathExpression(path) == nil) }

  /// Every step leads to what the others lead to as well.
  @Test func pathsComeToAnEnd() throws {
    let text = String(repeating: "[", count: 100) + String(repeating: "]", count: 100)
    let path = try #require(FieldPathExpression(String(repeating: "..*", count: 20)))
    #expect(path.values(in: try JSONValue(parsing: text)).count < 1_000_000)
  }

  @Test(arguments: [
    (".spec.l[", false), (".spec.l[x:y]", false), (".spec['a", false), (".spec.l[?(@.a", false),
    (".spec.l[0:1]", true), (".spec.l[-1]", true), (".spec['a.b'].c", true), (".", true),
    (#".spec.c[?(@.type=="Ready")].status"#, true), (".spec.a b", true),
  ])
  func whatCannotBeReadEndsATable(_ path: String, isReadable: Bool) {
    #expect(FieldPathExpression.isReadable(path) == isReadable)
    let version: JSONValue = [
      "name": "v1",
      "additionalPrinterColumns": [["name": "A", "jsonPath": .string(path)], ["name": "B"]],
    ]
    #expect(CustomResourceDefinition.Version(version).columns.count == (isReadable ? 2 : 0))
  }

  @Test(arguments: [
    (".spec.a", #""x""#), (".spec.list[0]", #""p""#), (".spec.list[-1]", #""q""#),
    (".spec.list[*]", #""p" "q""#), (#".status.c[?(@.type=="Ready")].status"#, #""True""#),
    (".spec['a.b']", "1"), (#".spec.a\.b"#, "1"), (".spec.none", ""), (".spec.list[0:1]", #""p""#),
    ("..status", #"{"c":[{"type":"Ready","status":"True"}]} "True""#),
  ])
  func columnsFollowPaths(_ path: String, _ expected: String) throws {
    let object = try JSONValue(
      parsing:
        #"{"spec":{"a":"x","a.b":1,"list":["p","q"]},"status":{"c":[{"type":"Ready","status":"True"}]}}"#
    )
    let values = try #require(FieldPathExpression(path)).values(in: object)
    #expect(values.map(\.text).joined(separator: " ") == expected)
  }
}
