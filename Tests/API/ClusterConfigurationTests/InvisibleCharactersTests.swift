import Foundation
import Testing

@testable import ClusterConfiguration

struct InvisibleCharactersTests {
  private static let tab = "the line is indented with a tab, which YAML forbids; indent with spaces"
  private static let space = "replace it with a regular space"

  /// Text to replace in the valid file, its replacement, and the complete error.
  private static let cases: [(String, String, String)] = [
    ("  - id: 2", "\t- id: 2", "c:6: \(tab)"),
    ("  - id: 2", "  -\tid: 2", "c:6: \(tab)"),
    ("    peerAddress", "  \tpeerAddress", "c:4: \(tab)\nc:7: \(tab)\nc:10: \(tab)"),
    ("name: test", "name:\u{A0}test", "c:1: non-breaking space (U+00A0) at column 6; \(space)"),
    ("  - id: 2", "\u{3000}- id: 2", "c:6: ideographic space (U+3000) at column 1; \(space)"),
    ("id: 2", "id: 2\u{202F}# b", "c:6: narrow no-break space (U+202F) at column 10; \(space)"),
    ("podRange", "pod\u{200B}Range", "c:13: zero width space (U+200B) at column 4; remove it"),
    ("id: 2", "id: 2\u{FEFF}", "c:6: byte order mark (U+FEFF) at column 10; remove it"),
    ("id: 2", "id: 2 # a\u{C}", "c:6: control character (U+000C) at column 14; remove it"),
    ("id: 2", "id: 2 # a\u{2028}b", "c:6: line separator (U+2028) at column 14; remove it"),
    (
      "name: test", "name: test\ndataFolder: /srv\u{A0}",
      "c:2: non-breaking space (U+00A0) at column 17; \(space)"
    ),
    (
      "name: test", "name: test\ndataFolder: /srv\u{A0}# data",
      "c:2: non-breaking space (U+00A0) at column 17; \(space)"
    ),
    (
      "name: test", "name: test\ndataFolder: \u{200E}/srv",
      "c:2: left-to-right mark (U+200E) at column 13; remove it"
    ),
  ]

  private static func errorText(_ yaml: String) -> String? {
    #expect(throws: ConfigurationError.self) {
      try ClusterConfiguration.parse(yaml: yaml, path: "c")
    }?.description
  }

  private static func load(_ bytes: [UInt8]) throws -> ClusterConfiguration {
    let file = FileManager.default.temporaryDirectory.appendingPathComponent("\(UUID()).conf")
    try Data(bytes).write(to: file)
    defer { try? FileManager.default.removeItem(at: file) }
    return try ClusterConfiguration.load(path: file.path)
  }

  @Test(arguments: cases, ["\n", "\r\n"])
  func namesTheCharacterAndItsLine(testCase: (String, String, String), newline: String) {
    let yaml = validConfiguration.replacingOccurrences(of: testCase.0, with: testCase.1)
    #expect(Self.errorText(yaml.replacingOccurrences(of: "\n", with: newline)) == testCase.2)
  }

  @Test func namesANonBreakingSpaceInPlaceOfAnySpace() {
    let scalars = Array(validConfiguration.unicodeScalars)
    for index in scalars.indices where scalars[index] == " " {
      var changed = scalars
      changed[index] = "\u{A0}"
      let line = scalars[..<index].count { $0 == "\n" } + 1
      let text = Self.errorText(String(String.UnicodeScalarView(changed)))
      #expect(text?.hasPrefix("c:\(line): non-breaking space") == true, "\(text ?? "")")
    }
  }

  @Test(arguments: [
    ("# a\u{A0}comment\u{200B}\ndataFolder: /srv", "/srv"),
    ("dataFolder:\t/srv\t# tabs", "/srv"),
    ("dataFolder: /my\u{A0}data", "/my\u{A0}data"),
    ("dataFolder: \"/srv\u{A0}\"", "/srv\u{A0}"),
    ("dataFolder: /srv\nquota: {\n\tobjects: 5000\n}", "/srv"),
  ])
  func validUsesLoadAndDoNotMaskOtherErrors(lines: String, dataFolder: String) throws {
    let yaml = lines + "\n" + validConfiguration
    #expect(try ClusterConfiguration.parse(yaml: yaml, path: "c").dataFolder == dataFolder)
    #expect(Self.errorText(yaml + "\nhollowNodes: x")?.contains("hollowNodes: \"x\"") == true)
    #expect(Self.errorText(yaml + "\nhollowNodes: \"")?.contains("invalid YAML") == true)
  }

  @Test func loadsFilesSavedOnWindows() throws {
    let text = "\u{FEFF}" + validConfiguration.replacingOccurrences(of: "\n", with: "\r\n")
    let littleEndian = text.utf16.flatMap { [UInt8($0 & 0xFF), UInt8($0 >> 8)] }
    let bigEndian = text.utf16.flatMap { [UInt8($0 >> 8), UInt8($0 & 0xFF)] }
    for bytes in [Array(text.utf8), littleEndian, bigEndian] {
      let configuration = try Self.load(bytes)
      #expect(configuration.name == "test")
      #expect(configuration.nodes.map(\.name) == ["worker-1", "worker-2"])
    }
  }

  @Test func namesALatin1NonBreakingSpace() {
    let error = #expect(throws: ConfigurationError.self) {
      try Self.load(Array("name: test\nservers:".utf8) + [0xA0])
    }
    #expect(error?.problems.map(\.line) == [2])
    #expect(error?.description.contains("Latin-1 non-breaking space") == true)
  }
}
