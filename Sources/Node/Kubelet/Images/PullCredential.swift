import ContainerRuntime

/// A registry login and its source.
struct PullCredential: Sendable, Hashable {
  var login: RegistryLogin
  /// The UID, namespace and name of the Secret; nil for a login of the node.
  var secret: String?
}
