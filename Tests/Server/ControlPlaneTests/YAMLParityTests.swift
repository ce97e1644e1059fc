import ChildProcesses
import Foundation
import JSONDocument
import Testing
import YAMLDocument

@testable import ControlPlane

/// Offers each form of YAML to kubectl and to Taffrail's reader, and requires the same result.
@Suite(.serialized) struct YAMLParityTests {
  private static let hasKubectl: Bool =
    (try? ChildProcess.run(["which", "kubectl"]).outputText.isEmpty) == false
  private static let head: String = "apiVersion: example.com/v1\nkind: A\nmetadata: {name: a}\n"
  private static let json: String =
    #"{"apiVersion": "example.com/v1", "kind": "A", "metadata": {"name": "a"}, "spec": "#

  /// The text after `spec: `.
  private static let values: [String] = [
    "[1.10, 010, 08, 0x1F, 0X1f, 0o17, 0b11, -0b11, 1_000, +1, -0, 1., .5, -.5, .5_0, ._5, 0x, 1_]",
    "[1e3, 1E3, 1e-7, 1e15, 1.2345678901234567e18, 1e21, 1e400, 12e03, 1e, e1]",
    "[9223372036854775807, 9223372036854775808, 0xFFFFFFFFFFFFFFFF, -9223372036854775809]",
    "[123456789012345678901234567890, 0123456789, 00, 1:30, 1.2.3, 10.0.0.1]",
    "[y, Y, n, yes, No, on, OFF, true, tRUE, oN, ~, null, Null, nULL, '', '~', 'yes', =]",
    "[2001-01-01, 2001-1-1, 2001-12-14T21:59:43.10-05:00, 2001-12-14 21:59:43]",
    "{1: a, 0x10: b, 010: c, 1.10: d, 1e6: e, 1e-5: f, 3.14159265358979: g, on: h, n: i, .inf: j}",
    "{a: 1, b: {c: 1}, a: 2, b: {d: 2}}", "{a, b: , c: ~}", "\n  ? a\n  : b\n  ? c",
    "[!!str 1, !!str ~, !!int '1', !!float 1, !!bool 'on', !!null '', !!timestamp 2001-01-01]",
    "[!own 1, ! 1, !!own 1, !!map 1, !own {a: 1}, !!set {a}, !<tag:yaml.org,2002:int> '1']",
    "!!binary |\n  YWJj\n  ZA==", "!own", "&a",
    "[&a {b: 1}, *a, &a 2, *a, &k c, {*k : 1}]",
    "[&a {b: 1, c: 1}, {<<: *a, b: 2}, {b: 2, <<: *a}, {<<: [{b: 3}, *a]}, {<<: *a, <<: {b: 4}}]",
    "[{'<<': {a: 1}}, {!!merge <<: {a: 1}}, {<<: {<<: {a: 1}}}, {<<: []}, <<, &m <<, {*m : 1}]",
    #""it\'s \\' \\\' \"\t\0\a\e\ \x41\u00e9\U0001F600\N\_\L\P""#,
    #"["\'", a\'b, 'a\''b', 'c\', "d\\"] # \'"#,
    "\n  a: \"\\'\"\n  b: |\n    \\' [c:]\n  d: \"e\\\n    f\"",
    #"[fd00::, a:, {b:}, {"c":[1]}, {"d":}, http://e:1/f, "g:]"]"#,
    "\n  a: |+\n    b\n\n  c: >-\n    d\n    e\n\n    f\n  g: |2\n      h\n  i: j\n    k",
    "[a#b, é😀, 'it''s', a\tb] # c", "\r\n  a: |\r\n    b\r\n  c:\t1\r",
    // Both reject these.
    ".inf", ".nan", "*missing", "&a [*a]", "{~: a}", "{[a]: b}", "{{a}}", "{<<: 1}", "{<<: [[]]}",
    "!!binary '*'", #""\q""#, #""\ud83d\ude00""#, "a: b", "@a", "\n\ta: b", "'a", "[a",
  ]

