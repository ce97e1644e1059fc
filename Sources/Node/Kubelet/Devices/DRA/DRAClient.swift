import PluginProtocols

/// The calls of the service `DRAPlugin`, whose messages are the same in v1 and v1beta1.
struct DRAClient: Sendable, Hashable {
  /// The names under which drivers announce the services.
  static let services: [String] = ["v1.DRAPlugin", "v1beta1.DRAPlugin"]
  private static let timeout: Duration = .seconds(45)

  var driver: String
  var connection: PluginConnection
  /// One of `services`.
  var service: String

  private var fullService: String { "k8s.io.kubelet.pkg.apis.dra.\(service)" }

  /// Returns the prepared devices by claim UID.
  func prepare(_ claims: [ClaimRecord], report: @escaping DeviceCall.Reporter)
    async throws(DeviceError) -> [String: [ClaimRecord.Device]]
  {
    var request = DRA_NodePrepareResourcesRequest()
    request.claims = claims.map(Self.message)
    let call = call("NodePrepareResources", report)
    let response: DRA_NodePrepareResourcesResponse = try await call.run {
      try await connection.call(fullService, call.method, request, timeout: Self.timeout)
    }
    try check(response.claims.mapValues(\.error), of: claims, call)
    return response.claims.mapValues { result in
      result.devices.map {
        ClaimRecord.Device(
          driver: driver, pool: $0.poolName, name: $0.deviceName,
          shareID: $0.hasShareID ? $0.shareID : nil, requests: $0.requestNames,
          cdiDevices: $0.cdiDeviceIds)
      }
    }
  }

  func unprepare(_ claims: [ClaimRecord], report: @escaping DeviceCall.Reporter)
    async throws(DeviceError)
  {
    var request = DRA_NodeUnprepareResourcesRequest()
    request.claims = claims.map(Self.message)
    let call = call("NodeUnprepareResources", report)
    let response: DRA_NodeUnprepareResourcesResponse = try await call.run {
      try await connection.call(fullService, call.method, request, timeout: Self.timeout)
    }
    try check(response.claims.mapValues(\.error), of: claims, call)
  }

  /// Whether the driver's socket accepts connections. A killed driver leaves its socket behind.
  func isListening() async -> Bool {
    do {
      // gRPC's health service is optional; `Unimplemented` is a sign of life too.
      let _: DevicePlugin_Empty = try await connection.call(
        "grpc.health.v1.Health", "Check", DevicePlugin_Empty(), timeout: .seconds(2))
      return true
    } catch {
      return error.code != .unavailable
    }
  }

  /// - Parameter errors: By claim UID; empty for a success.
  private func check(_ errors: [String: String], of claims: [ClaimRecord], _ call: DeviceCall)
    throws(DeviceError)
  {
    for claim in claims {
      let error = errors[claim.uid] ?? "the response omits the claim"
      guard !error.isEmpty else { continue }
      throw DeviceError(
        "\(call.method) of \(call.callee) failed for ResourceClaim \(claim.name): "
          + error.prefix(1_000))
    }
  }

  private func call(_ method: String, _ report: @escaping DeviceCall.Reporter) -> DeviceCall {
    DeviceCall(callee: "DRA driver \(driver)", method: method, report: report)
  }

  private static func message(_ record: ClaimRecord) -> DRA_Claim {
    var claim = DRA_Claim()
    (claim.namespace, claim.name, claim.uid) = (record.namespace, record.name, record.uid)
    return claim
  }
}
