/// How long the next pod waits where the last ones failed. Pure: times in milliseconds are passed
/// in.
struct FailedPods: Sendable {
  struct Place: Hashable, Sendable {
    /// The uid and generation of the owner.
    var owner: String
    /// A node's name, or a pod's.
    var name: String
  }

  private struct Entry {
    var until: Int64
    var pause: Int64
  }

  static let firstPause: Int64 = 1_000

  let longestPause: Int64

  init(longestPause: Int64 = 900_000) { self.longestPause = longestPause }

  private var entries: [Place: Entry] = [:]

  /// How long a failed pod is left there yet; nil: it may be replaced now, and the next one fails
  /// into a longer pause.
  mutating func pause(_ place: Place, now: Int64) -> Int64? {
    if let entry = entries[place] {
      if now < entry.until { return entry.until - now }
      // One that ran for long before it failed begins anew.
      let isForgiven = now - entry.until > 2 * longestPause
      let pause = isForgiven ? Self.firstPause : min(entry.pause * 2, longestPause)
      entries[place] = Entry(until: now + pause, pause: pause)
    } else {
      entries[place] = Entry(until: now + Self.firstPause, pause: Self.firstPause)
      if entries.count > 10_000 {
        entries = entries.filter { now - $0.value.until <= 2 * longestPause }
      }
    }
    return nil
  }
}