  private static let streams: [String] = [
    "---\n\(head)spec: 1\n---\n", "\(head)spec: 1\n---", "\(head)spec: 1\n...\n",
    "# a\n---\n---\n\(head)spec: 1\n--- # b\n~\n---\n\(head)spec: 2\n...\n---\n\(head)spec: 3",
    "\(head)spec: 1\n---#b\n\(head)spec: 2", "\u{FEFF}\(head)spec: 1",
    "\(head)spec: |\n  a\n  ---\n  b\n---\n\(head)spec: \"\\'\"",
    "\(head)spec: &a 1\n---\n\(head)spec: *a", "\(head)spec: 1\n----\n\(head)spec: 2",
    "\(json)1}\n\(json)\"\\ud83d\\ude00\\/\"}",
    "\(json){\"a\": 1, \"a\": 2}}", "\(head)spec: |\n  a",
    "\(head)spec: |+\r\n  a\r\n\r\n---\r\n",
  ]

  /// Returns the `spec` of each object as kubectl reads it; nil if it rejects the text.
  private static func kubectl(_ text: String) async throws -> [JSONValue]? {
    // Nothing can listen on port 0, which keeps a wrapper of kubectl from reaching a cluster.
    let command: [String] = [
      "kubectl", "--kubeconfig=/dev/null", "--server=http://127.0.0.1:0", "annotate", "--local",
      "--filename=-", "--output=json", "a=b",
    ]
    let result = try await OwnThread.value {
      try ChildProcess.run(command, input: Array(text.utf8))
    }
    guard result.exit.status == 0 else { return nil }
    let list = "[\(result.outputText.replacing("\n}\n{", with: "\n},{"))]"
    return try JSONValue(parsing: list).arrayValue?.map { $0["spec"] ?? .null }
  }

  private static func manifests(_ text: String) -> [JSONValue]? {
    try? Manifest.parse(Array(text.utf8)).map { $0.object["spec"] ?? .null }
  }

  @Test(.enabled(if: hasKubectl, "needs kubectl"), arguments: values)
  func everyReaderHasTheValuesOfKubectl(value: String) async throws {
    let text = "\(Self.head)spec: \(value)\n"
    let expected = try await Self.kubectl(text)
    #expect(Self.manifests(text) == expected)
    for document in [try? YAMLReader.read(text.utf8), try? YAMLReader.readVerbatim(text.utf8)] {
      #expect(document.map { [$0.value["spec"] ?? .null] } == expected)
    }
  }

  /// A file with such a tag is read with a warning, because earlier releases accepted it.
  @Test(.enabled(if: hasKubectl, "needs kubectl"), arguments: ["!!int a", "!!int 1.0", "!!bool 1"])
  func aRequestWithAWrongTagIsRejected(value: String) async throws {
    let text = "\(Self.head)spec: \(value)\n"
    #expect(try await Self.kubectl(text) == nil)
    #expect(throws: YAMLReader.Failure.self) { try YAMLReader.readVerbatim(text.utf8) }
    #expect(try YAMLReader.read(text.utf8).warnings.map(\.kind) == [.ignoredTag])
  }

  @Test(.enabled(if: hasKubectl, "needs kubectl"), arguments: streams)
  func aManifestHasTheDocumentsOfKubectl(text: String) async throws {
    #expect(try await Self.kubectl(text) == Self.manifests(text))
  }

  /// The values are those of kubectl 1.33. Earlier versions reject these files.
  @Test func textThatBeginsAsJSONMayContinueAsYAML() {
    #expect(Self.manifests("\(Self.json)1}\n---\n\(Self.head)spec: 2") == [1, 2])
    #expect(Self.manifests("\(Self.json)010}") == [8])
  }

  @Test(arguments: [
    ("\(head)spec: 1\nspec: 2", #"line 5: duplicate key "spec" replaces the value on line 4"#),
    ("\(json)1}\n\n\(json)1, \"spec\": 2}", #"line 3: duplicate key "spec" in the JSON object"#),
    ("\(json)\n1}\n---\n\(head)spec: {on: 1}", "line 7: YAML reads an unquoted key as true"),
  ])
  func aDroppedPartOfAManifestIsAWarning(text: String, expected: String) throws {
    var warnings: [String] = []
    _ = try Manifest.parse(Array(text.utf8)) { warnings.append($0) }
    #expect(warnings.map { $0.hasPrefix(expected) } == [true], "\(warnings)")
  }
}
