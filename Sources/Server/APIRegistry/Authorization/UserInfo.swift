import JSONDocument

/// The identity of a client.
public struct UserInfo: Sendable, Hashable {
  public var name: String
  public var uid: String
  public var groups: [String]
  /// Additional attributes, such as the pod a service account token is bound to.
  public var extra: [String: [String]]

  public init(
    name: String, uid: String = "", groups: [String] = [], extra: [String: [String]] = [:]
  ) {
    self.name = name
    self.uid = uid
    self.groups = groups
    self.extra = extra
  }

  public static let anonymous: UserInfo = UserInfo(
    name: "system:anonymous", groups: ["system:unauthenticated"])

  /// Compares every attribute by its bytes; see `ExactString`.
  public static func == (left: UserInfo, right: UserInfo) -> Bool {
    left.reviewObject == right.reviewObject
  }

  /// Whether the user is in `system:masters`, which bypasses authorization.
  public var isMaster: Bool { groups.contains("system:masters") }
}
