import PluginProtocols
import SwiftProtobuf

/// A registered driver's Node service.
struct CSIDriverClient: Sendable {
  /// Upstream's deadline for every call.
  static let timeout: Duration = .seconds(120)

  let plugin: RegisteredPlugin
  /// Distinguishes this registration from earlier ones of the same driver.
  let registeredAt: ContinuousClock.Instant = .now
  private(set) var capabilities: CSIVolume.Capabilities = []
  private(set) var node: CSINodeEntry

  var name: String { plugin.name }
  var stages: Bool { capabilities.contains(.stageUnstageVolume) }

  /// Queries a plugin's node information and capabilities.
  init(connectingTo plugin: RegisteredPlugin) async throws(PluginError) {
    guard CSIVolumeID.isDriverName(plugin.name) else {
      throw PluginError(
        .invalidArgument,
        "a CSI driver name has at most 63 letters, digits, dashes and dots, and begins and ends "
          + "with a letter or digit")
    }
    guard plugin.versions.contains(where: { $0.trimmingPrefix("v").prefix { $0 != "." } == "1" })
    else {
      throw PluginError(.invalidArgument, "none of the CSI versions \(plugin.versions) is 1.x")
    }
    self.plugin = plugin
    node = CSINodeEntry(driver: plugin.name, nodeID: "")
    node = try await nodeInformation()
    let response: CSI_NodeGetCapabilitiesResponse = try await call(
      "NodeGetCapabilities", CSI_NodeGetCapabilitiesRequest())
    capabilities = Set(response.capabilities.map(\.rpc.type))
  }

  func nodeInformation() async throws(PluginError) -> CSINodeEntry {
    let response: CSI_NodeGetInfoResponse = try await call("NodeGetInfo", CSI_NodeGetInfoRequest())
    guard !response.nodeID.isEmpty else {
      throw PluginError(.invalidArgument, "NodeGetInfo returned an empty node ID")
    }
    return CSINodeEntry(
      driver: name, nodeID: response.nodeID, topology: response.accessibleTopology.segments,
      maximumVolumes: response.maxVolumesPerNode)
  }

  mutating func setMaximumVolumes(_ count: Int64) { node.maximumVolumes = count }

  /// Makes a call.
  ///
  /// - Parameter secrets: Values to remove from an error, which ends up in events and logs.
  func call<Response: Message>(
    _ method: String, _ request: some Message, secrets: [String] = []
  ) async throws(PluginError) -> Response {
    do {
      return try await PluginTransport.channel(plugin.endpoint).call(
        "csi.v1.Node", method, request, timeout: Self.timeout)
    } catch {
      // These errors are usually the transport's, which does not know the driver.
      let isSilent = [.unavailable, .deadlineExceeded].contains(error.code)
      let prefix = isSilent ? "CSI driver \(name) did not complete \(method): " : ""
      throw PluginError(error.code, prefix + Self.redact(secrets, in: error.message))
    }
  }

  /// Values under four bytes stay, because replacing them would garble the text.
  static func redact(_ secrets: [String], in text: String) -> String {
    let bytes = secrets.map(\.utf8).filter { $0.count >= 4 }.sorted { $0.count > $1.count }
      .reduce(Array(text.utf8)) { $0.replacing($1, with: "[redacted]".utf8) }
    return String(decoding: bytes, as: UTF8.self)
  }
}

extension PluginError {
  /// Whether the driver has finished the operation. Otherwise it may still be working on it.
  var isFinal: Bool {
    ![.canceled, .deadlineExceeded, .unavailable, .resourceExhausted, .aborted].contains(code)
  }
}
