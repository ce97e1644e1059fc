import JSONDocument
import Keyspace
import KubernetesCore

/// An admission policy's `spec.paramKind`.
struct ParameterKind: Sendable, Equatable {
  var apiVersion: String
  var kind: String

  var group: String { groupVersion.group }

  private var groupVersion: (group: String, version: String) {
    let parts = apiVersion.split(separator: "/", maxSplits: 1).map(String.init)
    return parts.count == 2 ? (parts[0], parts[1]) : ("", apiVersion)
  }

  /// Returns the resource that serves the kind. Authorization and evaluation must agree on it.
  func resolve(in registry: Registry) -> ResourceInfo? {
    let (group, version) = groupVersion
    return registry.catalogue.resource(group: group, version: version, kind: kind)
      ?? registry.customResources.current().resources(group: group, version: version)
      .first { $0.kind == kind }
  }
}

extension ParameterKind {
  /// Reads the parameter kind of a policy; `nil` if it has none.
  init?(policy: JSONValue) {
    guard let value = policy.at("spec", "paramKind"), !value.isNull else { return nil }
    self.init(
      apiVersion: value["apiVersion"]?.stringValue ?? "", kind: value["kind"]?.stringValue ?? "")
  }
}

extension Registry {
  /// Checks that the author of an admission policy or binding can read its parameters.
  ///
  /// A policy's messages and mutations can disclose a parameter's content. Setting or changing
  /// `paramKind` needs `get` on all objects of the kind. Writing a binding needs `get` on the
  /// object that `paramRef` names, or `list` if it has a selector.
  ///
  /// - Parameters:
  ///   - object: a valid policy or binding.
  ///   - old: `nil` for a create.
  func parameterAuthorizationErrors(
    _ object: JSONValue, old: JSONValue?, _ info: ResourceInfo, _ user: UserInfo
  ) async throws(APIStatus) -> [FieldError] {
    guard let access, !user.isMaster else { return [] }
    if info.resource.hasSuffix("bindings") {
      return try await bindingErrors(object, info, user, access)
    }
    guard let kind = ParameterKind(policy: object),
      kind != old.flatMap(ParameterKind.init(policy:)),
      !access.allows(reading(kind, verb: "get", namespace: "*", name: "*", user))
    else { return [] }
    return [
      .forbidden(
        "spec.paramKind",
        "user \(Self.goText(of: user)) must have \"get\" permission on all objects of the "
          + "referenced paramKind (kind=\(kind.kind), apiVersion=\(kind.apiVersion))")
    ]
  }

  private func bindingErrors(
    _ binding: JSONValue, _ info: ResourceInfo, _ user: UserInfo, _ access: any RequestAuthorizer
  ) async throws(APIStatus) -> [FieldError] {
    guard let reference = binding.at("spec", "paramRef"), !reference.isNull else { return [] }
    let policyName = binding.at("spec", "policyName")?.stringValue ?? ""
    let policyKey = Key(
      resource: info.resource.hasPrefix("mutating")
        ? "mutatingadmissionpolicies" : "validatingadmissionpolicies",
      group: ResourceInfo.admissionGroup, namespace: "", name: policyName)
    var policy: JSONValue?
    if let stored = try await entry(policyKey) {
      policy = try ObjectCodec.parse(stored.value, key: policyKey)
    }
    let name = reference["name"]?.stringValue ?? ""
    let verb = name.isEmpty ? "list" : "get"
    let attributes = reading(
      policy.flatMap(ParameterKind.init(policy:)), verb: verb,
      namespace: reference["namespace"]?.stringValue ?? "", name: name, user)
    guard !access.allows(attributes) else { return [] }
    let cause = "user \(Self.goText(of: user)) does not have \"\(verb)\" permission"
    let message =
      policy == nil
      ? "unable to get policy \(policyName) to determine minimum required permissions and "
        + "\(cause) for all groups, versions and resources"
      : "\(cause) on the object referenced by paramRef"
    return [.forbidden("spec.paramRef", message)]
  }

  /// Describes a read of parameters. An unknown group or resource needs a wildcard permission.
  private func reading(
    _ kind: ParameterKind?, verb: String, namespace: String, name: String, _ user: UserInfo
  ) -> AccessAttributes {
    AccessAttributes(
      user: user, verb: verb, group: kind?.group ?? "*",
      resource: kind?.resolve(in: self)?.resource ?? "*", namespace: namespace, name: name)
  }

  /// Formats a user as kube-apiserver does in these errors.
  private static func goText(of user: UserInfo) -> String {
    let groups = user.groups.joined(separator: " ")
    let extra = user.extra.sorted { $0.key < $1.key }
      .map { "\($0.key):[\($0.value.joined(separator: " "))]" }.joined(separator: " ")
    return "&{\(user.name) \(user.uid) [\(groups)] map[\(extra)]}"
  }
}
