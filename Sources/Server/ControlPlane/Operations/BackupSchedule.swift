import Foundation
import KubernetesClient

/// Names scheduled backups, and decides when one is due and which have expired.
///
/// The file names are the only state, so a restart neither skips nor repeats a backup. They include
/// the cluster and server IDs, so retention never deletes the files of another server, of an
/// earlier cluster, or of the user. Times are seconds since 1970.
struct BackupSchedule: Sendable {
  var clusterID: UInt64
  var serverID: UInt64
  var intervalSeconds: Int64
  var keep: Int

  private static let suffix: String = ".backup"

  /// The delay after startup or a failure before a backup that is due is attempted.
  var delaySeconds: Int64 { min(intervalSeconds, 60) }

  private var prefix: String { "scheduled-\(String(clusterID, radix: 16))-server-\(serverID)-" }

  func name(at time: Int64) -> String {
    prefix + WallClock(seconds: time).time.filter { $0 != "-" && $0 != ":" } + Self.suffix
  }

  /// Returns this schedule's backups among `names`, oldest first.
  func backups(among names: [String]) -> [(name: String, time: Int64)] {
    names.sorted().compactMap { name in time(of: name).map { (name, $0) } }
  }

  /// Ignores backups dated in the future, which a clock that was set back leaves behind.
  func isDue(names: [String], now: Int64) -> Bool {
    !backups(among: names).contains { (0..<intervalSeconds).contains(now - $0.time) }
  }

  /// Returns the backups beyond `keep`. Those dated after `now` expire first, so the backup just
  /// written is always retained.
  func expired(names: [String], now: Int64) -> [String] {
    let backups = backups(among: names)
    return (backups.filter { $0.time > now } + backups.filter { $0.time <= now })
      .dropLast(keep).map(\.name)
  }

  /// Returns the partial files of this schedule's interrupted backups.
  func interrupted(names: [String]) -> [String] {
    let ending = ".incomplete"
    return names.filter {
      $0.hasSuffix(ending) && time(of: String($0.dropLast(ending.count))) != nil
    }
  }

  private func time(of name: String) -> Int64? {
    let digits = name.dropFirst(prefix.count).filter { ("0"..."9").contains($0) }
    guard digits.count == 14, let stamp = Int64(digits) else { return nil }
    func field(_ divisor: Int64) -> Int32 { Int32(stamp / divisor % 100) }
    var fields = tm()
    fields.tm_year = Int32(stamp / 10_000_000_000) - 1900
    fields.tm_mon = field(100_000_000) - 1
    fields.tm_mday = field(1_000_000)
    (fields.tm_hour, fields.tm_min, fields.tm_sec) = (field(10_000), field(100), field(1))
    let time = Int64(timegm(&fields))
    return self.name(at: time) == name ? time : nil
  }
}
