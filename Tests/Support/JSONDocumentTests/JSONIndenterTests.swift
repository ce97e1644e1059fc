import JSONDocument
import Testing

@Suite struct JSONIndenterTests {
  @Test(arguments: [
    ("{}", "{}"), ("[]", "[]"), ("1", "1"),
    (#"{"a":1,"b":[]}"#, "{\n  \"a\": 1,\n  \"b\": []\n}"),
    (
      #"{"a":{"b":[true,{"c":null}]}}"#,
      "{\n  \"a\": {\n    \"b\": [\n      true,\n      {\n        \"c\": null\n      }\n    ]\n  }\n}"
    ),
    (#"{"a,:{[\"\\":"x\\"}"#, "{\n  \"a,:{[\\\"\\\\\": \"x\\\\\"\n}"),
    (#"[ 1 , 2 ]"# + "\n", "[\n  1,\n  2\n]"),
  ])
  func lines(text: String, lines: String) {
    #expect(String(decoding: JSONIndenter.lines(of: text.utf8), as: UTF8.self) == lines)
    var indenter = JSONIndenter()
    var output: [UInt8] = []
    for byte in text.utf8 { indenter.append([byte], to: &output) }
    #expect(String(decoding: output, as: UTF8.self) == lines)
  }
}
