import JSONDocument

/// Which user is which node.
package enum NodeIdentity {
  package static let group = "system:nodes"
  package static let prefix = "system:node:"

  /// The name of the node that a user is; `nil` for everybody else.
  package static func nodeName(of user: UserInfo) -> String? {
    guard user.name.hasExactPrefix(prefix), user.groups.contains(group) else { return nil }
    return String(decoding: user.name.utf8.dropFirst(prefix.utf8.count), as: UTF8.self)
  }
}
