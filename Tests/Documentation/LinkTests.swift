import Foundation
import TestSupport
import Testing

/// Checks the relative links in `README.md` and `Docs`.
struct LinkTests {
  private static let root: URL = Repository.root
  private static let index: String = "Docs/README.md"

  @Test func relativeLinksResolve() throws {
    for page in try ["README.md"] + Self.manualPages() {
      let url = Self.root.appendingPathComponent(page)
      for link in try MarkdownPage(url).relativeLinks {
        #expect(try Self.resolves(link, from: url), "\(page) has a broken link: \(link)")
      }
    }
  }

  @Test func indexLinksToEveryPage() throws {
    let links = try MarkdownPage(Self.root.appendingPathComponent(Self.index)).relativeLinks
    let pages = try Self.manualPages().filter { $0 != Self.index }
    let missing = Set(pages).subtracting(links.map { "Docs/\($0)" })
    #expect(!pages.isEmpty)
    #expect(missing == [], "Add these pages to Docs/README.md")
  }

  @Test func readmeLinksToTheIndex() throws {
    let links = try MarkdownPage(Self.root.appendingPathComponent("README.md")).relativeLinks
    #expect(links.contains(Self.index))
  }

  @Test(arguments: [
    ("Docs/reference/api.md", true), ("Docs/reference/api.md#request-bodies", true),
    ("#example", true), ("Docs/missing.md", false),
    ("Docs/reference/api.md#missing", false), ("#missing", false),
  ])
  func missingFilesAndHeadingsAreDetected(link: String, isValid: Bool) throws {
    #expect(try Self.resolves(link, from: Self.root.appendingPathComponent("README.md")) == isValid)
  }

  /// Paths of the Markdown files in `Docs`, relative to the repository.
  static func manualPages() throws -> [String] {
    try FileManager.default.subpathsOfDirectory(atPath: root.path + "/Docs")
      .filter { $0.hasSuffix(".md") }.map { "Docs/\($0)" }
  }

  private static func resolves(_ link: String, from page: URL) throws -> Bool {
    let parts = link.components(separatedBy: "#")
    let target =
      parts[0].isEmpty ? page : page.deletingLastPathComponent().appendingPathComponent(parts[0])
    guard FileManager.default.fileExists(atPath: target.path) else { return false }
    return try parts.count == 1 || MarkdownPage(target).anchors.contains(parts[1])
  }
}

/// A Markdown file without its fenced code blocks.
private struct MarkdownPage {
  let text: String

  init(_ url: URL) throws {
    text = try String(contentsOf: url, encoding: .utf8).components(separatedBy: "```")
      .enumerated().filter { $0.offset.isMultiple(of: 2) }.map(\.element).joined()
  }

  /// Targets of inline links that have no URL scheme.
  var relativeLinks: [String] {
    text.components(separatedBy: "](").dropFirst().map { String($0.prefix { $0 != ")" }) }
      .filter { !$0.contains(":") }
  }

  /// Heading anchors, as GitHub derives them.
  var anchors: [String] {
    text.split(separator: "\n").filter { $0.hasPrefix("#") }.map { heading in
      heading.drop { $0 == "#" || $0 == " " }.lowercased()
        .filter { $0.isLetter || $0.isNumber || " -_".contains($0) }
        .replacingOccurrences(of: " ", with: "-")
    }
  }
}
