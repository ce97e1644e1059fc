/// A failed history query or log command. The description names the cause and the next step.
public struct LogToolError: Error, Sendable, CustomStringConvertible {
  /// The class of the failure; the raw value is the history API's status code.
  public enum Kind: Int, Sendable {
    case invalid = 400
    case forbidden = 403
    case notFound = 404
    case compacted = 410
    case failed = 500
    case unavailable = 503
  }

  public var description: String
  public var kind: Kind

  public init(_ description: String, kind: Kind = .failed) {
    self.description = description
    self.kind = kind
  }
}

extension LogToolError {
  /// Whether the query asked for history that is compacted or hidden from the caller.
  package var isOutOfSight: Bool { [.notFound, .compacted, .forbidden].contains(kind) }
}
