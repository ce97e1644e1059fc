/// A pod's reference to a ResourceClaim. It is checkpointed before the first `NodePrepareResources`,
/// so that every claim that a driver may have prepared is unprepared.
struct ClaimRecord: Sendable, Hashable, Codable {
  struct Device: Sendable, Hashable, Codable {
    var driver: String
    var pool: String
    var name: String
    var shareID: String?
    /// The requests that the device serves; empty for all.
    var requests: [String]
    var cdiDevices: [String]
  }

  var uid: String
  var namespace: String
  var name: String
  var drivers: [String]
  /// Nil unless all drivers have prepared the claim.
  var devices: [Device]?

  /// Returns the devices of a request, including its subrequests; all for an empty name.
  func devices(for request: String) -> [Device] {
    (devices ?? []).filter { device in
      request.isEmpty || device.requests.isEmpty
        || device.requests.contains { $0 == request || $0.hasPrefix("\(request)/") }
    }
  }
}
