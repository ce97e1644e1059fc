import ArgumentParser
import ClusterConfiguration
import Foundation
import NodeSettings
import Supervision

/// The options of `init` and `join` for the host's node and ports.
/// An option that is not given leaves the host's value as it is.
public struct NodeArguments: ParsableArguments, Sendable {
  @Option(help: ArgumentHelp("Port of the API server (default: 6443).", valueName: "port"))
  var apiPort: Int?
  @Option(help: ArgumentHelp("Port for Raft traffic (default: 7101).", valueName: "port"))
  var peerPort: Int?
  @Option(
    help: ArgumentHelp(
      "Port of the API proxy on 127.0.0.1 (default: the API server's).", valueName: "port"))
  var proxyPort: Int?
  @Option(help: ArgumentHelp("Port of the kubelet (default: 10250).", valueName: "port"))
  var kubeletPort: Int?
  @Option(help: ArgumentHelp("Label of this host's Node. Repeatable.", valueName: "KEY=VALUE"))
  var nodeLabel: [String] = []
  @Option(
    help: ArgumentHelp(
      "Taint with which the Node is first registered. Repeatable.", valueName: "KEY=VALUE:EFFECT"))
  var nodeTaint: [String] = []
  @Option(
    help: ArgumentHelp(
      "KubeletConfiguration file, read at every start of the service.", valueName: "file"))
  var kubeletConfig: String?
  @Option(
    help: ArgumentHelp(
      "CRI socket of an existing runtime, as unix:///PATH (default: run containerd).",
      valueName: "url"))
  var containerRuntimeEndpoint: String?
  @Option(
    help: ArgumentHelp(
      "CNI configuration directory of the existing runtime (default: /etc/cni/net.d).",
      valueName: "directory"))
  var cniConfDir: String?

  public init() {}

  /// Returns `base` with the options.
  ///
  /// - Throws: If an option is invalid or does not apply to the host.
  func applied(to base: HostConfiguration) throws -> HostConfiguration {
    var host = base
    host.ports.api = apiPort ?? host.ports.api
    host.ports.peer = peerPort ?? host.ports.peer
    host.ports.proxy = proxyPort ?? host.ports.proxy
    host.ports.kubelet = kubeletPort ?? host.ports.kubelet
    if !nodeLabel.isEmpty {
      host.node.nodeLabels = Dictionary(try nodeLabel.map(NodeRegistration.label(parsing:))) { $1 }
    }
    if !(try NodeRegistration.taints(parsing: nodeTaint).isEmpty) {
      host.node.nodeTaints = nodeTaint
    }
    host.node.kubeletConfig = kubeletConfig.map(Self.absolute) ?? host.node.kubeletConfig
    host.node.containerRuntimeEndpoint =
      containerRuntimeEndpoint ?? host.node.containerRuntimeEndpoint
    host.node.cniConfDir = cniConfDir.map(Self.absolute) ?? host.node.cniConfDir
    guard base.runsNode || host.node == base.node else {
      throw OperationError(
        "this host runs no node (--no-node); omit the options for its kubelet and runtime")
    }
    guard try host.externalRuntime() != nil || cniConfDir == nil else {
      throw OperationError("--cni-conf-dir requires --container-runtime-endpoint")
    }
    return host
  }

  /// Throws for new taints once the kubelet has run, because it cannot taint its own Node.
  func requireApplicable(in home: TaffrailHome) throws {
    guard !nodeTaint.isEmpty, let host = try? HostConfiguration.load(home: home),
      Set(nodeTaint) != Set(host.node.nodeTaints ?? []),
      FileManager.default.fileExists(atPath: home.logFile("kubelet-\(host.name)"))
    else { return }
    throw OperationError(
      "--node-taint applies only when a Node is first registered, so nothing was changed. Omit it, "
        + "and run: kubectl taint node \(host.name) \(nodeTaint.joined(separator: " "))")
  }

  /// Returns the lines to print before `host` is configured.
  ///
  /// - Parameter isRepeated: Whether the host was configured before.
  /// - Throws: If the host's KubeletConfiguration file is invalid.
  func notes(for host: HostConfiguration, isRepeated: Bool) throws -> [String] {
    let file = try host.node.kubeletConfig.map(KubeletConfigurationFile.init(path:))
    var notes = (file?.warnings ?? []).map { "warning: \($0)" }
    guard isRepeated else { return notes }
    if let path = host.node.kubeletConfig, kubeletConfig != nil {
      notes.append("Edits to \(path) apply when the service restarts.")
    }
    return notes
  }

  private static func absolute(_ path: String) -> String {
    URL(fileURLWithPath: path).standardizedFileURL.path
  }
}
