import JSONDocument
import Raft
import Testing
import YAMLDocument

@testable import APIRegistry
@testable import APIServer

@Suite struct YAMLReaderTests {
  static let documents: [(String, String?)] = [
    ("a: b", #"{"a":"b"}"#), ("", "null"), ("# nothing\n", "null"), ("- 1\n- x", #"[1,"x"]"#),
    ("yes: 'on'\nn: ~", #"{"true":"on","false":null}"#), ("a: [Yes, OFF, y, null, '']", nil),
    ("a: 1\n---\nb: 2", #"{"a":1}"#), ("a: &x {b: 1}\nc: *x", #"{"a":{"b":1},"c":{"b":1}}"#),
    ("a: 010\nb: 0x1F\nc: 1_000\nd: -5\ne: 0b11\nf: 0o17", nil),
    ("a: 1.5\nb: 1e3\nc: .5\nd: 1.", #"{"a":1.5,"b":1000,"c":0.5,"d":1}"#),
    ("a: 2001-01-01\nb: 1.2.3\nc: 1:30", #"{"a":"2001-01-01","b":"1.2.3","c":"1:30"}"#),
    ("a: !!str 1\nb: !!binary YQ==\nc: !own x", #"{"a":"1","b":"a","c":"x"}"#),
    ("a: |\n  x\n  y\nb: >-\n  x\n  y", #"{"a":"x\ny\n","b":"x y"}"#),
    ("1: a\n1.5: b", #"{"1":"a","1.5":"b"}"#), (#"{"a":{"b":[1,true]}}"#, nil),
    ("base: &b {x: 1, z: 2}\nall: {<<: *b, z: 3}", nil),
  ]

  @Test(arguments: documents)
  func texts(yaml: String, json: String?) throws {
    let expected =
      json
      ?? [
        "a: [Yes, OFF, y, null, '']": #"{"a":[true,false,true,null,""]}"#,
        "a: 010\nb: 0x1F\nc: 1_000\nd: -5\ne: 0b11\nf: 0o17":
          #"{"a":8,"b":31,"c":1000,"d":-5,"e":3,"f":15}"#,
        #"{"a":{"b":[1,true]}}"#: #"{"a":{"b":[1,true]}}"#,
        "base: &b {x: 1, z: 2}\nall: {<<: *b, z: 3}":
          #"{"base":{"x":1,"z":2},"all":{"x":1,"z":3}}"#,
      ][yaml]
    #expect(try YAMLReader.read(yaml.utf8).value.text == expected)
  }

  static let keys: [(String, [String]?)] = [
    ("a: 1\na: 2", [#"line 2: key "a" already set in map"#]),
    ("m: {a: '1', a: '2'}\nx: 1\nx:\n  y: 1", nil),
    ("1: a\n1: b", ["line 2: key 1 already set in map"]),
    ("yes: 1\non: 2", ["line 2: key true already set in map"]), ("a: 1\nb: {a: 1}", []),
  ]

  @Test(arguments: keys)
  func keysThatAreThereTwice(yaml: String, lines: [String]?) throws {
    let expected =
      lines
      ?? [
        #"line 1: key "a" already set in map"#, #"line 4: key "x" already set in map"#,
      ]
    #expect(try YAMLReader.read(yaml.utf8).repeated == expected)
  }

  @Test(arguments: [
    ("a: b: c", "yaml: mapping values are not allowed in this context"),
    ("a: *x", "yaml: unknown anchor 'x' referenced"),
    ("x: 1\na: [", "yaml: line 2: did not find expected node content"),
    ("[a]: 1", "yaml: invalid map key: [a]"), ("a: .nan", "yaml: .nan cannot be represented in JSON"),
    ("a: {<<: 1}", "yaml: map merge requires map or sequence of maps as the value"),
    ("%YAML 1.2\n---\na: b", "yaml: found incompatible YAML document"),
  ])
  func problems(yaml: String, message: String) {
    #expect {
      try YAMLReader.read(yaml.utf8)
    } throws: { ($0 as? YAMLReader.Failure)?.responseText == message }
  }

  @Test(arguments: ["a: *hunter2", "[hunter2]: 1", "a: {{hunter2}}"])
  func theDescriptionQuotesNoText(yaml: String) {
    let failure = #expect(throws: YAMLReader.Failure.self) { try YAMLReader.read(yaml.utf8) }
    #expect(failure?.description.contains("hunter2") == false)
  }

  private static let pasted: [(String, String)] = [
    ("a:\n\tb: 1", "line 2: the line is indented with a tab"),
    ("a: 1\r\nb:\r\n\t- c", "line 3: the line is indented with a tab"),
    ("a:\n\u{A0}\u{A0}b: 1", "line 2: non-breaking space (U+00A0) at column 1; replace it"),
    ("a:\n  b: 1\n\u{A0}\u{A0}- c\nd: 1", "line 3: non-breaking space (U+00A0) at column 1"),
    ("a:\n  b:\u{A0}c", "line 2: non-breaking space (U+00A0) at column 5"),
    ("a: 1\nb:\u{A0}c\nd: 1", "line 2: non-breaking space (U+00A0) at column 3"),
    ("a:\n  -\u{A0}b", "line 2: non-breaking space (U+00A0) at column 4"),
    ("a: b\u{A0}# c", "line 1: non-breaking space (U+00A0) at column 5"),
    ("a: [b,\u{3000}c]", "line 1: ideographic space (U+3000) at column 7"),
    ("a: b\u{200B}", "line 1: zero width space (U+200B) at column 5; remove it"),
    ("a: 1\nb: 2 # \u{C}", "line 2: control character (U+000C) at column 8"),
    ("a: 1\n```", "line 2: a Markdown code fence"),
    ("a: '\u{A0}'\nb: ['\u{A0}'}", "line 2: did not find expected"),
  ]

  @Test(arguments: pasted) func anInvisibleCauseIsNamedWithItsLine(yaml: String, start: String) {
    let failure = #expect(throws: YAMLReader.Failure.self) { try YAMLReader.read(yaml.utf8) }
    #expect(failure?.message.hasPrefix(start) == true, "\(failure?.message ?? "")")
  }

  @Test(arguments: [
    ("a: 5\u{A0}km", "5\u{A0}km"), ("a: Note:\u{A0}b", "Note:\u{A0}b"),
    ("a: '\u{A0}b' # \u{A0}", "\u{A0}b"), ("a: |\n  \u{A0}b\n  \tc", "\u{A0}b\n\tc"),
    ("a: two words\u{A0}", "two words\u{A0}"),
  ])
  func invisibleCharactersInTextAreContent(yaml: String, text: String) throws {
    #expect(try YAMLReader.read(yaml.utf8).value == ["a": .string(text)])
  }

  private static let warnings: [(String, [YAMLWarning])] = [
    ("---\n---\na: 1\n---\n# end\n", []), ("a: 1\n...\n", []), ("<<: {a: 1}\na: 2", []),
    ("a: !!str 1\nb: !!float 1\n1: c\ntrue: d", []),
    ("a: 1\na: 2", [.init(kind: .repeatedKey("a", earlierLine: 1), line: 2)]),
    ("a: 1\n<<: {a: 2}", [.init(kind: .repeatedKey("a", earlierLine: 1), line: 2)]),
    ("a: 1\n---\nb: 2", [.init(kind: .furtherDocument, line: 3)]),
    ("a: 1\n---\nb: [\n\n", [.init(kind: .furtherDocument, line: 2)]),
    ("  a: 1\nb: 2", [.init(kind: .furtherDocument, line: 2)]),
    ("a: !b", [.init(kind: .ignoredTag, line: 1)]), ("a: !!int b", [.init(kind: .ignoredTag, line: 1)]),
    ("a: &b", [.init(kind: .emptyAnchor, line: 1)]),
    ("on: 1", [.init(kind: .changedKey(to: "true"), line: 1)]),
    ("1.10: a", [.init(kind: .changedKey(to: "1.1"), line: 1)]),
    (#"{"a": "\ud83d\ude00", "a": 1}"#, [.init(kind: .repeatedMember("a"), line: 1)]),
  ]

  @Test(arguments: warnings)
  func whatAFileLosesIsAWarning(yaml: String, expected: [YAMLWarning]) throws {
    #expect(try YAMLReader.read(yaml.utf8).warnings == expected)
  }

  @Test func aRequestBodyMayHaveAByteOrderMark() throws {
    let text = "\u{FEFF}a: 1\nb: é"
    let littleEndian = text.utf16.flatMap { [UInt8($0 & 0xFF), UInt8($0 >> 8)] }
    let bigEndian = text.utf16.flatMap { [UInt8($0 >> 8), UInt8($0 & 0xFF)] }
    for bytes in [Array(text.utf8), littleEndian, bigEndian] {
      #expect(try YAMLReader.readVerbatim(bytes).value == ["a": 1, "b": "é"])
    }
  }

  @Test(arguments: [#""\U0010FFFC""#, "\u{10FFFD}"])
  func aPlaceholderInTheTextIsNeverReplaced(value: String) {
    #expect(throws: YAMLReader.Failure.self) { try YAMLReader.read(#"["\'", \#(value)]"#.utf8) }
  }

  @Test func aRequestBodyKeepsItsInvisibleCharacters() throws {
    #expect(try YAMLReader.readVerbatim("\u{A0}a: b".utf8).value == ["\u{A0}a": "b"])
  }

  @Test func aliasesOfAliasesAreBounded() {
    var yaml = "a0: &a0 [x,x,x,x,x,x,x,x,x,x]\n"
    for level in 1..<12 {
      let names = Array(repeating: "*a\(level - 1)", count: 10).joined(separator: ",")
      yaml += "a\(level): &a\(level) [\(names)]\n"
    }
    #expect(throws: YAMLReader.Failure.self) { try YAMLReader.read(yaml.utf8) }
    let deep = String(repeating: "[", count: 100_000)
    #expect(throws: YAMLReader.Failure.self) { try YAMLReader.read(deep.utf8) }
  }

  @Test func aliasesCountForWhatTheyStandFor() throws {
    let text = "a: &a " + String(repeating: "x", count: 1 << 20)
    func document(_ aliases: Int) -> String {
      text + "\nb: [" + Array(repeating: "*a", count: aliases).joined(separator: ",") + "]"
    }
    #expect(try YAMLReader.read(document(8).utf8).value["b"]?.arrayValue?.count == 8)
    #expect {
      try YAMLReader.read(document(100).utf8)
    } throws: {
      ($0 as? YAMLReader.Failure)?.message == "document contains excessive aliasing"
    }
    func nested(_ levels: Int) -> String {
      "a0: &a0 []\n" + (1...levels).map { "a\($0): &a\($0) [*a\($0 - 1)]\n" }.joined()
    }
    #expect(try YAMLReader.read(nested(200).utf8).value.objectValue?.count == 201)
    #expect {
      try YAMLReader.read(nested(300).utf8)
    } throws: { ($0 as? YAMLReader.Failure)?.message == "exceeded max depth" }
  }

  @Test(arguments: [
    "", "yes", "1", "0x1", "1.5", "null", "~", "2001-01-01", "plain", "a: b", "0xFF", "+.inf", "<<",
    "... a", "\u{FEFF}a", "a\u{FFFF}\n", "a\n ", "a\n\n b\n", String(repeating: "k", count: 2_000),
  ])
  func whatIsWrittenIsReadAgain(text: String) throws {
    let value: JSONValue = [text: .string(text)]
    let bytes = YAMLText.bytes(of: value)
    #expect(try YAMLReader.read(bytes).value == value)
  }

  @Test(arguments: 0..<20)
  func generatedTextIsReadAgain(seed: UInt64) throws {
    let parts = [
      "a", "0", "0x", "F", "e", "1", ".", "...", "-", "---", "_", "+", ":", " ", "#", "\n", "\r", "\t",
      "?", "<", "'", "\"", "\\", "|", "[", "}", ",", "é", "\u{301}", "\u{85}", "\u{A0}", "\u{FEFF}", "😀",
    ]
    var random = SplitMix64(seed: seed)
    for _ in 0..<1_000 {
      let text = (0..<Int.random(in: 1...5, using: &random))
        .compactMap { _ in parts.randomElement(using: &random) }.joined()
      let member: JSONValue = [text: .string(text)]
      let value: JSONValue = [text: [member, .string(text), [.string(text)]]]
      let read = try? YAMLReader.read(YAMLText.bytes(of: value), checksSpacing: false).value
      #expect(read?.serialized() == value.serialized(), "\(text.debugDescription)")
    }
  }
}
