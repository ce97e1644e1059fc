import JSONDocument
import KubernetesCore
import Testing

@testable import KubernetesRules

/// The OpenAPI documents of CRDs.
@Suite struct PublishedSchemaTests {
  private static func catalogue(_ definitions: [JSONValue]) -> CustomCatalogue {
    CustomCatalogue(
      definitions: definitions.map { (DefinitionTests.established($0), 1) },
      previous: CustomCatalogue())
  }

  /// Checks one document in both encodings.
  ///
  /// - Returns: The schemas in the JSON document.
  @discardableResult
  private static func check(
    _ resources: [ResourceInfo], isV2: Bool, prefix: String = "com.example."
  ) throws
    -> JSONObject
  {
    func bytes(_ encoding: OpenAPI.Encoding) -> [UInt8] {
      isV2
        ? OpenAPI.v2(custom: resources, encoding: encoding)
        : OpenAPI.v3(custom: resources, encoding: encoding)
    }
    let reader = PublishedDocument(isV2: isV2)
    let document = try JSONValue(parsing: bytes(.json))
    let schemas = reader.schemas(of: document)
    let decoded = try reader.decode(bytes(.protobuf), schemaPrefix: prefix)
    #expect(reader.danglingReferences(in: document, schemas: schemas) == [])
    #expect(decoded.paths == Array((document["paths"]?.objectValue ?? [:]).keys))
    #expect(decoded.schemas.count == 2 * resources.count)
    for (name, schema) in schemas where name.hasPrefix(prefix) {
      #expect(reader.errors(in: schema, at: name) == [])
      #expect(decoded.schemas[name] == reader.expressible(schema), "\(name)")
    }
    return schemas
  }

  @Test(arguments: [1] as [UInt64]) func everyAcceptedCRDPublishesValidDocuments(seed: UInt64)
    throws
  {
    var generator = DefinitionGenerator(seed: seed)
    let catalogue = Self.catalogue((0..<150).map { generator.accepted($0) })
    try #require(catalogue.resources.count == 150)
    try Self.check(catalogue.resources, isV2: true)
    for (group, _) in catalogue.groups {
      try Self.check(catalogue.resources(group: group, version: "v1"), isV2: false)
    }
  }

  private static let open: String = #""x-kubernetes-preserve-unknown-fields":true"#
  private static let either: String = #""anyOf":[{"type":"integer"},{"type":"string"}]"#
  private static let intOrString: String = #""x-kubernetes-int-or-string":true"#

  /// The members of a field's schema, and of its v2 and v3 forms; nil if v3 has it unchanged.
  private static let rules: [(source: String, v2: String, v3: String?)] = [
    (#""type":"array","items":{"type":"string"},\#(open)"#, open, nil),
    (#""type":"object","properties":{"a":{"type":"string"}},\#(open)"#, open, nil),
    (#""type":"array","items":{"type":"string"},"nullable":true"#, "", nil),
    (#""type":"string","default":"a","not":{"enum":["b"]}"#, #""type":"string""#, nil),
    (
      #""type":"object","required":["a","b"],"properties":{"a":{"type":"string","nullable":true}}"#,
      #""type":"object","required":["b"],"properties":{"a":{}}"#, nil
    ),
    (
      #""type":"object","required":["a"],"additionalProperties":{"type":"string","nullable":true}"#,
      #""type":"object","additionalProperties":{}"#, nil
    ),
    (intOrString, intOrString, "\(intOrString),\(either)"),
    ("\(intOrString),\(either)", intOrString, nil),
    (
      #"\#(intOrString),"anyOf":[{"minimum":1}]"#, intOrString,
      #"\#(intOrString),"anyOf":[{"minimum":1}],"allOf":[{\#(either)}]"#
    ),
    (
      #""type":"object","properties":{},"externalDocs":{"description":"d"}"#, #""type":"object""#,
      #""type":"object""#
    ),
  ]

  @Test(arguments: rules) func conversionFollowsUpstream(source: String, v2: String, v3: String?)
    throws
  {
    let root = try JSONValue(parsing: #"{"type":"object","properties":{"f":{\#(source)}}}"#)
    for (dialect, expected) in [(OpenAPI.Dialect.v2, v2), (.v3, v3 ?? source)] {
      let published = OpenAPI.CustomSchema(dialect: dialect).root(root).at("properties", "f")
      #expect(published == (try JSONValue(parsing: "{\(expected)}")))
    }
  }

  @Test func anEmbeddedResourceRequiresItsTypeUnlessV2LeavesItOpen() throws {
    let root = try JSONValue(
      parsing:
        #"{"type":"object","properties":{"f":{"type":"object","x-kubernetes-embedded-resource":true,"#
        + Self.open + "}}}")
    let v3 = OpenAPI.CustomSchema(dialect: .v3).root(root).at("properties", "f")
    #expect(v3?["required"] == ["kind", "apiVersion"])
    #expect(v3?["properties"]?.objectValue?.keys.sorted() == ["apiVersion", "kind", "metadata"])
    let v2 = OpenAPI.CustomSchema(dialect: .v2).root(root).at("properties", "f")
    #expect(v2?.objectValue?.keys.allSatisfy { $0.hasPrefix("x-") } == true)
  }

  @Test func aCRDDoesNotReplaceABuiltInSchemaOrDocument() throws {
    let crd = try DefinitionTests.definition(plural: "others", kind: "Ingress") {
      $0.set("networking.api.k8s.io", at: "spec", "group")
    }
    let resources = Self.catalogue([crd]).resources
    let fragment = OpenAPI.fragment(of: try #require(resources.first), .v2, .json)
    #expect(fragment?.names.last == "io.k8s.api.networking.v1.IngressList_v2")
    let neighbor = try DefinitionTests.definition {
      $0.set("networking.k8s.io", at: "spec", "group")
    }
    let schemas = try Self.check(
      Self.catalogue([neighbor]).resources, isV2: false, prefix: "io.k8s.networking.")
    #expect(schemas.contains("io.k8s.api.networking.v1.Ingress"))
  }

  @Test func onlyAChangedCRDIsEncodedAgain() throws {
    let gadgets = try DefinitionTests.definition(plural: "gadgets", kind: "Gadget")
    var catalogue = Self.catalogue([gadgets, try DefinitionTests.definition()])
    func fragments() -> [OpenAPI.Fragment?] {
      catalogue.resources.map { OpenAPI.fragment(of: $0, .v2, .json) }
    }
    func entry() -> JSONValue {
      OpenAPI.v3IndexEntry(of: catalogue.resources, group: "example.com", version: "v1")
    }
    let (before, oldEntry) = (fragments(), entry())
    var changed = DefinitionTests.established(try DefinitionTests.definition(kind: "Renamed"))
    changed.set(2, at: "metadata", "generation")
    _ = catalogue.set(changed.meta.name, to: changed, revision: 2) { _ in "" }
    #expect(zip(before, fragments()).map { $0 === $1 } == [true, false])
    #expect(entry() != oldEntry)
  }
}
