import JSONDocument

// Scheduled backups in `cluster status`. Times are RFC 3339 in UTC, which sorts as text.
extension ClusterStatus {
  /// One line with the newest scheduled backup; nil if no server schedules backups.
  public var backupSummary: String? {
    let reports = replicas.compactMap { replica in
      replica.answer?["backups"].map { (id: replica.id, backups: $0) }
    }
    func time(_ backups: JSONValue) -> String { backups["lastSuccess"]?.stringValue ?? "" }
    guard let newest = reports.max(by: { time($0.backups) < time($1.backups) }) else { return nil }
    guard let file = newest.backups["lastFile"]?.stringValue else { return "backups: none yet" }
    return "backups: newest \(time(newest.backups)) on server \(newest.id), "
      + "\(newest.backups["directory"]?.stringValue ?? "")/\(file)"
  }

  /// One line for each server whose latest scheduled backup failed.
  var backupNotes: [String] {
    replicas.compactMap { replica in
      replica.answer?.at("backups", "error")?.stringValue.map {
        "replica \(replica.id): scheduled backup failed: \($0)"
      }
    }
  }
}
