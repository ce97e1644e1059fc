import Testing

@testable import JSONDocument

@Suite struct JSONSerializerTests {
  struct Case: Sendable, CustomTestStringConvertible {
    var testDescription: String
    var string: String
    var expected: String
  }

  /// What Go's encoding/json writes for the same strings.
  @Test(arguments: [
    Case(testDescription: "plain", string: "a/b 'c' é €", expected: #"a/b 'c' é €"#),
    Case(testDescription: "quotes", string: #"say "a\b""#, expected: #"say \"a\\b\""#),
    Case(
      testDescription: "control characters", string: "\u{8}\t\n\u{c}\r\u{0}\u{1f}\u{7f}",
      expected: "\\b\\t\\n\\f\\r\\u0000\\u001f\u{7f}"),
    Case(
      testDescription: "markup", string: "a && b <c>", expected: #"a \u0026\u0026 b \u003cc\u003e"#),
    Case(
      testDescription: "line separators", string: "a\u{2028}\u{2029}b\u{2027}\u{202a}",
      expected: "a\\u2028\\u2029b\u{2027}\u{202a}"),
    Case(testDescription: "a separator at the end", string: "\u{2029}", expected: #"\u2029"#),
  ])
  func escapes(_ test: Case) throws {
    let value = JSONValue.string(test.string)
    #expect(value.text == "\"\(test.expected)\"")
    #expect(try JSONValue(parsing: value.serialized()) == value)
    // Keys are written like values.
    let object = JSONValue.object([test.string: .null])
    #expect(object.text == "{\"\(test.expected)\":null}")
    #expect(try JSONValue(parsing: object.serialized()) == object)
  }
}
