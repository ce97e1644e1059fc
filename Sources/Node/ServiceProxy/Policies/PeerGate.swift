/// Decides whether rules may be written while some peers are unknown. Pure.
///
/// Such rules deny the unknown peers, which cuts off allowed traffic. Keeping the old rules delays
/// new restrictions, so that is bounded.
struct PeerGate: Sendable {
  private let timeout: Duration
  /// Before the first write, the kernel may hold complete rules of the previous kubelet process.
  private var hasWritten: Bool = false
  /// When a denied write will be allowed even if the peers stay unknown.
  private(set) var deadline: ContinuousClock.Instant?

  init(timeout: Duration) { self.timeout = timeout }

  mutating func allowsWrite(knowsPeers: Bool, now: ContinuousClock.Instant) -> Bool {
    if knowsPeers {
      (hasWritten, deadline) = (true, nil)
      return true
    }
    guard hasWritten else { return false }
    let end = deadline ?? now + timeout
    deadline = end
    return now >= end
  }
}
