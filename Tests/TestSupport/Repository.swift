import Foundation

/// The checkout that the tests were built from.
public enum Repository {
  public static let root: URL = URL(fileURLWithPath: #filePath).resolvingSymlinksInPath()
    .deletingLastPathComponent().deletingLastPathComponent().deletingLastPathComponent()

  /// Returns the absolute path of a file in the checkout.
  public static func path(_ relative: String) -> String { "\(root.path)/\(relative)" }
}
