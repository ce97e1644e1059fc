import GRPCCore
import GRPCNIOTransportHTTP2Posix
import GRPCProtobuf

/// Asks a server for its health over gRPC: the protocol `grpc.health.v1`, without TLS.
public struct HealthCheck: Sendable {
  public var address: String
  public var port: Int
  /// Empty: the server as a whole.
  public var service: String
  public var timeoutSeconds: Int

  public init(address: String, port: Int, service: String, timeoutSeconds: Int) {
    self.address = address
    self.port = port
    self.service = service
    self.timeoutSeconds = timeoutSeconds
  }

  static let method = MethodDescriptor(
    service: ServiceDescriptor(fullyQualifiedService: "grpc.health.v1.Health"), method: "Check")

  private var isIPv6: Bool { address.contains(":") }
  private var authority: String { isIPv6 ? "[\(address)]:\(port)" : "\(address):\(port)" }

  /// - Returns: nil when it is serving, otherwise what is wrong.
  public func run() async -> String? {
    var options = CallOptions.defaults
    options.timeout = .seconds(timeoutSeconds)
    options.waitForReady = false
    do {
      let target: any ResolvableTarget =
        isIPv6 ? .ipv6(address: address, port: port) : .ipv4(address: address, port: port)
      let transport = try HTTP2ClientTransport.Posix(target: target, transportSecurity: .plaintext)
      var message = Grpc_Health_V1_HealthCheckRequest()
      message.service = service
      let request = ClientRequest(message: message)
      let status = try await withGRPCClient(transport: transport) { [options] client in
        try await client.unary(
          request: request, descriptor: Self.method, serializer: ProtobufSerializer(),
          deserializer: ProtobufDeserializer<Grpc_Health_V1_HealthCheckResponse>(), options: options
        ) { try $0.message.status }
      }
      return status == .serving
        ? nil : "service unhealthy (responded with \"\(status.name)\")"
    } catch let error as RPCError {
      switch error.code {
      case .unimplemented:
        return "error: this server does not implement the grpc health protocol "
          + "(grpc.health.v1.Health): \(error.message)"
      case .deadlineExceeded:
        return "timeout: health rpc did not complete within \(timeoutSeconds)s"
      case .unavailable:
        return "timeout: failed to connect service \"\(authority)\" within "
          + "\(timeoutSeconds)s: context deadline exceeded"
      default: return "error: health rpc probe failed: \(error.message)"
      }
    } catch {
      return "error: health rpc probe failed: \(error)"
    }
  }
}

extension Grpc_Health_V1_HealthCheckResponse.ServingStatus {
  fileprivate var name: String {
    switch self {
    case .unknown, .UNRECOGNIZED: "UNKNOWN"
    case .serving: "SERVING"
    case .notServing: "NOT_SERVING"
    case .serviceUnknown: "SERVICE_UNKNOWN"
    }
  }
}
