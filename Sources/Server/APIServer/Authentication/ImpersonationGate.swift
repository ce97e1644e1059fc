import JSONDocument
import KubernetesCore
import Synchronization

/// Asks whether callers may act as others, and remembers in which way each did it last: that is
/// tried first, and refusals speak of it.
final class ImpersonationGate: Sendable {
  static let maximumRemembered = 1000
  /// From so many groups or extra values on, one right to all of them is asked for first.
  private static let many = 4

  private let authorizer: Authorizer
  private let remembered = Mutex<[ExactString: Impersonation.Mode]>([:])

  init(authorizer: Authorizer) { self.authorizer = authorizer }

  /// Who `caller` is while acting as `asked`.
  ///
  /// - Parameter action: what is to be done as `asked`, with the caller as its user.
  func identity(_ asked: UserInfo, by caller: UserInfo, action: AccessAttributes) throws(APIStatus)
    -> UserInfo
  {
    let last = remembered.withLock { $0[ExactString(caller.name)] }
    var refusal: APIStatus?
    let modes = (last.map { [$0] } ?? []) + Impersonation.Mode.allCases.filter { $0 != last }
    for mode in modes where mode.fits(asked, by: caller) {
      if let refused = self.refusal(asked, by: caller, action: action, mode: mode) {
        refusal = refusal ?? refused
        continue
      }
      if mode != last {
        remembered.withLock { modes in
          if modes.count >= Self.maximumRemembered { modes = [:] }
          modes[ExactString(caller.name)] = mode
        }
      }
      return mode.identity(of: asked)
    }
    throw refusal ?? action.denial()
  }

  private func refusal(
    _ asked: UserInfo, by caller: UserInfo, action: AccessAttributes, mode: Impersonation.Mode
  ) -> APIStatus? {
    if mode != .unconstrained {
      var act = action
      act.verb = "impersonate-on:\(mode.rawValue):\(action.verb)"
      if let refused = refusal(act) { return refused }
    }
    return refusal(name: asked.name, caller, mode)
      ?? (asked.uid.isEmpty
        ? nil : refusal(attributes(caller, mode, group: Self.identities, "uids", asked.uid)))
      ?? (asked.groups.isEmpty ? nil : refusal(groups: asked.groups, caller, mode))
      ?? (asked.extra.isEmpty ? nil : refusal(extra: asked.extra, caller, mode))
  }

  private func refusal(name: String, _ caller: UserInfo, _ mode: Impersonation.Mode) -> APIStatus? {
    var question = attributes(caller, mode, "users", name)
    if mode != .unconstrained, let node = Impersonation.node(name) {
      question.resource = "nodes"
      // Whoever may be the node it runs on may be that wherever it runs.
      question.name = mode == .associatedNode ? "*" : node
    } else if let account = ServiceAccountIdentity.account(ofUser: name) {
      question.resource = "serviceaccounts"
      question.namespace = account.namespace
      question.name = account.name
    }
    return refusal(question)
  }

  private func refusal(groups: [String], _ caller: UserInfo, _ mode: Impersonation.Mode)
    -> APIStatus?
  {
    var question = attributes(caller, mode, "groups", "")
    if mode != .unconstrained {
      if groups.contains("") {
        return question.denial("impersonating the empty string group is not allowed")
      }
      question.name = "system:masters"
      if groups.contains(question.name) {
        return question.denial("impersonating the system:masters group is not allowed")
      }
      question.name = "*"
      if groups.count >= Self.many, authorizer.allows(question) { return nil }
    }
    for group in groups {
      question.name = group
      if let refused = refusal(question) { return refused }
    }
    return nil
  }

  private func refusal(extra: [String: [String]], _ caller: UserInfo, _ mode: Impersonation.Mode)
    -> APIStatus?
  {
    var question = attributes(caller, mode, group: Self.identities, "userextras", "")
    let sorted = extra.sorted { $0.key < $1.key }
    if mode != .unconstrained {
      for (key, values) in sorted {
        if let problem = Self.problem(key, values) { return question.denial(problem) }
      }
      question.subresource = "*"
      question.name = "*"
      let count = extra.values.reduce(0) { $0 + $1.count }
      if count >= Self.many, authorizer.allows(question) { return nil }
    }
    for (key, values) in sorted {
      question.subresource = key
      for value in values {
        question.name = value
        if let refused = refusal(question) { return refused }
      }
    }
    return nil
  }

  /// What is wrong with an extra value for constrained impersonation.
  private static func problem(_ key: String, _ values: [String]) -> String? {
    if key.isEmpty { return "impersonating the empty string key in extra is not allowed" }
    let problems = NameRules.domainPrefixedPath(key).map {
      "extra.key: Invalid value: \(GoFormat.quoted($0.part)): \($0.problem)"
    }
    if !problems.isEmpty {
      let text = problems.count == 1 ? problems[0] : "[\(problems.joined(separator: ", "))]"
      return "impersonating an invalid key in extra is not allowed: \(text)"
    }
    return values.contains("")
      ? "impersonating the empty string value in extra is not allowed" : nil
  }

  private static let identities = "authentication.k8s.io"

  /// Names and groups are asked about in the core group where impersonation is not constrained.
  private func attributes(
    _ caller: UserInfo, _ mode: Impersonation.Mode, group: String? = nil, _ resource: String,
    _ name: String
  ) -> AccessAttributes {
    AccessAttributes(
      user: caller, verb: mode.verb,
      group: group ?? (mode == .unconstrained ? "" : Self.identities), resource: resource,
      name: name)
  }

  private func refusal(_ question: AccessAttributes) -> APIStatus? {
    authorizer.allows(question) ? nil : question.denial(authorizer.decide(question).reason)
  }
}
