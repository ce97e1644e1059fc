import JSONDocument

/// Something that happened to an object, for `kubectl describe`.
public struct RecordedEvent: Sendable, Hashable {
  public enum Kind: String, Sendable, Hashable {
    case normal = "Normal"
    case warning = "Warning"
  }

  public var about: ObjectReference
  public var kind: Kind
  public var reason: String
  public var message: String
  /// What was done or tried, where reporters say so.
  public var action = ""
  /// A second object that had a part in it.
  public var related: ObjectReference?

  public init(about: ObjectReference, kind: Kind, reason: String, message: String) {
    self.about = about
    self.kind = kind
    self.reason = reason
    self.message = message
  }
}

/// One event as it is to be written: a new object, or (from the second time on) a change of it.
struct EventWrite: Sendable, Hashable {
  var name: String
  var count: Int64 = 1
  var message: String
  /// It stands for several that differ in their messages alone.
  var isCombined = false
  /// By which it is known when it comes again.
  var key: RecordedEvent
}

/// Folds events that repeat into one object with a count, draws those together that are mostly alike,
/// and holds back who has too many. Pure; the rules and figures are those of client-go's correlator.
struct EventAggregator: Sendable {
  /// As many as client-go's correlator remembers.
  static let maximumRemembered = 4096
  /// So many different messages for one reason, within so many seconds, are drawn together.
  static let maximumSimilar = 10
  static let similarSeconds: UInt64 = 600
  /// So many events of one object and type are written in a row, then one in so many seconds.
  static let burst = 25.0
  static let refillSeconds = 300.0

  private struct Similar {
    var messages: Set<String> = []
    var last: UInt64
  }

  private struct Allowance {
    var left: Double
    var last: UInt64
  }

  private var written = RecentEvents<(name: String, count: Int64)>()
  private var similar = RecentEvents<Similar>()
  private var allowances = RecentEvents<Allowance>()

  /// What to write for one more `event`; nil: nothing. `nanoseconds` makes the name, as upstream's are
  /// made.
  ///
  /// - Parameter isRetry: The occurrence has passed the rate limit before.
  mutating func next(_ event: RecordedEvent, nanoseconds: UInt64, isRetry: Bool = false)
    -> EventWrite?
  {
    let isCombined = isOneOfMany(event, nanoseconds)
    var key = event
    key.about.resourceVersion = ""
    if isCombined { key.message = "" }
    var write = EventWrite(
      name: "\(event.about.name).\(String(nanoseconds, radix: 16))", message: event.message,
      isCombined: isCombined, key: key)
    if isCombined { write.message = "(combined from similar events): \(event.message)" }
    if let known = written[key] { (write.name, write.count) = (known.name, known.count + 1) }
    written[key] = (write.name, write.count)
    return isRetry || isAllowed(event, nanoseconds) ? write : nil
  }

  /// The event is gone (expired) or was never written: the next one is made anew.
  mutating func forget(_ write: EventWrite) { written[write.key] = nil }

  private mutating func isOneOfMany(_ event: RecordedEvent, _ now: UInt64) -> Bool {
    var key = event
    (key.about.resourceVersion, key.about.fieldPath, key.message) = ("", "", "")
    var group = similar[key] ?? Similar(last: now)
    if now &- group.last > Self.similarSeconds * 1_000_000_000 { group.messages = [] }
    group.last = now
    group.messages.insert(event.message)
    let isFull = group.messages.count >= Self.maximumSimilar
    if isFull { group.messages.removeFirst() }
    similar[key] = group
    return isFull
  }

  private mutating func isAllowed(_ event: RecordedEvent, _ now: UInt64) -> Bool {
    var key = RecordedEvent(about: event.about, kind: event.kind, reason: "", message: "")
    (key.about.resourceVersion, key.about.fieldPath) = ("", "")
    var allowance = allowances[key] ?? Allowance(left: Self.burst, last: now)
    let seconds = Double(now &- allowance.last) / 1e9
    allowance.left = min(Self.burst, allowance.left + seconds / Self.refillSeconds)
    allowance.last = now
    let isAllowed = allowance.left >= 1
    if isAllowed { allowance.left -= 1 }
    allowances[key] = allowance
    return isAllowed
  }
}

/// Folds events that repeat as reporters of events.k8s.io do: the second one makes a series of the
/// first, whose count is then written from time to time. Pure.
struct EventSeries: Sendable {
  /// Upstream's finishTime.
  static let pauseNanoseconds: UInt64 = 360 * 1_000_000_000

  private var written = RecentEvents<(name: String, count: Int64, time: UInt64)>()

  mutating func next(_ event: RecordedEvent, nanoseconds: UInt64) -> EventWrite? {
    var key = event
    key.message = ""
    var write = EventWrite(
      name: "\(event.about.name).\(String(nanoseconds, radix: 16))", message: event.message,
      key: key)
    guard let known = written[key] else {
      written[key] = (write.name, 1, nanoseconds)
      return write
    }
    (write.name, write.count) = (known.name, known.count + 1)
    let isDue = known.count == 1 || nanoseconds &- known.time > Self.pauseNanoseconds
    written[key] = (write.name, write.count, isDue ? nanoseconds : known.time)
    return isDue ? write : nil
  }

  mutating func forget(_ write: EventWrite) { written[write.key] = nil }
}

/// What is known of the latest events; of too many the older half is forgotten.
private struct RecentEvents<Value: Sendable>: Sendable {
  private var values: [RecordedEvent: (value: Value, lastUse: UInt64)] = [:]
  private var uses: UInt64 = 0

  subscript(key: RecordedEvent) -> Value? {
    get { values[key]?.value }
    set {
      guard let newValue else {
        values[key] = nil
        return
      }
      uses += 1
      if values[key] == nil, values.count >= EventAggregator.maximumRemembered {
        let median = values.values.map(\.lastUse).sorted()[values.count / 2]
        values = values.filter { $0.value.lastUse > median }
      }
      values[key] = (newValue, uses)
    }
  }
}
