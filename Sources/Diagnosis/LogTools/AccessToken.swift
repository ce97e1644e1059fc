import ChildProcesses
import Foundation
import LogHistory
import UserText

/// A secret that can be part of a URL's path.
public enum AccessToken {
  /// Returns 128 bits from the system's cryptographic generator.
  public static func generate() -> String {
    (0..<32).map { _ in String(Int.random(in: 0..<16), radix: 16) }.joined()
  }

  /// Reads a token from a file, which gets a new one if it does not exist.
  public static func load(orCreateAt path: String) throws -> String {
    if !FileManager.default.fileExists(atPath: path) {
      try AtomicFile.write(generate() + "\n", to: path, mode: 0o600)
    }
    let token = try UserText.readSmall(path).trimmingCharacters(in: .whitespacesAndNewlines)
    guard token.wholeMatch(of: /[A-Za-z0-9_-]{16,256}/) != nil else {
      throw LogToolError(
        "\(path) must hold 16 to 256 letters, digits, - or _; delete it to get a new token")
    }
    return token
  }

  /// Compares in constant time.
  public static func matches(_ given: Substring, _ token: String) -> Bool {
    given.utf8.count == token.utf8.count
      && zip(given.utf8, token.utf8).reduce(0) { $0 | ($1.0 ^ $1.1) } == 0
  }
}
