import Foundation
import TestSupport
import Testing

/// Limits the length of the manual. Words are counted as by `wc -w`.
struct LengthTests {
  private static let wordLimit: Int = 52_000
  private static let generatedPages: Set<String> = [
    "Docs/reference/commands.md", "Docs/reference/findings.md", "Docs/reference/settings.md",
  ]

  @Test func theManualStaysUnderItsWordLimit() throws {
    var words = 0
    for page in try LinkTests.manualPages() where !Self.generatedPages.contains(page) {
      let text = try String(contentsOfFile: Repository.path(page), encoding: .utf8)
      words += text.split(whereSeparator: \.isWhitespace).count
    }
    #expect(words < Self.wordLimit, "Cut a topic that is stated twice, or that no operator needs")
  }
}
