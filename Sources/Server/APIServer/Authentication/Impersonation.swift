import KubernetesCore
import NIOHTTP1

/// Acting as somebody else: whom a request names, and what the caller must be allowed for it.
enum Impersonation {
  /// Whom a request asks to act as; `nil` for nobody.
  ///
  /// - Throws: 400 for groups and the like of nobody.
  static func requested(_ headers: HTTPHeaders) throws(APIStatus) -> UserInfo? {
    // Hardly any request does, and few headers begin with its letter.
    guard
      headers.contains(where: { name, _ in
        (name.utf8.first ?? 0) | 0x20 == UInt8(ascii: "i")
          && name.lowercased().hasPrefix("impersonate-")
      })
    else { return nil }
    let groups = headers["impersonate-group"]
    let uid = headers.first(name: "impersonate-uid") ?? ""
    var extra: [String: [String]] = [:]
    for (name, value) in headers {
      let lower = name.lowercased()
      guard lower.hasPrefix("impersonate-extra-") else { continue }
      extra[percentDecoded(lower.dropFirst("impersonate-extra-".count).utf8), default: []]
        .append(value)
    }
    // Blanks around a header's value are none of it.
    guard let name = headers.first(name: "impersonate-user")?.trimmed, !name.isEmpty else {
      if groups.isEmpty, extra.isEmpty, uid.isEmpty { return nil }
      throw .badRequest(
        "requested \(describe(groups, uid, extra)) without impersonating a user name")
    }
    return UserInfo(name: name, uid: uid, groups: groups, extra: extra)
  }

  private static func describe(_ groups: [String], _ uid: String, _ extra: [String: [String]])
    -> String
  {
    func list(_ values: [String]) -> String {
      "[]string{" + values.map(GoFormat.quoted).joined(separator: ", ") + "}"
    }
    let members = extra.sorted { $0.key < $1.key }
      .map { "\(GoFormat.quoted($0.key)):\(list($0.value))" }.joined(separator: ", ")
    return "&user.DefaultInfo{Name:\"\", UID:\(GoFormat.quoted(uid)), "
      + "Groups:\(groups.isEmpty ? "[]string(nil)" : list(groups)), "
      + "Extra:map[string][]string\(extra.isEmpty ? "(nil)" : "{\(members)}")}"
  }

  /// The node that a user's name speaks of.
  static func node(_ user: String) -> String? {
    guard user.hasPrefix(NodeIdentity.prefix) else { return nil }
    let name = String(user.dropFirst(NodeIdentity.prefix.count))
    return NameRules.dns1123Subdomain(name).isEmpty ? name : nil
  }

  /// In which way somebody acts as another, in the order in which they are tried: first those of
  /// constrained impersonation (KEP-5284), the right to act as somebody for single actions.
  enum Mode: String, Sendable, CaseIterable {
    case associatedNode = "associated-node"
    case arbitraryNode = "arbitrary-node"
    case serviceAccount = "serviceaccount"
    case userInfo = "user-info"
    case unconstrained = ""

    var verb: String { self == .unconstrained ? "impersonate" : "impersonate:\(rawValue)" }

    /// Whether `caller` may try to act as `asked` in this way.
    func fits(_ asked: UserInfo, by caller: UserInfo) -> Bool {
      let isNameOnly = asked.uid.isEmpty && asked.groups.isEmpty && asked.extra.isEmpty
      switch self {
      case .associatedNode:
        guard isNameOnly, let own = Impersonation.node(asked.name) else { return false }
        return ServiceAccountIdentity.account(ofUser: caller.name) != nil
          && caller.extra["authentication.kubernetes.io/node-name"] == [own]
      case .arbitraryNode: return isNameOnly && Impersonation.node(asked.name) != nil
      case .serviceAccount:
        return isNameOnly && ServiceAccountIdentity.account(ofUser: asked.name) != nil
      case .userInfo:
        return Impersonation.node(asked.name) == nil
          && ServiceAccountIdentity.account(ofUser: asked.name) == nil
      case .unconstrained: return true
      }
    }

    /// Who acts as `asked` in this way, with the groups that come by themselves.
    func identity(of asked: UserInfo) -> UserInfo {
      var user = asked
      if self != .unconstrained, Impersonation.node(asked.name) != nil {
        user.groups = [NodeIdentity.group]
      }
      if asked.groups.isEmpty, let account = ServiceAccountIdentity.account(ofUser: asked.name) {
        user.groups = ["system:serviceaccounts", "system:serviceaccounts:\(account.namespace)"]
      }
      let strangers = "system:unauthenticated"
      let group = asked.name == "system:anonymous" ? strangers : "system:authenticated"
      if !user.groups.contains(group), !user.groups.contains(strangers) {
        user.groups.append(group)
      }
      return user
    }
  }
}

extension UserInfo {
  /// Creates the identity of a control plane component, with the groups that authentication gives a
  /// client of that name.
  public init(component name: String) {
    let accountGroups = ServiceAccountIdentity.account(ofUser: name).map {
      ["system:serviceaccounts", "system:serviceaccounts:\($0.namespace)"]
    }
    self.init(name: name, groups: (accountGroups ?? []) + ["system:authenticated"])
  }
}
