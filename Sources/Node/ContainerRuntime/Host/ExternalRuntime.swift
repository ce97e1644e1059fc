import Foundation

/// A CRI runtime that another service runs. Taffrail neither configures nor stops it.
public struct ExternalRuntime: Sendable, Hashable {
  /// Why a node cannot use the runtime.
  public struct Unusable: Error, CustomStringConvertible {
    public let description: String
  }

  /// The directory from which containerd and CRI-O read CNI configuration by default.
  public static let defaultCNIDirectory: String = "/etc/cni/net.d"
  /// The file that the kubelet writes to `cniDirectory`.
  public static let networkFileName: String = "10-taffrail.conflist"
  private static let responseSeconds: Int = 10

  public let socketPath: String
  public let cniDirectory: String

  /// - Throws: `Unusable` unless `endpoint` is `unix:///PATH` and `cniDirectory` is absolute.
  public init(endpoint: String, cniDirectory: String? = nil) throws {
    socketPath = String(endpoint.dropFirst("unix://".count))
    self.cniDirectory = cniDirectory ?? Self.defaultCNIDirectory
    guard endpoint.hasPrefix("unix:///") else {
      throw Unusable(
        description: "the container runtime endpoint \(endpoint.debugDescription) is invalid; use "
          + "a socket such as unix:///run/containerd/containerd.sock")
    }
    guard self.cniDirectory.hasPrefix("/") else {
      throw Unusable(description: "the CNI directory \(self.cniDirectory) must be an absolute path")
    }
  }

  /// Returns the runtime's name, such as `containerd` or `cri-o`.
  ///
  /// - Throws: `Unusable` if the socket does not serve CRI.
  public func name() async throws -> String {
    try await withClient { try await $0.version().name }
  }

  /// Checks that a new node can use the runtime.
  ///
  /// - Parameter usesBuiltInNetwork: False if another plugin's CNI configuration is intended.
  /// - Throws: `Unusable` if it does not respond, holds pods, or would use another pod network.
  public func checkAvailable(usesBuiltInNetwork: Bool = true) async throws {
    let pods = try await withClient { try await $0.listPodSandboxes(podUID: nil) }
    if let pod = pods.first?.metadata {
      throw Unusable(
        description: "the runtime at \(socketPath) holds pods of another kubelet, such as "
          + "\(pod.namespace)/\(pod.name), which this node would delete; stop that kubelet and "
          + "remove its pods, or omit --container-runtime-endpoint")
    }
    if usesBuiltInNetwork, let file = precedingNetworkFile {
      throw Unusable(
        description: "the runtime would use \(cniDirectory)/\(file) in place of the cluster's pod "
          + "network; move that file away")
    }
  }

  /// Stops and removes the pods with the given UIDs, and any test sandbox of the kubelet.
  public func removePods(uids: Set<String>) async throws {
    try await withClient { client in
      for pod in try await client.listPodSandboxes(podUID: nil)
      where uids.contains(pod.metadata.uid) || pod.labels["taffrail.dev/sandbox-check"] != nil {
        try await client.stopPodSandbox(id: pod.id)
        try await client.removePodSandbox(id: pod.id)
      }
    }
  }

  /// A CNI configuration that sorts before the kubelet's. Runtimes load only the first.
  var precedingNetworkFile: String? {
    let names = (try? FileManager.default.contentsOfDirectory(atPath: cniDirectory)) ?? []
    return names.sorted().first { name in
      name < Self.networkFileName
        && [".conf", ".conflist", ".json"].contains(where: name.hasSuffix)
    }
  }

  /// Removes the kubelet's CNI configuration if it describes the network `name`.
  func removeNetwork(named name: String) {
    let path = "\(cniDirectory)/\(Self.networkFileName)"
    let text = try? String(contentsOfFile: path, encoding: .utf8)
    if text?.contains("\"\(name)\"") == true { unlink(path) }
  }

  private func withClient<Value>(_ body: (ContainerRuntimeClient) async throws -> Value)
    async throws -> Value
  {
    guard access(socketPath, F_OK) == 0 else {
      throw Unusable(description: "\(socketPath) does not exist; start the container runtime")
    }
    let client = try ContainerRuntimeClient(endpoint: socketPath)
    let connection = Task { try await client.run() }
    defer { connection.cancel() }
    // Calls wait for a connection for much longer than a command should.
    let version = Task { try await client.version() }
    let timeout = Task {
      try await Task.sleep(for: .seconds(Self.responseSeconds))
      version.cancel()
    }
    defer { timeout.cancel() }
    do { _ = try await version.value } catch {
      throw Unusable(
        description: "\(socketPath) does not serve CRI (\(error)); start the container runtime "
          + "with its CRI plugin enabled, or for Docker pass the socket of cri-dockerd")
    }
    return try await body(client)
  }
}
