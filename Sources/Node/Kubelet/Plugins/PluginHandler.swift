/// Accepts the plugins of one type that announce themselves in `plugins_registry`.
///
/// Calls for one registration socket never overlap. Calls for different sockets do, also with the
/// same plugin name: during a rolling update a plugin has two.
protocol PluginHandler: Sendable {
  /// The type in `GetInfo`, such as `CSIPlugin`.
  var pluginType: String { get }

  /// Validates and adds a plugin. An error is reported to the plugin, and the call is retried.
  func register(_ plugin: RegisteredPlugin) async throws

  /// Removes a registered plugin whose socket is gone or replaced. Not called when the kubelet stops.
  func deregister(_ plugin: RegisteredPlugin) async
}

/// A plugin's description of itself.
struct RegisteredPlugin: Sendable, Hashable {
  /// Not validated.
  var name: String
  /// The socket of the plugin's service, as a path of the kubelet.
  var endpoint: String
  var versions: [String]
  /// Identifies this registration among those of the same name.
  var registrationSocket: String
}
