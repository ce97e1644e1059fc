import APIRegistry
import ClusterConfiguration
import JSONDocument
import Keyspace
import KubernetesCore

/// Enforces a namespace's Pod Security level on pods, and warns about workloads and level changes.
final class PodSecurityPlugin: ValidatingAdmission {
  let name: String = "PodSecurity"

  private static let securityPrefix: [UInt8] = Array(SecurityLevel.prefix.utf8)
  /// The number of existing pods checked when a namespace's level changes; upstream's default.
  private static let maximumCheckedPods: Int = 3000
  /// Pod subresources that cannot make a pod less secure.
  private static let ignoredSubresources: Set<String> = ["status", "binding", "eviction"]

  private let settings: PodSecuritySettings
  private let defaults: SecurityPolicy

  init(_ settings: PodSecuritySettings) {
    self.settings = settings
    defaults = SecurityPolicy(settings)
  }

  func validates(_ target: AdmissionTarget) -> Bool {
    guard target.isCreateOrUpdate else { return false }
    if target.groupResource == "pods" {
      return !Self.ignoredSubresources.contains(target.subresource)
    }
    return target.subresource.isEmpty
      && (target.groupResource == "namespaces"
        || PodSecurity.templatePath(group: target.group, resource: target.resource) != nil)
  }

  func validate(_ object: JSONValue, _ request: AdmissionRequest) throws(APIStatus) {
    let info = request.resource
    if info.groupResource == "namespaces" {
      return try checkNamespaceLevels(object, old: request.oldObject, request)
    }
    if settings.exemptNamespaces.contains(request.namespace) {
      return annotate(request, "exempt", "namespace")
    }
    if settings.exemptUsers.containsExactly(request.user.name) {
      return annotate(request, "exempt", "user")
    }
    let policy = securityLabels(request).map(policy(of:)) ?? defaults
    if info.groupResource == "pods" {
      guard !policy.isFullyPrivileged else {
        return annotate(request, "enforce-policy", "privileged:latest")
      }
      if let old = request.oldObject, !PodSecurity.isSignificant(new: object, old: old) { return }
      guard !isExempt(object) else { return annotate(request, "exempt", "runtimeClass") }
      annotate(request, "enforce-policy", "\(policy.enforced)")
      audit(object, level: policy.audited, request)
      try checkPod(object, policy, request)
    } else if policy.audited.level != .privileged || policy.warned.level != .privileged,
      let path = PodSecurity.templatePath(group: info.group, resource: info.resource),
      let template = object.at(path: path)
    {
      guard !isExempt(template) else { return annotate(request, "exempt", "runtimeClass") }
      audit(template, level: policy.audited, request)
      warn(about: template, level: policy.warned, request)
    }
  }

  private func annotate(
    _ request: AdmissionRequest, _ name: String, _ value: @autoclosure () -> String
  ) {
    if request.isAudited { request.annotate(SecurityLevel.prefix + name, value()) }
  }

  private func audit(_ pod: JSONValue, level: SecurityLevel, _ request: AdmissionRequest) {
    guard request.isAudited, let text = violation(of: level, by: pod) else { return }
    annotate(request, "audit-violations", text)
  }

  private func violation(of level: SecurityLevel, by pod: JSONValue) -> String? {
    let violations = PodSecurity.violations(
      metadata: pod["metadata"], spec: pod["spec"], level: level)
    return PodSecurity.text(violations, level: level).map { "would violate \($0)" }
  }

  private func policy(of labels: [String: String]) -> SecurityPolicy {
    SecurityPolicy(labels: labels, defaults: defaults)
  }

  /// Whether the RuntimeClass of a pod or template is exempt.
  private func isExempt(_ pod: JSONValue) -> Bool {
    settings.exemptRuntimeClasses.contains(CoreV1.Pod(pod).spec.runtimeClassName)
  }

  private func checkPod(
    _ pod: JSONValue, _ policy: SecurityPolicy, _ request: AdmissionRequest
  ) throws(APIStatus) {
    let enforced = policy.enforced
    let violations = PodSecurity.violations(
      metadata: pod["metadata"], spec: pod["spec"], level: enforced)
    if let text = PodSecurity.text(violations, level: enforced) {
      throw request.forbidden(pod.meta.name, "violates \(text)")
    }
    if policy.warned != enforced { warn(about: pod, level: policy.warned, request) }
  }

  private func warn(about pod: JSONValue, level: SecurityLevel, _ request: AdmissionRequest) {
    if let text = violation(of: level, by: pod) { request.warn(text) }
  }

