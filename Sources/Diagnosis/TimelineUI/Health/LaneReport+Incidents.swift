import ClusterChecks
import FindingAlerts
import JSONDocument

extension LaneReport {
  private static let incidentLimit: Int = 100

  /// Lists the open incidents, the worst first, and the past ones of the window, the newest first.
  func incidents(of report: PageFollower.Report) -> JSONValue {
    func rows(_ incidents: some Sequence<Incident>) -> JSONValue {
      let matching = incidents.filter { incident in
        incident.root.kind != .unreadable && search.match(incident.subjects.map(\.key.description))
      }
      return [
        "total": JSONValue(matching.count),
        "rows": .array(matching.prefix(Self.incidentLimit).map(Self.row)),
      ]
    }
    let past = report.closed.reversed().filter {
      $0.start.time < window.upperBound && $0.end?.time ?? 0 >= window.lowerBound
    }
    return [
      "open": rows(report.open.sorted(by: Incident.isWorse)), "past": rows(past),
      "since": .int(report.completeSince),
    ]
  }

  private static func row(_ incident: Incident) -> JSONValue {
    let others = incident.subjects.dropFirst().map(\.description)
    return [
      "key": .string(incident.root.subject.key.description),
      "object": .string(incident.root.subject.description),
      "message": .string(String(incident.root.message.prefix(500))),
      "others": .string(listed(others)), "isOutage": .bool(incident.isOutage),
      "start": .int(incident.start.time), "end": .int(incident.end?.time ?? 0),
      "revision": .unsigned(incident.opened.revision),
    ]
  }
}
