import ClusterConfiguration
import ContainerRuntime

extension HostConfiguration {
  /// Returns nil if the host runs its own containerd.
  ///
  /// - Throws: If the endpoint or the CNI directory is invalid.
  func externalRuntime() throws -> ExternalRuntime? {
    try node.containerRuntimeEndpoint.map {
      try ExternalRuntime(endpoint: $0, cniDirectory: node.cniConfDir)
    }
  }

  /// Returns the runtime of the host's node.
  ///
  /// - Throws: If the settings of an external runtime are invalid.
  public func runtime(in home: TaffrailHome) throws -> NodeRuntime {
    var runtime = NodeRuntime.host(node: name, home: home.path)
    runtime.dropInDirectory = home.containerdDropInDirectory
    runtime.external = try externalRuntime()
    return runtime
  }
}
