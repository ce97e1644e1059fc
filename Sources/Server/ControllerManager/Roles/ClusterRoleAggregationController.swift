import JSONDocument
import KubernetesClient
import KubernetesCore

/// Keeps cluster roles that are unions of others what they say they are.
struct ClusterRoleAggregationController: Sendable {
  static let clusterRoles = GroupVersionResource(
    group: "rbac.authorization.k8s.io", resource: "clusterroles")

  private static let unionIndex: String = "aggregated"

  private let context: ControllerContext
  private let roles: Informer
  private let labeledRoles: LabelIndex
  private let queue = WorkQueue<String>()

  @Sendable static func make(_ context: ControllerContext) -> @Sendable () async -> Void {
    let controller = ClusterRoleAggregationController(context)
    return { await context.run(controller.queue, workers: 1, reconcile: controller.reconcile) }
  }

  private init(_ context: ControllerContext) {
    self.context = context
    let roles = context.informers.informer(Self.clusterRoles)
    self.roles = roles
    labeledRoles = LabelIndex(roles)
    roles.addIndex(Self.unionIndex) { RoleAggregation.isUnion($0) ? [""] : [] }
    let queue = queue
    roles.addHandler { delta in
      for role in roles.list(index: Self.unionIndex, value: "") {
        let selectors = RoleAggregation.selectors(of: role)
        func selects(_ member: JSONValue?) -> Bool {
          member.map { member in selectors.contains { $0.matches(member.meta.labelObject) } } ?? false
        }
        if delta.old == nil && delta.key == role.key || selects(delta.object) {
          queue.add(role.meta.name, cause: delta.revision)
        } else if delta.key == role.key || selects(delta.old) {
          queue.wake(role.meta.name, by: delta.revision)
        }
      }
    }
  }

  @Sendable private func reconcile(_ name: String) async throws -> Requeue? {
    guard let role = roles.get(name: name), RoleAggregation.isUnion(role),
      !role.meta.isBeingDeleted
    else { return nil }
    let members = RoleAggregation.selectors(of: role)
      .flatMap { labeledRoles.objects(in: "", matching: $0) }
    let rules = RoleAggregation.rules(of: role, among: members)
    if role["rules"] ?? [] == .array(rules) { return nil }
    do {
      _ = try await ignoringNotFound {
        try await context.client.apply(
          Self.clusterRoles, namespace: nil, name: name,
          configuration: RoleAggregation.configuration(of: role, rules: rules),
          manager: "clusterrole-aggregation-controller")
      }
    } catch let status as APIStatus where status.code == 409 {
      return .after(milliseconds: 50)
    }
    return nil
  }
}

/// The rules of a union. Pure.
enum RoleAggregation {
  static func isUnion(_ role: JSONValue) -> Bool {
    role["aggregationRule"].map { !$0.isNull } ?? false
  }

  static func selectors(of union: JSONValue) -> [LabelSelector] {
    (union.at("aggregationRule", "clusterRoleSelectors")?.arrayValue ?? [])
      .map { LabelSelector(object: $0) }
  }

  /// What the controller says of a union, also that it has no rules: those that somebody else gave it
  /// would stay. Of one that is gone nothing is made anew: it has its uid.
  static func configuration(of union: JSONValue, rules: [JSONValue]) -> JSONValue {
    [
      "apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRole",
      "metadata": ["name": .string(union.meta.name), "uid": .string(union.meta.uid)],
      "rules": .array(rules),
    ]
  }

  /// The rules of all roles that the union's selectors select, by name, each once; never its own.
  static func rules(of union: JSONValue, among roles: [JSONValue]) -> [JSONValue] {
    let selectors = selectors(of: union)
    let members = roles.filter { role in
      role.meta.name != union.meta.name
        && selectors.contains { $0.matches(role["metadata"]?["labels"]?.objectValue) }
    }.sorted { $0.meta.name < $1.meta.name }
    var seen: Set<JSONValue> = []
    return members.flatMap { $0["rules"]?.arrayValue ?? [] }.filter { seen.insert($0).inserted }
  }
}
