/// The limit on what the aliases of a YAML stream may expand to. Pure.
///
/// The share of nodes that come from aliases has upstream's limit. Upstream does not limit their
/// text, although one long string can be aliased many times.
struct AliasBudget {
  private static let bytesPerInputByte: Int = 100
  private static let maximumBytes: Int = 16 << 20

  /// Both count the current document.
  private var nodes: Int = 0
  private var aliasedNodes: Int = 0
  private var remainingBytes: Int

  init(inputBytes: Int) {
    remainingBytes = min(inputBytes * Self.bytesPerInputByte, Self.maximumBytes)
  }

  mutating func beginDocument() { (nodes, aliasedNodes) = (1, 0) }

  /// Counts a node of the text, which may be an alias. Returns false if the limit is exceeded.
  mutating func addNode() -> Bool {
    nodes += 1
    return isWithinLimit
  }

  /// Counts the expansion of an alias. Returns false if the limit is exceeded.
  mutating func addAlias(nodes count: Int, bytes: Int) -> Bool {
    nodes += count
    aliasedNodes += count
    remainingBytes -= bytes
    return remainingBytes >= 0 && isWithinLimit
  }

  /// Aliases may supply 99 % of up to 400,000 nodes, falling to 10 % of 4,000,000.
  private var isWithinLimit: Bool {
    guard aliasedNodes > 100, nodes > 1_000 else { return true }
    let progress = min(max(Double(nodes - 400_000) / 3_600_000, 0), 1)
    return Double(aliasedNodes) / Double(nodes) <= 0.99 - 0.89 * progress
  }
}
