import JSONDocument
import KubernetesCore

/// The watches that a node needs to enforce the policies that select its pods. Pure.
struct PeerWatches: Sendable, Equatable {
  /// One watch of the pod view.
  struct Pods: Sendable, Hashable {
    /// Nil for all namespaces.
    var namespace: String?
    /// A `labelSelector` query parameter.
    var labels: String = ""
  }

  /// Leaves most streams of the node's connection to its other watches.
  static let maximumCount: Int = 100
  /// Keeps a URL within the limits of servers and proxies.
  private static let maximumSelectorBytes: Int = 2_048

  /// Together they contain every peer, and possibly other pods.
  private(set) var pods: Set<Pods> = []
  /// Whether a peer is selected by the labels of its namespace.
  private(set) var needsNamespaces: Bool = false

  /// - Parameters:
  ///   - own: The node's pods, also those without an address.
  ///   - namespaces: The labels of each namespace, as far as known.
  init(policies: [NetworkPolicy], pods own: [PolicyPod], namespaces: [String: JSONObject]) {
    let own = Dictionary(grouping: own, by: \.namespace)
    let selectors = Set(
      policies.filter { own[$0.namespace]?.contains(where: $0.selects) == true }
        .flatMap(\.peerSelectors))
    var exact: Set<Pods> = []
    for selector in selectors where !selector.labels.matchesNothing {
      let labels = Self.query(selector.labels)
      switch selector.place {
      case .namespace(let name): exact.insert(Pods(namespace: name, labels: labels))
      case .namespaces(let wanted) where wanted.isEverything: exact.insert(Pods(labels: labels))
      case .namespaces(let wanted):
        needsNamespaces = true
        for (name, namespaceLabels) in namespaces where wanted.matches(namespaceLabels) {
          exact.insert(Pods(namespace: name, labels: labels))
        }
      }
    }
    let choices = [
      exact, Set(exact.map { Pods(namespace: $0.namespace) }),
      Set(exact.map { Pods(labels: $0.labels) }),
    ]
    pods = choices.lazy.map(Self.withoutSubsets).first { $0.count <= Self.maximumCount } ?? [Pods()]
  }

  /// Removes the watches that another one contains.
  private static func withoutSubsets(_ watches: Set<Pods>) -> Set<Pods> {
    watches.filter { watch in
      ![Pods(), Pods(namespace: watch.namespace), Pods(labels: watch.labels)]
        .contains { $0 != watch && watches.contains($0) }
    }
  }

  /// Returns the selector as text, or an empty one if a server would reject it.
  private static func query(_ selector: LabelSelector) -> String {
    let text = selector.description
    let isValid =
      text.utf8.count <= maximumSelectorBytes
      && (try? LabelSelector(parsing: text))?.description == text
    return isValid ? text : ""
  }
}

extension NetworkPolicy {
  /// The pods whose addresses or ports the rules refer to.
  fileprivate var peerSelectors: [PodSelector] {
    let all = PodSelector(place: .namespaces(.everything), labels: .everything)
    return rules.flatMap { direction, rules in
      rules.flatMap { rule -> [PodSelector] in
        // Any pod can be the destination that defines a named port.
        let unselected = direction == .egress && rule.hasNamedPort ? [all] : []
        guard let peers = rule.peers else { return unselected }
        return peers.flatMap { peer -> [PodSelector] in
          if case .pods(let selector) = peer { [selector] } else { unselected }
        }
      }
    }
  }
}

extension NetworkPolicy.Rule {
  fileprivate var hasNamedPort: Bool {
    (ports ?? []).contains { port in
      if case .name = port.number { true } else { false }
    }
  }
}
