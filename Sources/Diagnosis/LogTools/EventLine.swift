import ChangeOwners
import JSONDocument
import Keyspace
import KubernetesCore
import LogHistory

/// One event as one line: revision, time, who, verb, object, what changed, cause.
public struct EventLine: Sendable {
  public var event: LoggedEvent
  public var summary: String
  public var origin: Origin?

  public init(_ change: Change) {
    event = change.event
    summary = change.summary
  }

  public init(_ change: Change, origin: Origin?) {
    self.init(change)
    self.origin = origin
  }

  public static let header = ["REVISION", "TIME (UTC)", "WHO", "VERB", "OBJECT", "CHANGE", "CAUSE"]
  /// Widths for output that is printed as it comes, where no cell can be measured in advance.
  public static func widths(wide: Bool) -> [Int] { [8, wide ? 24 : 12, 36, 13, 44, 48, 6] }

  public func cells(wide: Bool) -> [String] {
    let time = Timestamp(milliseconds: Int64(clamping: event.timeMilliseconds))
    var cells = [
      String(event.revision), wide ? time.rfc3339Milli() : Self.clock(event.timeMilliseconds),
      event.who, event.verb, event.objectName, summary + (origin.map { " [\($0.text)]" } ?? ""),
      event.provenance.cause == 0
        ? "-" : String(event.provenance.cause) + (event.hasInferredCause ? " (inferred)" : ""),
    ]
    if wide { cells.append(event.provenance.agent) }
    return cells
  }

  /// `18:04:05.123`, UTC.
  static func clock(_ milliseconds: UInt64) -> String {
    String(
      Timestamp(milliseconds: Int64(clamping: milliseconds)).rfc3339Milli().dropFirst(11).prefix(12)
    )
  }

  public func json(includeObject: Bool) -> JSONValue {
    var object: JSONObject = [
      "revision": .int(Int64(clamping: event.revision)),
      "time": .string(
        Timestamp(milliseconds: Int64(clamping: event.timeMilliseconds)).rfc3339Milli()),
      "user": .string(event.provenance.user),
      "agent": .string(event.provenance.agent),
      "verb": .string(event.isEviction ? "delete" : event.verb),
      "kind": .string(event.kind == .put ? "put" : "delete"),
      "key": .string(event.key.description),
      "object": .string(event.objectName),
      "change": .string(summary),
      "cause": .int(Int64(clamping: event.provenance.cause)),
      "previousRevision": .int(Int64(clamping: event.previousRevision)),
    ]
    if !event.provenance.impersonator.isEmpty {
      object["impersonator"] = .string(event.provenance.impersonator)
    }
    if !event.provenance.reason.isEmpty { object["reason"] = .string(event.provenance.reason) }
    object["owner"] = origin?.json
    object["evidence"] = event.evidenceJSON
    if event.isEviction { object["eviction"] = true }
    if let session = event.session { object["command"] = .string(session.command) }
    if includeObject, let value = event.object { object["value"] = value }
    return .object(object)
  }
}
