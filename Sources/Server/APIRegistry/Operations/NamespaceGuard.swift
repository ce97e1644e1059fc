import Keyspace

/// A fencing key per namespace, which every create in that namespace compares.
///
/// It is written when the namespace starts terminating or gets a quota, so that a create admitted
/// before that cannot commit after it.
enum NamespaceGuard {
  static let prefix: String = "namespaceguards/"

  static func key(_ namespace: String) -> Key { Key(prefix + namespace) }

  /// Returns the mutation that makes in-flight creates check the namespace again.
  static func touch(_ namespace: String) -> Mutation {
    .put(key: key(namespace), value: Array("{}".utf8), revisionOffset: nil)
  }
}
