import JSONDocument
import Keyspace
import Logging
import Synchronization

/// Decides who may do what: administrators everything, nodes what concerns them, all others what
/// the roles in the store say. The roles are compiled anew when one of them changes.
final class Authorizer: RequestAuthorizer {
  private struct State {
    var policy: AccessPolicy?
    /// Counts changes, so that a policy compiled from an older state is not kept.
    var changes = 0
    /// The ClusterRoles and ClusterRoleBindings alone, which changes in namespaces leave valid.
    var clusterPolicy: AccessPolicy?
    var clusterChanges = 0
  }

  static let group = "rbac.authorization.k8s.io"
  private let store: any EventStore
  private let nodes: NodeAuthorizer
  private let state = Mutex(State())
  private let subscription: ChangeSubscription
  private let clusterSubscription: ChangeSubscription

  init(store: any EventStore, logger: Logger) {
    self.store = store
    nodes = NodeAuthorizer(store: store, logger: logger)
    subscription = ChangeSubscription(store, prefixes: ["roles", "rolebindings"].map(Self.prefix))
    clusterSubscription = ChangeSubscription(
      store, prefixes: ["clusterroles", "clusterrolebindings"].map(Self.prefix))
    subscription.begin { [weak self] in self?.invalidate(isClusterWide: false) }
    clusterSubscription.begin { [weak self] in self?.invalidate(isClusterWide: true) }
  }

  private func invalidate(isClusterWide: Bool) {
    state.withLock { state in
      state.policy = nil
      state.changes += 1
      guard isClusterWide else { return }
      state.clusterPolicy = nil
      state.clusterChanges += 1
    }
  }

  private static func prefix(_ resource: String) -> Key {
    Key(resource: resource, group: group, namespace: nil, name: "")
  }

  func stop() {
    subscription.stop()
    clusterSubscription.stop()
    nodes.stop()
  }

  func allows(_ access: AccessAttributes) -> Bool {
    if access.user.isMaster { return true }
    if NodeIdentity.nodeName(of: access.user) != nil, nodes.decide(access).isAllowed {
      return true
    }
    return currentPolicy().allows(access)
  }

  /// As `allows`, for a caller whose permissions mostly come from ClusterRoleBindings. A controller
  /// that deletes thousands of RoleBindings does not have the policy compiled again after each.
  func allowsComponent(_ access: AccessAttributes) -> Bool {
    currentClusterPolicy().allows(access) || allows(access)
  }

  /// As `allows`, with the reason.
  func decide(_ access: AccessAttributes) -> AccessDecision {
    if access.user.isMaster { return .allowed }
    var reasons: [String] = []
    if NodeIdentity.nodeName(of: access.user) != nil {
      let decision = nodes.decide(access)
      if decision.isAllowed { return decision }
      if !decision.reason.isEmpty { reasons.append(decision.reason) }
    }
    let decision = currentPolicy().decide(access)
    if decision.isAllowed { return decision }
    if !decision.reason.isEmpty { reasons.append(decision.reason) }
    return .refused(reasons.joined(separator: "\n"))
  }

  /// Whether a pod of this node may be seen by it: what admission asks.
  var nodeGraph: NodeAuthorizer { nodes }

  /// The rules that apply to a user in a namespace, as far as rules say it.
  func rules(for user: UserInfo, namespace: String) -> [PolicyRule] {
    let rules = currentPolicy().rules(for: user, namespace: namespace)
    guard user.isMaster else { return rules }
    return rules + PolicyRule.everything.filter { !rules.contains($0) }
  }

  /// What bindings of a user refer to and is not there, in words.
  func missingRoles(of user: UserInfo, namespace: String) -> [String] {
    currentPolicy().missingRoles(of: user, namespace: namespace)
  }

  /// `nil` where there is no such role.
  func rules(of role: RoleReference) -> [PolicyRule]? {
    currentPolicy().rules(of: role)
  }

  private func currentPolicy() -> AccessPolicy {
    let (policy, changes) = state.withLock { ($0.policy, $0.changes) }
    if let policy { return policy }
    let compiled = Self.compile(store.current())
    state.withLock { state in
      if state.changes == changes { state.policy = compiled }
    }
    return compiled
  }

  private func currentClusterPolicy() -> AccessPolicy {
    let (policy, changes) = state.withLock { ($0.clusterPolicy, $0.clusterChanges) }
    if let policy { return policy }
    let compiled = Self.compile(store.current(), scopes: ["cluster"])
    state.withLock { state in
      if state.clusterChanges == changes { state.clusterPolicy = compiled }
    }
    return compiled
  }

  /// - Parameter scopes: The prefixes of the resource names to read.
  private static func compile(_ reader: any KeyspaceReader, scopes: [String] = ["", "cluster"])
    -> AccessPolicy
  {
    var policy = AccessPolicy()
    for resource in scopes.map({ $0 + "roles" }) {
      for entry in reader.entries(prefix: prefix(resource)) {
        guard let value = try? JSONValue(parsing: entry.value) else { continue }
        policy.add(role: value, isCluster: resource == "clusterroles")
      }
    }
    for resource in scopes.map({ $0 + "rolebindings" }) {
      for entry in reader.entries(prefix: prefix(resource)) {
        guard let value = try? JSONValue(parsing: entry.value) else { continue }
        policy.add(binding: value)
      }
    }
    return policy
  }
}
