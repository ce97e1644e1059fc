import JSONDocument

/// The host's nftables ruleset, parsed from `nft --json list ruleset`.
struct NFTRuleset: Sendable {
  /// A base chain of one of Taffrail's own tables, named after its hook.
  struct Chain: Sendable {
    var name: String
    var type: String
    var priority: String
    var rules: [String]
  }

  let tables: [JSONValue]
  let chains: [JSONValue]
  let rules: [JSONValue]

  init(_ json: JSONValue) {
    let objects = json["nftables"]?.arrayValue ?? []
    tables = objects.compactMap { $0["table"] }
    chains = objects.compactMap { $0["chain"] }
    rules = objects.compactMap { $0["rule"] }
  }

  /// The command that replaces an `ip` table atomically; none if the table is up to date, which a
  /// digest in the comments of its rules shows.
  func ensure(table: String, chains: [Chain]) -> [Command] {
    let wanted = chains.flatMap(\.rules)
    let digest = ClusterIdentifier.make(home: wanted.joined(separator: "\n"))
    let present = rules.filter {
      $0["table"]?.stringValue == table && $0["comment"]?.stringValue == digest
    }
    if present.count == wanted.count { return [] }
    var lines = ["table ip \(table)", "delete table ip \(table)", "table ip \(table) {"]
    for chain in chains {
      lines.append("chain \(chain.name) {")
      lines.append("type \(chain.type) hook \(chain.name) priority \(chain.priority);")
      lines += chain.rules.map { "\($0) comment \"\(digest)\"" }
      lines.append("}")
    }
    return [Command(["nft", "-f", "-"], input: (lines + ["}", ""]).joined(separator: "\n"))]
  }

  /// The command that deletes an `ip` table; none if it is absent.
  func remove(table: String) -> [Command] {
    tables.contains { $0["family"] == "ip" && $0["name"]?.stringValue == table }
      ? [.removing("nft delete table ip \(table)")] : []
  }
}
