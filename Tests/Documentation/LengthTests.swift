import Foundation
import TestSupport
import Testing

/// Limits the length of each guide. Reference and internals pages have no limit.
struct LengthTests {
  /// About 1,000 words: a tenth more is tolerated.
  private static let wordLimit: Int = 1_100
  private static let guideDirectories: [String] = ["Docs/start/", "Docs/operate/"]

  @Test(arguments: guideDirectories)
  func eachGuideStaysWithinItsWordLimit(directory: String) throws {
    let guides = try LinkTests.manualPages().filter { $0.hasPrefix(directory) }
    #expect(!guides.isEmpty)
    for guide in guides {
      let words = Self.words(
        in: try String(contentsOfFile: Repository.path(guide), encoding: .utf8))
      #expect(words <= Self.wordLimit, "Split \(guide), or move its details to Docs/reference")
    }
  }

  @Test func tableRowsDoNotCount() {
    #expect(Self.words(in: "One two\n\n| Key | Value |\n|---|---|\n\n    a | b\n") == 5)
  }

  /// Counts words as `wc -w` does, but not in table rows, which are for look-up.
  private static func words(in page: String) -> Int {
    page.split(separator: "\n").filter { !$0.hasPrefix("|") }
      .reduce(0) { $0 + $1.split(whereSeparator: \.isWhitespace).count }
  }
}
