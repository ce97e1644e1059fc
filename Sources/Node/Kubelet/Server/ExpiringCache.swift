import KubernetesCore

/// Answers that hold for a while. Pure.
struct ExpiringCache<Key: Hashable & Sendable, Value: Sendable>: Sendable {
  private var entries: [Key: (value: Value, end: Timestamp)] = [:]
  private let maximumCount: Int

  init(maximumCount: Int) { self.maximumCount = maximumCount }

  func value(for key: Key, at now: Timestamp) -> Value? {
    guard let entry = entries[key], entry.end > now else { return nil }
    return entry.value
  }

  mutating func insert(_ value: Value, for key: Key, seconds: Int64, at now: Timestamp) {
    if entries.count >= maximumCount, entries[key] == nil {
      entries = entries.filter { $0.value.end > now }
      // All can be asked again: who fills it up with what nobody needs gains nothing by it.
      if entries.count >= maximumCount { entries = [:] }
    }
    entries[key] = (value, now.adding(seconds: seconds))
  }
}
