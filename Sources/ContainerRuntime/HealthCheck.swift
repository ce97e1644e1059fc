import GRPCCore
import GRPCNIOTransportHTTP2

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

  /// - Returns: nil when it is serving, otherwise what is wrong.
  public func run() async -> String? {
    var options = CallOptions.defaults
    options.timeout = .seconds(timeoutSeconds)
    options.waitForReady = false
    do {
      let transport = try HTTP2ClientTransport.Posix(
        target: .ipv4(address: address, port: port), transportSecurity: .plaintext)
      let request = ClientRequest(message: service)
      let status = try await withGRPCClient(transport: transport) { [options] client in
        try await client.unary(
          request: request, descriptor: Self.method, serializer: HealthCheckRequestCoding(),
          deserializer: HealthCheckResponseCoding(), options: options
        ) { try $0.message }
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
        return "timeout: failed to connect service \"\(address):\(port)\" within "
          + "\(timeoutSeconds)s: context deadline exceeded"
      default: return "error: health rpc probe failed: \(error.message)"
      }
    } catch {
      return "error: health rpc probe failed: \(error)"
    }
  }
}

/// The protocol's `ServingStatus`.
enum ServingStatus: UInt64, Sendable {
  case unknown = 0
  case serving = 1
  case notServing = 2
  case serviceUnknown = 3

  var name: String {
    switch self {
    case .unknown: "UNKNOWN"
    case .serving: "SERVING"
    case .notServing: "NOT_SERVING"
    case .serviceUnknown: "SERVICE_UNKNOWN"
    }
  }
}

/// `HealthCheckRequest`: the service's name is field 1.
struct HealthCheckRequestCoding: MessageSerializer, MessageDeserializer {
  func serialize<Bytes: GRPCContiguousBytes>(_ service: String) -> Bytes {
    if service.isEmpty { return Bytes([]) }
    let name = Array(service.utf8)
    return Bytes([0x0A] + ProtobufFields.varint(UInt64(name.count)) + name)
  }

  func deserialize<Bytes: GRPCContiguousBytes>(_ bytes: Bytes) throws -> String {
    let fields = try ProtobufFields(bytes.withUnsafeBytes { Array($0) })
    return String(decoding: fields.texts[1] ?? [], as: UTF8.self)
  }
}

/// `HealthCheckResponse`: the status is field 1.
struct HealthCheckResponseCoding: MessageSerializer, MessageDeserializer {
  func serialize<Bytes: GRPCContiguousBytes>(_ status: ServingStatus) -> Bytes {
    status == .unknown ? Bytes([]) : Bytes([0x08] + ProtobufFields.varint(status.rawValue))
  }

  func deserialize<Bytes: GRPCContiguousBytes>(_ bytes: Bytes) throws -> ServingStatus {
    let fields = try ProtobufFields(bytes.withUnsafeBytes { Array($0) })
    return ServingStatus(rawValue: fields.numbers[1] ?? 0) ?? .unknown
  }
}

/// The numbers and texts of a message, by field: enough of protobuf for messages of one field.
struct ProtobufFields {
  private(set) var numbers: [UInt64: UInt64] = [:]
  private(set) var texts: [UInt64: [UInt8]] = [:]

  static func varint(_ value: UInt64) -> [UInt8] {
    var rest = value
    var bytes: [UInt8] = []
    while rest >= 0x80 {
      bytes.append(UInt8(truncatingIfNeeded: rest) | 0x80)
      rest >>= 7
    }
    return bytes + [UInt8(rest)]
  }

  /// - Throws: `RPCError` for what is no message.
  init(_ bytes: [UInt8]) throws {
    let malformed = RPCError(code: .internalError, message: "the response is not a protobuf message")
    var rest = bytes[...]
    func varint() throws -> UInt64 {
      var value: UInt64 = 0
      for shift in stride(from: UInt64(0), to: 70, by: 7) {
        guard let byte = rest.popFirst() else { throw malformed }
        value |= UInt64(byte & 0x7F) << shift
        if byte < 0x80 { return value }
      }
      throw malformed
    }
    func take(_ count: UInt64) throws -> [UInt8] {
      guard count <= rest.count else { throw malformed }
      defer { rest = rest.dropFirst(Int(count)) }
      return Array(rest.prefix(Int(count)))
    }
    while !rest.isEmpty {
      let key = try varint()
      switch key & 7 {
      case 0: numbers[key >> 3] = try varint()
      case 1: _ = try take(8)
      case 2: texts[key >> 3] = try take(try varint())
      case 5: _ = try take(4)
      default: throw malformed
      }
    }
  }
}
