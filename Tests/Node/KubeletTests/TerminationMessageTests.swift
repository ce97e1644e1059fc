import Testing

@testable import Kubelet

@Suite struct TerminationMessageTests {
  private func log(_ lines: [String], tag: String = "F") -> [UInt8] {
    lines.flatMap { Array("2026-01-31T18:04:05.123456789Z stdout \(tag) \($0)\n".utf8) }
  }

  @Test func takesTheLastLines() {
    let lines = (1...100).map { "line \($0)" }
    let text = TerminationMessage.text(logTail: log(lines), isWhole: true)
    #expect(text == lines.suffix(80).joined(separator: "\n") + "\n")
  }

  @Test func takesTheLastBytes() {
    let line = String(repeating: "x", count: 3000)
    let text = TerminationMessage.text(logTail: log([line]), isWhole: true)
    #expect(text.utf8.count == 2048 && text.hasSuffix("x\n"))
  }

  @Test func aPartOfARecordIsNoRecord() {
    let tail = log(["first", "second"]).dropFirst(10)
    #expect(TerminationMessage.text(logTail: Array(tail), isWhole: false) == "second\n")
    #expect(TerminationMessage.text(logTail: [], isWhole: true) == "")
    #expect(TerminationMessage.text(logTail: Array("no newline".utf8), isWhole: false) == "")
  }

  @Test func aLineWithoutItsEndStaysSo() {
    #expect(TerminationMessage.text(logTail: log(["DONE"], tag: "P"), isWhole: true) == "DONE")
  }

  @Test func beginsWithAWholeCharacter() {
    #expect(TerminationMessage.end(of: Array("äöü".utf8), bytes: 3) == "ü")
    #expect(TerminationMessage.end(of: Array("äöü".utf8), bytes: 9) == "äöü")
  }
}
