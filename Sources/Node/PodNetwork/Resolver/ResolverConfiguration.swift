import Foundation
import UserText

/// What a machine's `/etc/resolv.conf` says, as resolv.conf(5) describes it.
public struct ResolverConfiguration: Sendable, Hashable {
  public var nameServers: [String] = []
  public var searchDomains: [String] = []
  /// E.g. `ndots:5`.
  public var options: [String] = []

  public static let path = "/etc/resolv.conf"

  public init() {}

  public init(parsing text: String) {
    for line in text.split(whereSeparator: \.isNewline) {
      let words = line.split(whereSeparator: \.isWhitespace).map(String.init)
      switch words.first {
      case "nameserver": nameServers += words.dropFirst().prefix(1)
      // The last of these lines counts.
      // `search .` means no search domain.
      case "search", "domain": searchDomains = words.dropFirst().filter { $0 != "." }
      case "options": options += words.dropFirst()
      default: break
      }
    }
  }

  /// Empty where there is no such file.
  public static func read(path: String = path) -> ResolverConfiguration {
    let data = FileManager.default.contents(atPath: path) ?? Data()
    return ResolverConfiguration(
      parsing: String(decoding: UserText.normalized(Array(data)), as: UTF8.self))
  }
}
