import Foundation
import TestSupport
import Testing

/// Checks that messages advise `why`, `revert` and `status`, as the guides do.
struct AdviceTests {
  /// Returns the long forms outside comments, also in a string that continues on the next line.
  private static func longForms(in source: String) -> [String] {
    let lines = source.components(separatedBy: "\n")
      .map { $0.trimmingCharacters(in: .whitespaces) }.filter { !$0.hasPrefix("//") }
    let text = lines.joined(separator: "\n").replacingOccurrences(of: "\\\n", with: "")
      .replacingOccurrences(of: "\"\n+ \"", with: "")
    return ["taffrail ", "`", "\\(program) "]
      .flatMap { prefix in ["log why", "log revert", "cluster status"].map { prefix + $0 } }
      .filter { text.contains($0) }
  }

  @Test(arguments: [
    ("\"run `taffrail log why`\"", 1), ("\"run taffrail log \"\n  + \"revert\"", 1),
    ("see `cluster \\\n  status`", 1), ("/// `log why`", 0), ("\"taffrail log blame\"", 0),
  ])
  func aLongFormIsRecognized(source: String, count: Int) {
    #expect(Self.longForms(in: source).count == count)
  }

  @Test(arguments: ["Sources", "Docs/examples"])
  func noMessageAdvisesALongForm(directory: String) throws {
    let root = Repository.path(directory)
    let files = try FileManager.default.subpathsOfDirectory(atPath: root).filter { name in
      [".swift", ".js", ".html", ".yaml"].contains { name.hasSuffix($0) }
    }
    try #require(!files.isEmpty)
    for file in files {
      let data = try Data(contentsOf: URL(fileURLWithPath: "\(root)/\(file)"))
      // A byte search skips most files quickly.
      guard
        ["why", "revert", "status`", "cluster status"].contains(where: {
          data.range(of: Data($0.utf8)) != nil
        })
      else { continue }
      let found = Self.longForms(in: String(decoding: data, as: UTF8.self))
      #expect(found.isEmpty, "\(directory)/\(file) must advise the top-level command")
    }
  }
}
