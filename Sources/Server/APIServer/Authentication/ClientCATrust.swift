import Synchronization
import X509

/// The state of client certificate verification that outlives a reload of the client CA file.
final class ClientCATrust: Sendable {
  /// The key of a CA. A renewed CA certificate has the same one.
  final class Root: Sendable {
    fileprivate let trusted: Atomic<Bool> = Atomic(true)

    /// False once the CA is no longer in the file.
    var isTrusted: Bool { trusted.load(ordering: .relaxed) }
  }

  private struct State {
    var roots: [Certificate.PublicKey: Root] = [:]
    /// Most recently verified last.
    var intermediates: [Certificate] = []
  }

  private static let maximumIntermediates: Int = 256

  private let state: Mutex<State> = Mutex(State())

  /// Replaces the trusted CAs, also for open connections.
  func trust(_ certificates: [Certificate]) {
    let keys = Set(certificates.map(\.publicKey))
    state.withLock { state in
      for key in keys where state.roots[key] == nil { state.roots[key] = Root() }
      for (key, root) in state.roots { root.trusted.store(keys.contains(key), ordering: .relaxed) }
    }
  }

  /// The intermediate CAs of verified chains. A resumed TLS session has only the leaf.
  var intermediates: [Certificate] { state.withLock { $0.intermediates } }

  /// Records a verified chain, leaf first, and returns its root.
  func record(_ chain: [Certificate]) -> Root? {
    state.withLock { state in
      for intermediate in chain.dropFirst().dropLast() {
        state.intermediates.removeAll { $0 == intermediate }
        state.intermediates.append(intermediate)
      }
      state.intermediates.removeFirst(max(0, state.intermediates.count - Self.maximumIntermediates))
      return chain.last.flatMap { state.roots[$0.publicKey] }
    }
  }
}
