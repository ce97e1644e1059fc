/// The responses of upstream resolvers, kept for their TTL. Pure.
///
/// Entries live in two generations. When the newer one has used half of the capacity it becomes the
/// older one, and the older one is dropped. A hit moves an entry to the newer one.
struct DNSCache: Sendable {
  /// The parts of a query that a response depends on.
  private struct Key: Hashable {
    var question: DNSQuestion
    var hasEDNS: Bool
    var wantsSignatures: Bool

    init(_ question: DNSQuestion, _ edns: DNSQuery.Extension?) {
      self.question = question
      hasEDNS = edns != nil
      wantsSignatures = edns?.wantsSignatures ?? false
    }
  }

  private struct Entry {
    var response: CacheableResponse
    var storedNanoseconds: Int64
    /// An estimate of the memory used, in bytes.
    var cost: Int
  }

  static let defaultCapacityBytes: Int = 16 << 20

  private let capacityBytes: Int
  private var newer: [Key: Entry] = [:]
  private var older: [Key: Entry] = [:]
  private var newerBytes: Int = 0

  init(capacityBytes: Int = defaultCapacityBytes) { self.capacityBytes = capacityBytes }

  /// The estimated memory of all entries, which never exceeds the capacity.
  var usedBytes: Int { newerBytes + older.values.reduce(0) { $0 + $1.cost } }

  /// Returns the stored response with its remaining TTLs; nil if there is none or it has expired.
  ///
  /// - Parameter now: A monotonic time in nanoseconds.
  mutating func response(to question: DNSQuestion, edns: DNSQuery.Extension?, now: Int64)
    -> DNSAnswer?
  {
    let key = Key(question, edns)
    guard let entry = newer[key] ?? older[key] else { return nil }
    let age = UInt32(clamping: (now - entry.storedNanoseconds) / 1_000_000_000)
    guard age < entry.response.lifetimeSeconds else { return nil }
    if newer[key] == nil { insert(entry, for: key) }
    return entry.response.aged(by: age, for: question)
  }

  /// Stores a response, unless it is an error, truncated or without a TTL.
  mutating func store(
    _ answer: DNSAnswer, to question: DNSQuestion, edns: DNSQuery.Extension?, now: Int64
  ) {
    guard let response = CacheableResponse(answer, to: question) else { return }
    // Each label of the key is an array of its own.
    let cost = 512 + 2 * answer.bytes.count + 64 * question.name.labels.count
    guard cost <= capacityBytes / 2 else { return }
    insert(Entry(response: response, storedNanoseconds: now, cost: cost), for: Key(question, edns))
  }

  private mutating func insert(_ entry: Entry, for key: Key) {
    older[key] = nil
    newerBytes -= newer.removeValue(forKey: key)?.cost ?? 0
    if newerBytes + entry.cost > capacityBytes / 2 { (older, newer, newerBytes) = (newer, [:], 0) }
    newer[key] = entry
    newerBytes += entry.cost
  }
}
