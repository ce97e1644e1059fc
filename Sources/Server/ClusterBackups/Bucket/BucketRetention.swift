/// Decides when a stream needs a full backup, and which ones it no longer needs.
///
/// Backups are ordered oldest first. Times are milliseconds since 1970.
public enum BucketRetention {
  /// A backup dated in the future, which a clock that was set back leaves behind, does not count.
  public static func isDue(_ fulls: [StreamObject], now: UInt64, intervalMilliseconds: UInt64)
    -> Bool
  {
    !fulls.contains {
      $0.timeMilliseconds <= now && now - $0.timeMilliseconds < intervalMilliseconds
    }
  }

  /// Returns how many of the oldest backups have expired. The last one from before the retention
  /// period stays, because the events at the start of the period continue it.
  static func expiredCount(of fulls: [StreamObject], now: UInt64, retentionMilliseconds: UInt64)
    -> Int
  {
    let start = now - min(now, retentionMilliseconds)
    return fulls.lastIndex { $0.timeMilliseconds <= start } ?? 0
  }
}
