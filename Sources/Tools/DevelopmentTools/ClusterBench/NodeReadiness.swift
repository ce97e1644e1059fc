import JSONDocument
import KubernetesClient
import KubernetesCore
import Synchronization

/// Watches the nodes and counts those that stop being Ready.
final class NodeReadiness: Sendable {
  struct State {
    var schedulable: Set<String> = []
    var turnedNotReady: Set<String> = []
    var lastEvent: ContinuousClock.Instant = .now
    /// The first time at which each node became Ready.
    var readySince: [String: Timestamp] = [:]

    mutating func note(_ node: CoreV1.Node) {
      let (name, since) = (node.metadata.name, node.readyCondition?.lastTransitionTime)
      if let first = readySince[name] {
        if let since, since > first { turnedNotReady.insert(name) }
      } else if node.isReady {
        readySince[name] = since
      }
    }
  }

  private let nodes: Informer
  private let state: Mutex<State> = Mutex(State())

  init(client: any KubernetesClient) {
    nodes = Informer(client: client, resource: .nodes)
    nodes.addHandler { [weak self] in self?.observe($0) }
  }

  /// Runs until cancelled.
  func run() async { await nodes.run() }

  var turnedNotReady: Int { state.withLock { $0.turnedNotReady.count } }

  /// The number of nodes that are Ready and untainted.
  var schedulable: Int { state.withLock { $0.schedulable.count } }

  /// Whether all nodes are Ready and untainted, and controllers have stopped editing them.
  func isSettled(nodes: Int) -> Bool {
    state.withLock { $0.schedulable.count >= nodes && .now - $0.lastEvent > .seconds(1) }
  }

  /// Counts the transitions that the watch has missed, or not reached yet.
  func verify(_ current: [JSONValue]) {
    for node in current.map(CoreV1.Node.init(_:)) { state.withLock { $0.note(node) } }
  }

  private func observe(_ delta: InformerDelta) {
    let isReady = CoreV1.Node(delta.new ?? .null).isReady
    state.withLock { state in
      state.lastEvent = .now
      if let node = delta.new { state.note(CoreV1.Node(node)) }
      if !isReady, CoreV1.Node(delta.old ?? .null).isReady {
        state.turnedNotReady.insert(delta.key.name)
      }
      if isReady, delta.object.at("spec", "taints")?.arrayValue?.isEmpty ?? true {
        state.schedulable.insert(delta.key.name)
      } else {
        state.schedulable.remove(delta.key.name)
      }
    }
  }
}
