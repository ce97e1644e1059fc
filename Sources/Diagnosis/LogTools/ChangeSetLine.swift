import ChangeOwners
import JSONDocument
import Keyspace
import KubernetesCore
import LogHistory

/// Renders the entries of `log changes`.
public enum ChangeSetLine {
  private static let header: [String] = [
    "CHANGE", "TIME (UTC)", "WHO", "COMMAND", "WRITES", "SUMMARY",
  ]

  /// One row per set, whose summary starts with the objects that `filter` names.
  ///
  /// - Parameter wide: Whether each write gets a row of its own below its set.
  public static func table(_ sets: [ChangeSet], filter: LogFilter, wide: Bool) -> String {
    let rows = sets.flatMap { set -> [[String]] in
      let row = [
        String(set.firstRevision), time(set.timeMilliseconds, wide: wide), set.who, set.title,
        String(set.changes.count),
        (set.origin.map { "[\($0.text)] " } ?? "") + set.objectSummary { filter.matches($0.event) },
      ]
      guard wide else { return [row] }
      return [row]
        + set.changes.map { change in
          let event = change.event
          return [
            "  \(event.revision)", time(event.timeMilliseconds, wide: true), "", "  \(event.verb)",
            "", "  \(event.objectName) \(change.summary)",
          ]
        }
    }
    return ColumnText.render(header: header, rows: rows)
  }

  /// The set, with its writes in the format of `log list`.
  public static func json(_ set: ChangeSet) -> JSONValue {
    var result = set.changes.first?.event.authorship ?? [:]
    result["agent"] = set.changes.first.map { .string($0.event.provenance.agent) }
    result["lastRevision"] = .int(Int64(clamping: set.lastRevision))
    result["command"] = .string(set.command)
    result["releaseStatus"] = set.releaseStatus.map { .string($0) }
    result["owner"] = set.origin?.json
    result["summary"] = .string(set.summary)
    result["changes"] = .array(set.changes.map { EventLine($0).json(includeObject: false) })
    return result
  }

  /// Entries are days apart, so the short form has the date too.
  private static func time(_ milliseconds: UInt64, wide: Bool) -> String {
    let text = Timestamp(milliseconds: Int64(clamping: milliseconds)).rfc3339Milli()
    return wide ? text : "\(text.prefix(10)) \(text.dropFirst(11).prefix(8))"
  }
}
