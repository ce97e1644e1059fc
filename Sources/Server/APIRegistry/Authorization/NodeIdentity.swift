/// Which user is which node.
package enum NodeIdentity {
  package static let group = "system:nodes"
  package static let prefix = "system:node:"

  /// The name of the node that a user is; `nil` for everybody else.
  package static func nodeName(of user: UserInfo) -> String? {
    guard user.name.hasPrefix(prefix), user.groups.contains(group) else { return nil }
    return String(user.name.dropFirst(prefix.count))
  }
}
