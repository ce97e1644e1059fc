import GRPCCore

/// A failed call to or from a plugin.
public struct PluginError: Error, Sendable, Hashable, CustomStringConvertible {
  /// The gRPC status codes, by their numbers on the wire.
  public enum Code: Int, Sendable, Hashable {
    case canceled = 1
    case unknown, invalidArgument, deadlineExceeded, notFound, alreadyExists, permissionDenied
    case resourceExhausted, failedPrecondition, aborted, outOfRange, unimplemented, `internal`
    case unavailable, dataLoss, unauthenticated
  }

  /// Longer messages are cut, because they go into Events.
  private static let maximumMessageLength: Int = 2_000

  public let code: Code
  public let message: String

  public init(_ code: Code, _ message: String) {
    self.code = code
    self.message = String(message.prefix(Self.maximumMessageLength))
  }

  init(_ error: any Error) {
    switch error {
    case let error as PluginError: self = error
    case let error as RPCError:
      let cause = error.cause.map { " (\($0))" } ?? ""
      self.init(Code(rawValue: error.code.rawValue) ?? .unknown, error.message + cause)
    case is CancellationError: self.init(.canceled, "the call was cancelled")
    default: self.init(.unavailable, "\(error)")
    }
  }

  var status: RPCError {
    RPCError(
      code: Status.Code(rawValue: code.rawValue).flatMap { RPCError.Code($0) } ?? .unknown,
      message: message)
  }

  /// The form that Go's gRPC prints, which users search for.
  public var description: String {
    let name = "\(code)"
    return "rpc error: code = \(name.prefix(1).uppercased())\(name.dropFirst()) desc = \(message)"
  }
}
