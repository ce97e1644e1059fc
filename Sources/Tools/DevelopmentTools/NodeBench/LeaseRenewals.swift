import KubernetesClient
import KubernetesCore
import Synchronization

/// Watches the nodes' Leases, and records when each renewal became visible.
final class LeaseRenewals: Sendable {
  private struct State {
    var seen: [String: ContinuousClock.Instant] = [:]
    var sent: [String: Timestamp] = [:]
    var longestGap: Duration = .zero
  }

  private let leases: Informer
  private let state: Mutex<State> = Mutex(State())

  init(client: any KubernetesClient) {
    leases = Informer(client: client, resource: .leases, namespace: "kube-node-lease")
    leases.addHandler { [weak self] delta in
      guard let time = delta.new.flatMap({ CoordinationV1.Lease($0).spec.renewTime }) else {
        return
      }
      self?.state.withLock { state in
        state.sent[delta.key.name] = time
        if let last = state.seen.updateValue(.now, forKey: delta.key.name) {
          state.longestGap = max(state.longestGap, .now - last)
        }
      }
    }
  }

  /// Runs until cancelled.
  func run() async { await leases.run() }

  /// Returns the number of nodes with a renewal that was sent after `time`.
  func count(after time: Timestamp) -> Int {
    state.withLock { $0.sent.values.count { $0 > time } }
  }

  /// Returns the longest time between two renewals of a node since the last call.
  func takeLongestGap() -> Duration {
    state.withLock { exchange(&$0.longestGap, with: .zero) }
  }
}
