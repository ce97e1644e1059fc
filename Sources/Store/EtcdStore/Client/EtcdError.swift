import GRPCCore
import Glibc
import Keyspace
import NIOCore
import Outbound

/// A failed operation on etcd.
public enum EtcdError: Error, Sendable, Hashable, CustomStringConvertible {
  /// No response, or no leader. A write may still take effect.
  case unavailable(String)
  case compacted
  /// The NOSPACE alarm. The write that raises the alarm may have taken effect.
  case noSpace
  /// The request exceeds a limit of etcd and was not proposed.
  case limitExceeded(String)
  /// The response exceeds the client's limit; a smaller page may succeed.
  case responseTooLarge
  /// The configuration, the permissions or the prefix's content need an operator.
  case unusable(String)
  case needsRootRole(EtcdPrivilege)

  public var description: String {
    switch self {
    case .unavailable(let text), .limitExceeded(let text), .unusable(let text): text
    case .needsRootRole(let privilege): privilege.warning
    case .compacted: "etcd has compacted the requested revision"
    case .responseTooLarge: "a response from etcd is too large"
    case .noSpace:
      "etcd's database has reached its quota (NOSPACE alarm); run `etcdctl compact`, `etcdctl "
        + "defrag` and `etcdctl alarm disarm`, or raise etcd's --quota-backend-bytes"
    }
  }

  /// Returns the first cause of a failed call, without the gRPC library's account of its state.
  private static func reason(of error: RPCError) -> String {
    var cause = error.cause
    while let inner = (cause as? RPCError)?.cause { cause = inner }
    switch cause {
    case let cause as ConnectionError: return cause.reason
    case let cause as IOError: return String(cString: strerror(cause.errnoCode))
    case _ where error.message.contains("connection preface"):
      return "the server closed the connection; check whether its URL needs https://"
    case _ where error.message.contains("transient failure"): return "no connection"
    default: return error.message + (cause.map { " (\($0))" } ?? "")
    }
  }

  /// Classifies the failure of a call. etcd's errors differ only in their text.
  init(_ error: any Error, endpoint: String) {
    if let error = error as? EtcdError {
      self = error
      return
    }
    guard let error = error as? RPCError else {
      self = .unavailable("etcd at \(endpoint): \(error)")
      return
    }
    let text = error.message
    switch error.code {
    case _ where text.hasSuffix("required revision has been compacted"): self = .compacted
    case _ where text.hasSuffix("database space exceeded"): self = .noSpace
    case _ where text.hasSuffix("too many operations in txn request"):
      self = .limitExceeded(
        "the transaction has more operations than etcd accepts (128 by default); change fewer "
          + "objects at once, or raise etcd's --max-txn-ops")
    case _ where text.hasSuffix("request is too large"),
      .resourceExhausted where text.hasPrefix("grpc: received message larger than max"):
      self = .limitExceeded(
        "the request is larger than etcd accepts (1.5 MiB by default); make the object smaller, "
          + "or raise etcd's --max-request-bytes")
    case .resourceExhausted where !text.hasPrefix("etcdserver:"): self = .responseTooLarge
    case .permissionDenied, .unauthenticated,
      .invalidArgument where text.hasSuffix("user name is empty"):
      self = .unusable(
        "etcd at \(endpoint) denied the request (\(text)); use a client certificate whose user "
          + "may read and write the prefix")
    default:
      self = .unavailable("etcd at \(endpoint): \(Self.reason(of: error))")
    }
  }
}

extension StoreError {
  /// Converts an error of this module. The caller handles `EtcdError.compacted` where it can occur.
  init(etcd error: any Error) {
    switch error {
    case let error as StoreError: self = error
    case EtcdError.noSpace: self = .noSpace("\(error)")
    case EtcdError.limitExceeded(let text): self = .invalid(text)
    default: self = .unavailable("\(error)")
    }
  }
}
