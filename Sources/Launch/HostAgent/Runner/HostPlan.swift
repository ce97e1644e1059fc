import Supervision

/// The processes of one host. `taffrail run` runs one plan, and `taffrail up` one for each server
/// and node.
public struct HostPlan: Sendable {
  /// A server, and the file that configures it.
  public struct Server: Sendable {
    public var id: Int
    public var configurationFile: String

    public init(id: Int, configurationFile: String) {
      self.id = id
      self.configurationFile = configurationFile
    }
  }

  /// The absolute path of `taffrail`.
  public var executable: String
  public var server: Server?
  /// Nil on a host that runs no pods. Its server reaches pods through their kubelets.
  public var node: NodePlan?

  public init(executable: String, server: Server? = nil, node: NodePlan? = nil) {
    self.executable = executable
    self.server = server
    self.node = node
  }

  var serverProcess: ProcessSpecification? {
    server.map { server in
      ProcessSpecification(
        name: "server-\(server.id)", stage: .server,
        command: [
          executable, "server", "--config", server.configurationFile, "--id", String(server.id),
        ])
    }
  }
}
