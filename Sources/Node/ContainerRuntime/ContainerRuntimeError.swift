import GRPCCore

/// A call to the container runtime that failed.
public struct ContainerRuntimeError: Error, Sendable, Hashable, CustomStringConvertible {
  public enum Code: Sendable, Hashable {
    case notFound
    case alreadyExists
    /// The call took longer than its timeout; what it asked for may still happen.
    case deadlineExceeded
    /// The runtime does not answer on its socket.
    case unavailable
    case cancelled
    case unimplemented
    case other
  }

  public var code: Code
  /// The call, e.g. `RunPodSandbox`.
  public var operation: String
  public var message: String
  /// What gRPC calls the code, in the spelling of programs in Go.
  public var status = "Unknown"

  public init(code: Code, operation: String, message: String) {
    self.code = code
    self.operation = operation
    self.message = message
  }

  init(_ error: any Error, operation: String) {
    self.operation = operation
    guard let error = error as? RPCError else {
      code = error is CancellationError ? .cancelled : .other
      message = "\(error)"
      return
    }
    message = error.message
    status = Self.status(error.code)
    switch error.code {
    case .notFound: code = .notFound
    case .alreadyExists: code = .alreadyExists
    case .deadlineExceeded: code = .deadlineExceeded
    case .unavailable: code = .unavailable
    case .cancelled: code = .cancelled
    case .unimplemented: code = .unimplemented
    default:
      // Runtimes return `unknown` where the cause is only in the text.
      let texts = ["not found", "does not exist", "No such container"]
      code = texts.contains { error.message.contains($0) } ? .notFound : .other
    }
  }

  private static func status(_ code: RPCError.Code) -> String {
    switch code {
    case .cancelled: return "Canceled"
    case .internalError: return "Internal"
    default:
      let name = "\(code)"
      return name.prefix(1).uppercased() + name.dropFirst()
    }
  }

  public var description: String { "\(operation): \(message)" }

  /// As events of pods tell of it: `rpc error: code = Unknown desc = …`.
  public var rpcDescription: String { "rpc error: code = \(status) desc = \(message)" }
}
