/// Why a node can't take a pod, in upstream's words.
struct Obstacle: Sendable, Hashable {
  var reason: String
  /// Whether it may be gone once other pods are.
  var mayYield: Bool

  init(_ reason: String, mayYield: Bool = false) {
    self.reason = reason
    self.mayYield = mayYield
  }
}
