/// A chain, set or element in the service proxy's table.
enum RuleObject: Sendable, Hashable, Comparable {
  /// Its value is its rules, one per line.
  case chain(String)
  /// Its value is its declaration.
  case set(String)
  /// Its value is its declaration.
  case map(String)
  /// Its value is the mapped data; empty in a set.
  case element(of: String, key: String)
}

/// The value that a Service wants an object to have.
struct RuleClaim: Sendable, Hashable {
  /// The lowest rank wins if Services disagree, as over an external IP. Empty where they cannot.
  var rank: String = ""
  var value: String
}

/// Reference-counts the objects that Services claim, and turns changes into `nft` commands. The
/// work of each call is proportional to the claims that it is given.
struct RuleObjects: Sendable {
  typealias Claims = [(object: RuleObject, claim: RuleClaim)]

  private var claims: [RuleObject: [RuleClaim: Int]] = [:]
  /// The values in the kernel of the objects touched since the last commands; nil if absent there.
  private var written: [RuleObject: String?] = [:]

  /// The current values of all objects.
  var values: [RuleObject: String] { claims.compactMapValues(Self.winner) }

  /// The names of the claimed sets, sorted. All of them hold session affinity clients.
  var sets: [String] {
    claims.keys.compactMap { if case .set(let name) = $0 { name } else { nil } }.sorted()
  }

  mutating func replace(_ old: Claims, with new: Claims) {
    for (object, claim) in new { count(claim, of: object, by: 1) }
    for (object, claim) in old { count(claim, of: object, by: -1) }
  }

  /// Makes the next commands create every object.
  mutating func assumeEmptyTable() { written = claims.mapValues { _ in nil } }

  /// Returns the commands that bring the table from the last call's state to the current one.
  ///
  /// They are ordered so that an object exists before it is referenced and has no references when
  /// it is deleted.
  ///
  /// - Parameter table: The family and name, such as `ip6 taffrail`.
  mutating func takeCommands(table: String) -> String {
    var removedElements: [String: [String]] = [:]
    var addedElements: [String: [String]] = [:]
    var (flushes, creations, rules, chainDeletions, setDeletions) = ("", "", "", "", "")
    for (object, old) in written.sorted(by: { $0.key < $1.key }) {
      let new = claims[object].flatMap(Self.winner)
      guard new != old else { continue }
      switch object {
      case .element(let set, let key):
        if old != nil { removedElements[set, default: []].append(key) }
        if let new { addedElements[set, default: []].append(new.isEmpty ? key : "\(key) : \(new)") }
      case .chain(let name):
        let chain = "\(table) \(name)"
        if old == nil { creations += "add chain \(chain)\n" }
        if old != nil { flushes += "flush chain \(chain)\n" }
        if new == nil { chainDeletions += "delete chain \(chain)\n" }
        for rule in new?.split(separator: "\n") ?? [] { rules += "add rule \(chain) \(rule)\n" }
      case .set(let name), .map(let name):
        // The name determines the declaration, so a set is only ever created or deleted.
        let set = "\(object == .set(name) ? "set" : "map") \(table) \(name)"
        if let new { creations += "add \(set) { \(new); }\n" }
        if new == nil { setDeletions += "delete \(set)\n" }
      }
    }
    written = [:]
    func commands(_ verb: String, _ elements: [String: [String]]) -> String {
      elements.sorted { $0.key < $1.key }.map { set, elements in
        "\(verb) element \(table) \(set) {\n\(elements.joined(separator: ",\n"))\n}\n"
      }.joined()
    }
    return commands("delete", removedElements) + flushes + creations + rules
      + commands("add", addedElements) + chainDeletions + setDeletions
  }

  private mutating func count(_ claim: RuleClaim, of object: RuleObject, by change: Int) {
    var counts = claims.removeValue(forKey: object) ?? [:]
    if written.index(forKey: object) == nil {
      written.updateValue(Self.winner(counts), forKey: object)
    }
    let count = counts[claim, default: 0] + change
    counts[claim] = count == 0 ? nil : count
    if !counts.isEmpty { claims[object] = counts }
  }

  private static func winner(_ counts: [RuleClaim: Int]) -> String? {
    counts.keys.min { ($0.rank, $0.value) < ($1.rank, $1.value) }?.value
  }
}
