import JSONDocument
import KubernetesCore
import Testing
import YAMLDocument

@testable import APIRegistry
@testable import APIServer

/// A small request has a small cost.
@Suite struct RequestCostTests {
  private static func list(_ item: String, _ count: Int) -> String {
    Array(repeating: item, count: count).joined(separator: ",")
  }

  /// A list of `values` scalars has `values + 1` nodes, and the document has `values + aliases + 3`
  /// besides the expansions.
  @Test(arguments: [
    (499, 1, 122, true), (499, 1, 125, false), (499, 1, 999, false), (9, 1, 90_000, false),
    (9, 1, 30_000, true), (1, 10_000, 90, true), (1, 10_000, 1_000, false),
  ])
  func aliasesAreLimited(values: Int, length: Int, aliases: Int, isAccepted: Bool) {
    let value = String(repeating: "a", count: length)
    let text = "[&r [\(Self.list(value, values))], \(Self.list("*r", aliases))]"
    do {
      #expect(try YAMLReader.read(text.utf8).value.arrayValue?.count == aliases + 1)
      #expect(isAccepted)
    } catch {
      #expect(!isAccepted && error.message == "document contains excessive aliasing")
    }
  }

  @Test func errorsAreLimitedInNumberAndSize() async throws {
    try await TestServer.run { server in
      let long = JSONValue.string(String(repeating: "_", count: 100_000))
      let containers: [[JSONValue]] = [
        Array(repeating: [:], count: 50_000), Array(repeating: ["name": long], count: 20),
      ]
      for containers in containers {
        let response = try await server.admin.send(
          .POST, "/api/v1/namespaces/default/pods",
          ["metadata": ["name": "p"], "spec": ["containers": .array(containers)]])
        #expect(response.status == 422 && response.body.count < 256 << 10)
        #expect(response.message.contains("spec.containers[0].name"))
        #expect(response.message.hasSuffix("further errors are omitted]"))
      }
    }
  }

  @Test func indentationStopsBeforeItMultipliesADocument() throws {
    let shallow = Array("[\(Self.list(#"{"a":[0]}"#, 20_000))]".utf8)
    var indenter = BoundedIndenter()
    #expect(indenter.lines(of: shallow) == JSONIndenter.lines(of: shallow))
    let (open, close) = (String(repeating: "[", count: 100), String(repeating: "]", count: 100))
    let deep = Array((open + Self.list(#""a b""#, 20_000) + close).utf8)
    indenter = BoundedIndenter()
    let output = indenter.lines(of: deep)
    #expect(output.count < 3 * deep.count)
    #expect(try JSONValue(parsing: output) == JSONValue(parsing: deep))
  }

  @Test func anObjectThatItsDefaultsMultiplyIsRejectedBeforeValidation() async throws {
    try await TestServer.run { server in
      let text: JSONValue = [
        "type": "string", "default": .string(String(repeating: "x", count: 50_000)),
      ]
      let item: JSONValue = ["type": "object", "properties": ["text": text]]
      var spec = CustomResourceTests.spec
      spec["items"] = ["type": "array", "items": item]
      try await CustomResourceTests.define(
        server.admin,
        CustomResourceTests.definition(versions: [
          CustomResourceTests.version("v1", storage: true, spec)
        ]))
      let items: JSONValue = .array(Array(repeating: [:], count: 1_000))
      let response = try await server.admin.send(
        .POST, "/apis/example.com/v1/namespaces/default/widgets",
        CustomResourceTests.widget("w", spec: ["items": items, "size": -1]))
      #expect(response.message == "etcdserver: request is too large")
    }
  }

  @Test func theEscalationCheckDoesNotExpandARule() {
    let words = (0..<1_000).map { "w\($0)" }
    let rule = PolicyRule(verbs: words, groups: words, resources: words, names: words)
    #expect(RuleCoverage.missing([rule], from: []).count == 1_000)
    #expect(RuleCoverage.missing([rule], from: PolicyRule.everything).isEmpty)
  }
}