  /// Returns the namespace's labels if one of them configures Pod Security. Other namespaces are not
  /// parsed.
  private func securityLabels(_ request: AdmissionRequest) -> [String: String]? {
    let key = Key(resource: "namespaces", group: "", namespace: "", name: request.namespace)
    guard let entry = request.cluster.entry(key), entry.value.contains(Self.securityPrefix),
      let value = try? JSONValue(parsing: entry.value)
    else { return nil }
    let labels = value.meta.labels.dictionary
    return labels.keys.contains { $0.hasPrefix(SecurityLevel.prefix) } ? labels : nil
  }

  // MARK: Namespaces

  private func checkNamespaceLevels(
    _ namespace: JSONValue, old: JSONValue?, _ request: AdmissionRequest
  ) throws(APIStatus) {
    let new = policy(of: namespace.meta.labels.dictionary)
    let previous = old.map { policy(of: $0.meta.labels.dictionary) }
    // An existing namespace may keep its invalid labels.
    guard new.problems.isEmpty || new.problems == previous?.problems else {
      throw APIStatus.invalid(
        kind: request.resource.kind, group: "", name: namespace.meta.name, errors: new.problems)
    }
    let isExempt = settings.exemptNamespaces.contains(namespace.meta.name)
    if isExempt, previous == nil { warnAboutExemption(of: namespace, new, request) }
    guard let before = previous?.enforced, new.enforced != before,
      new.enforced.level != .privileged,
      new.enforced.version != before.version || new.enforced.level > before.level
    else { return }
    if isExempt { return warnAboutExemption(of: namespace, new, request) }
    warnAboutPods(of: namespace.meta.name, level: new.enforced, request)
  }

  /// Warns that the labels of an exempt namespace have no effect.
  private func warnAboutExemption(
    of namespace: JSONValue, _ policy: SecurityPolicy, _ request: AdmissionRequest
  ) {
    let ignored = policy.modes.filter { mode in
      let label = SecurityLevel.prefix + mode.name
      return mode.level.level != .privileged
        && (namespace.meta.label(label) ?? namespace.meta.label(label + "-version")) != nil
    }
    guard !ignored.isEmpty, policy != defaults else { return }
    let modes = ignored.map { "\($0.name)=\($0.level)" }.joined(separator: ", ")
    request.warn(
      "namespace \"\(namespace.meta.name)\" is exempt from Pod Security, and the policy "
        + "(\(modes)) will be ignored")
  }

  /// Warns about existing pods that violate the new level.
  private func warnAboutPods(
    of namespace: String, level: SecurityLevel, _ request: AdmissionRequest
  ) {
    let prefix = Key(resource: "pods", group: "", namespace: namespace, name: "")
    var first: [JSONValue] = []
    var more: [JSONValue] = []
    var owners: Set<String> = []
    for entry in request.cluster.entries(prefix: prefix) {
      guard let pod = try? JSONValue(parsing: entry.value), !isExempt(pod) else { continue }
      let owner = pod.at("metadata", "ownerReferences")?.arrayValue?.first {
        $0["controller"]?.boolValue == true
      }
      // One pod of each controller is checked before any of its replicas.
      let isFirst = owner?["uid"]?.stringValue.map { owners.insert($0).inserted } ?? true
      if isFirst { first.append(pod) } else { more.append(pod) }
    }
    let pods = first + more
    var names: [String: [String]] = [:]
    for pod in pods.prefix(Self.maximumCheckedPods) {
      let violations = PodSecurity.violations(
        metadata: pod["metadata"], spec: pod["spec"], level: level)
      guard !violations.isEmpty else { continue }
      names[violations.map(\.reason).joined(separator: ", "), default: []].append(pod.meta.name)
    }
    if pods.count > Self.maximumCheckedPods {
      request.warn(
        "new PodSecurity enforce level only checked against the first \(Self.maximumCheckedPods) "
          + "of \(pods.count) existing pods")
    }
    guard !names.isEmpty else { return }
    request.warn(
      "existing pods in namespace \"\(namespace)\" violate the new PodSecurity enforce level "
        + "\"\(level)\"")
    let lines = names.map { reasons, names in
      let name = names.min() ?? ""
      return switch names.count {
      case 1: "\(name): \(reasons)"
      case 2: "\(name) (and 1 other pod): \(reasons)"
      default: "\(name) (and \(names.count - 1) other pods): \(reasons)"
      }
    }
    for line in lines.sorted() { request.warn(line) }
  }
}
