import JSONDocument
import KubernetesCore
import PodNetwork

/// The clients in the session affinity sets of a table, saved across its replacement.
struct AffinitySessions: Sendable {
  private let family: IPFamily
  /// Elements in nft syntax, by the name of their set.
  private var elements: [String: [String]] = [:]

  /// Parses the output of `nft --json list table`. Anything else has no sessions.
  init(listing: String, family: IPFamily) {
    self.family = family
    for object in (try? JSONValue(parsing: listing))?["nftables"]?.arrayValue ?? [] {
      guard let name = object.at("set", "name")?.stringValue else { continue }
      elements[name] = object.at("set", "elem")?.arrayValue?.compactMap { element in
        guard let client = element.at("elem", "val")?.stringValue.flatMap(family.address),
          let seconds = element.at("elem", "expires")?.intValue
        else { return nil }
        // nft rounds down, and 0 would mean the full timeout.
        return "\(client) expires \(max(1, seconds))s"
      }
    }
  }

  /// Reads the sessions from the kernel. A missing table has none.
  static func read(table: String, family: IPFamily) async -> AffinitySessions {
    let command = Command(["nft", "--json", "list", "table", family.nftName, table])
    return AffinitySessions(listing: await CommandRunner.run(command).output, family: family)
  }

  /// Returns the commands that add the clients of `sets` with their remaining time.
  func commands(restoring sets: [String], table: String) -> String {
    sets.compactMap { set in
      guard let clients = elements[set], !clients.isEmpty else { return nil }
      return
        "add element \(family.nftName) \(table) \(set) { \(clients.joined(separator: ", ")) }\n"
    }.joined()
  }
}
