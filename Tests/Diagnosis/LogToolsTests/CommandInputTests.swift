import JSONDocument
import KubernetesCore
import Testing
import UserText
import YAMLDocument

@testable import LogTools

struct CommandInputTests {
  @Test func timesAreReadAsPeopleTypeThem() throws {
    let now = try #require(Timestamp(parsing: "2026-12-25T23:30:00Z")).milliseconds
    let cases: [String: String?] = [
      "2026-12-25 18:58:12": "25 18:58:12.000", "2026-12-25 18:58": "25 18:58:00.000",
      "2026-12-25T18:58:12.25": "25 18:58:12.250", "2026-12-24": "24 00:00:00.000",
      "2026-12-25 18:58:12 +02:00": "25 16:58:12.000", "2026-12-25T18:58-0530": "26 00:28:00.000",
      "2026-12-25 18:58:12.123 UTC": "25 18:58:12.123", "18:04Z": "25 18:04:00.000",
      "01:00 +02": "25 23:00:00.000", "yesterday 9:05": "24 09:05:00.000",
      "10 minutes ago": "25 23:20:00.000", "an hour ago": "25 22:30:00.000",
      "1h 30m ago": "25 22:00:00.000", "2 days": "23 23:30:00.000", "now": "25 23:30:00.000",
      "2026-02-30": nil, "2026-12-25 24:00": nil, "18:04 +25": nil, "18:04 CST": nil, "ago": nil,
      "18:04.5": nil, "10 lightyears ago": nil, "2026-12-25x": nil, ".": nil, " ": nil,
      String(repeating: "999999999w", count: 40): nil,
    ]
    for (text, expected) in cases {
      let time = TimeExpression.parse(text, nowMilliseconds: now)
      #expect(
        time.map { TimeExpression.text(UInt64($0)) } == expected.map { "2026-12-\($0) UTC" },
        "\(text)")
    }
  }

  @Test func controlCharactersNeverReachTheTerminal() throws {
    let text = "a\u{1B}[2J\u{9B}\u{202E}\u{7F}\r\nb"
    let value = JSONValue.object([text: .string(text)])
    let outputs = [
      TerminalText.escaped(text), YAMLText.render(value), PrettyJSON.render(value),
      ColumnText.render(header: nil, rows: [[text]]),
    ]
    for output in outputs {
      #expect(!output.unicodeScalars.contains { $0 != "\n" && $0.isUnsafeOnTerminal })
    }
    #expect(outputs[0] == #"a\u001b[2J\u009b\u202e\u007f\r\nb"#)
    #expect(try JSONValue(parsing: outputs[2]) == value)
  }
}
