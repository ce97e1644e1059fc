import ClusterConfiguration
import ClusterMessages
import Foundation

extension ClusterStatus {
  private static let restartNoteSeconds: Double = 86_400

  /// Returns one line for each server that has been restarted within a day.
  func restartNotes(now: Date) -> [String] {
    replicas.compactMap { replica in
      guard let restarts = replica.answer?.restarts else { return nil }
      let time = Date(timeIntervalSince1970: Double(restarts.lastSeconds))
      guard now.timeIntervalSince(time) < Self.restartNoteSeconds else { return nil }
      let count = restarts.count == 1 ? "once, at" : "\(restarts.count) times, last at"
      let remedy =
        restarts.lastReason == ProcessRestarts.outOfMemory
        ? "; delete objects, or give the server more memory" : ""
      return "replica \(replica.id): restarted \(count) \(time.formatted(.iso8601)) "
        + "(\(restarts.lastReason))\(remedy)"
    }
  }
}
