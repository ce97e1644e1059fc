import PluginProtocols
import Synchronization

@testable import Kubelet

/// A CSI driver on a real socket that mounts nothing, and fails or hangs on request.
final class RecordingDriver: Sendable {
  struct State {
    /// The calls on volumes, without the prefix `Node` and the suffix `Volume`.
    var calls: [String] = []
    var stages: [CSI_NodeStageVolumeRequest] = []
    var publishes: [CSI_NodePublishVolumeRequest] = []
    var errors: [String: PluginError] = [:]
    var hanging: Set<String> = []
  }

  let plugin: RegisteredPlugin
  private let state: Mutex<State> = Mutex(State())
  private let changes: ChangeFeed = ChangeFeed()

  init(socket: String) {
    plugin = RegisteredPlugin(
      name: "d.example", endpoint: socket, versions: ["1.0.0"], registrationSocket: socket)
  }

  var seen: State { state.withLock { $0 } }

  func edit(_ change: (inout State) -> Void) {
    state.withLock { change(&$0) }
    changes.notify()
  }

  /// Serves until the task is cancelled.
  func start() async -> Task<Void, any Error> {
    var server = PluginServer()
    let service = "csi.v1.Node"
    server.add(service, "NodeGetInfo") { (_: CSI_NodeGetInfoRequest) in
      var response = CSI_NodeGetInfoResponse()
      (response.nodeID, response.maxVolumesPerNode) = ("id", 5)
      response.accessibleTopology.segments = ["example.com/zone": "a"]
      return response
    }
    server.add(service, "NodeGetCapabilities") { (_: CSI_NodeGetCapabilitiesRequest) in
      var response = CSI_NodeGetCapabilitiesResponse()
      let types: CSIVolume.Capabilities = [.stageUnstageVolume, .expandVolume]
      response.capabilities = types.map { type in .with { $0.rpc.type = type } }
      return response
    }
    server.add(service, "NodeStageVolume") { (request: CSI_NodeStageVolumeRequest) in
      self.edit { $0.stages.append(request) }
      return try await self.respond("Stage", CSI_NodeStageVolumeResponse())
    }
    server.add(service, "NodePublishVolume") { (request: CSI_NodePublishVolumeRequest) in
      self.edit { $0.publishes.append(request) }
      return try await self.respond("Publish", CSI_NodePublishVolumeResponse())
    }
    server.add(service, "NodeExpandVolume") { (_: CSI_NodeExpandVolumeRequest) in
      try await self.respond("Expand", CSI_NodeExpandVolumeResponse())
    }
    server.add(service, "NodeUnpublishVolume") { (_: CSI_NodeUnpublishVolumeRequest) in
      try await self.respond("Unpublish", CSI_NodeUnpublishVolumeResponse())
    }
    server.add(service, "NodeUnstageVolume") { (_: CSI_NodeUnstageVolumeRequest) in
      try await self.respond("Unstage", CSI_NodeUnstageVolumeResponse())
    }
    let listening = Signal()
    let task = Task { [server] in
      defer { listening.set() }
      try await server.run(socket: plugin.endpoint) { listening.set() }
    }
    await listening.wait()
    return task
  }

  private func respond<Response>(_ call: String, _ response: Response) async throws -> Response {
    edit { $0.calls.append(call) }
    while !Task.isCancelled {
      let version = changes.version
      guard seen.hanging.contains(call) else { break }
      await changes.wait(after: version)
    }
    if let error = seen.errors[call] { throw error }
    return response
  }
}
