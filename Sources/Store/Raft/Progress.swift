/// A leader's view of one voter (after the progress states of etcd's raft).
struct Progress: Sendable {
  enum State: Sendable, Hashable {
    /// The match is unknown: one message at a time, until one is accepted.
    case probe
    /// Messages are sent one after the other without waiting for answers.
    case replicate
    /// The follower needs entries that are gone: its shell gets the state instead.
    case snapshot
  }

  /// An append on its way.
  struct Sent: Sendable {
    /// Its last entry.
    var last: LogIndex
    var bytes: Int
  }

  var match: LogIndex = 0
  var next: LogIndex
  var state: State = .probe
  /// In `probe`: a message is on its way; wait for its answer, or for a sign of life.
  var probeSent = false
  /// In `probe`: the probe has no entries, because the next one is too large to repeat.
  var withholdsEntry: Bool = false
  /// Entries after this one are being read from the disk for the follower; nothing else is sent
  /// meanwhile.
  var readingAfter: LogIndex?
  /// The appends on their way, oldest first.
  private(set) var inFlight: [Sent] = []
  /// What their entries take.
  private(set) var inFlightBytes = 0
  /// The most appends that may be on their way. After a rejection it starts at one and doubles with
  /// each round trip, as in TCP's slow start, so that a lost append does not cost a full window.
  var window: Int = .max
  /// The highest commit index an append told the follower.
  var commitSent: LogIndex = 0
  /// Heard from since the last check of the quorum.
  var recentlyActive = false
  /// At the last check, silent for less than `RaftNode.silenceTicks(of:)`.
  var wasActive = false
  /// The checks in a row at which it had not been heard from.
  var silentPeriods: Int = 0
  /// The newest read round that the follower confirmed.
  var readRound: UInt64 = 0
  /// The newest round with which the follower promised to stay away from elections.
  var promisedRound: UInt64 = 0
  /// `match` at the last heartbeat answered: if it has not moved on, something was lost.
  var matchAtHeartbeat: LogIndex?

  init(next: LogIndex) { self.next = next }

  mutating func becomeProbe() {
    state = .probe
    probeSent = false
    withholdsEntry = false
    readingAfter = nil
    forgetSent()
    next = match + 1
  }

  mutating func becomeReplicate() {
    state = .replicate
    probeSent = false
    readingAfter = nil
    forgetSent()
    next = match + 1
  }

  mutating func becomeSnapshot() {
    state = .snapshot
    probeSent = false
    readingAfter = nil
    forgetSent()
  }

  private mutating func forgetSent() {
    inFlight.removeAll(keepingCapacity: true)
    inFlightBytes = 0
  }

  /// Entries up to `last` are on their way.
  mutating func sent(upTo last: LogIndex, bytes: Int) {
    next = last + 1
    inFlight.append(Sent(last: last, bytes: bytes))
    inFlightBytes += bytes
  }

  /// The follower has everything up to `index`.
  mutating func accepted(_ index: LogIndex) {
    match = max(match, index)
    next = max(next, match + 1)
    let answered = inFlight.firstIndex { $0.last > index } ?? inFlight.count
    for append in inFlight[..<answered] { inFlightBytes -= append.bytes }
    inFlight.removeFirst(answered)
    window += min(answered, .max - window)
  }
}
