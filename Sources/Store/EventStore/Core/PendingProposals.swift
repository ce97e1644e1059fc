import Keyspace
import Raft

/// Local transactions that wait for their place in the log.
struct PendingProposals: Sendable {
  /// Nothing of it changes, so that it is handed on as one reference instead of one for each text and
  /// list in the transaction.
  final class Proposal: Sendable {
    let id: UInt64
    let requestID: UInt64
    /// What `payload` says.
    let transaction: Transaction
    let payload: [UInt8]
    let deadline: Int

    init(
      id: UInt64, requestID: UInt64, transaction: Transaction, payload: [UInt8], deadline: Int
    ) {
      self.id = id
      self.requestID = requestID
      self.transaction = transaction
      self.payload = payload
      self.deadline = deadline
    }

    /// Of memory: the transaction has the same values once more.
    var bytes: Int { 2 * payload.count }
  }

  struct Waiting: Sendable {
    let proposal: Proposal
    /// When it was last sent to a leader.
    var sentAt = 0
    /// Once it was sent more than once, an earlier one may be in the log.
    var attempts = 0
  }

  /// All with one request id: nearly always it is one.
  struct Request: Sendable {
    var first: Waiting
    /// In the callers' order.
    var others: [Waiting] = []

    var all: [Waiting] { [first] + others }
  }

  private struct Place: Sendable {
    var requestID: UInt64
    var id: UInt64
  }

  private var requests: [UInt64: Request] = [:]
  /// In the callers' order; answered ones are dropped lazily.
  private var order: [Place] = []
  /// To be sent to the leader, in the callers' order.
  private var unsent: [Place] = []
  private(set) var count = 0
  private(set) var bytes = 0

  var isEmpty: Bool { count == 0 }
  /// Places in both lists, with those of proposals that were answered.
  var listedCount: Int { order.count + unsent.count }

  /// - Parameter proposal: with an id that no other has had.
  mutating func insert(_ proposal: Proposal) {
    let place = Place(requestID: proposal.requestID, id: proposal.id)
    order.append(place)
    unsent.append(place)
    count += 1
    bytes += proposal.bytes
    let waiting = Waiting(proposal: proposal)
    if var request = requests.updateValue(Request(first: waiting), forKey: proposal.requestID) {
      request.others.append(waiting)
      requests[proposal.requestID] = request
    }
  }

  private subscript(_ place: Place) -> Waiting? {
    guard let request = requests[place.requestID] else { return nil }
    if request.first.proposal.id == place.id { return request.first }
    return request.others.first { $0.proposal.id == place.id }
  }

  /// Changes one that still waits.
  private mutating func update(_ place: Place, _ change: (inout Waiting) -> Void) -> Waiting? {
    guard let index = requests.index(forKey: place.requestID) else { return nil }
    if requests.values[index].first.proposal.id == place.id {
      change(&requests.values[index].first)
      return requests.values[index].first
    }
    guard
      let other = requests.values[index].others.firstIndex(where: { $0.proposal.id == place.id })
    else { return nil }
    change(&requests.values[index].others[other])
    return requests.values[index].others[other]
  }

  /// What a payload of the log says, if it is that of a transaction which somebody waits for here:
  /// then it need not be decoded.
  func transaction(of payload: [UInt8]) -> Transaction? {
    guard !isEmpty, let requestID = TransactionCodec.requestID(of: payload),
      let proposal = requests[requestID]?.first.proposal, proposal.payload.isEqual(to: payload)
    else { return nil }
    return proposal.transaction
  }

  /// Takes out everybody who waits for this request.
  mutating func remove(requestID: UInt64) -> Request? {
    guard !isEmpty, let request = requests.removeValue(forKey: requestID) else { return nil }
    removed(request.first)
    for other in request.others { removed(other) }
    compactLists()
    return request
  }

  private mutating func removed(_ waiting: Waiting) {
    count -= 1
    bytes -= waiting.proposal.bytes
  }

  mutating func removeAll() -> [Proposal] {
    defer { self = PendingProposals() }
    return order.compactMap { self[$0]?.proposal }
  }

  /// Takes out what waited too long.
  mutating func removeExpired(now: Int) -> [Proposal] {
    // Deadlines grow with the order, so the first tells for all.
    var expired: [Proposal] = []
    for place in order {
      guard let proposal = self[place]?.proposal else { continue }
      guard proposal.deadline <= now else { break }
      expired.append(proposal)
    }
    for proposal in expired { remove(proposal) }
    return expired
  }

  private mutating func remove(_ proposal: Proposal) {
    guard let request = requests.removeValue(forKey: proposal.requestID) else { return }
    var rest: [Waiting] = []
    for waiting in request.all {
      if waiting.proposal === proposal { removed(waiting) } else { rest.append(waiting) }
    }
    if let first = rest.first {
      requests[proposal.requestID] = Request(first: first, others: Array(rest.dropFirst()))
    }
    compactLists()
  }

  /// Everything is to be sent again, e.g. to a new leader.
  mutating func markAllUnsent() {
    unsent = order.filter { self[$0] != nil }
  }

  /// The proposals that were sent and meet a condition, in the callers' order.
  func sent(where condition: (Waiting) -> Bool) -> [Proposal] {
    let waiting = Set(unsent.map(\.id))
    return order.compactMap { place in
      guard !waiting.contains(place.id), let found = self[place], condition(found) else { return nil }
      return found.proposal
    }
  }

  /// Has proposals from `sent(where:)` sent again: they may be lost.
  mutating func markUnsent(_ lost: [Proposal]) {
    unsent += lost.map { Place(requestID: $0.requestID, id: $0.id) }
  }

  /// What is to be sent, in the callers' order; the caller sends it or puts it back.
  mutating func takeUnsent(now: Int) -> [Waiting] {
    guard !unsent.isEmpty else { return [] }
    var taken: [Waiting] = []
    taken.reserveCapacity(unsent.count)
    for place in unsent {
      let waiting = update(place) {
        $0.sentAt = now
        $0.attempts += 1
      }
      if let waiting { taken.append(waiting) }
    }
    unsent.removeAll(keepingCapacity: true)
    return taken
  }

  mutating func putBack(_ proposals: [Waiting]) {
    let places = proposals.map { Place(requestID: $0.proposal.requestID, id: $0.proposal.id) }
    for place in places { _ = update(place) { $0.attempts -= 1 } }
    unsent = places + unsent
  }

  var requestIDs: [UInt64] { Array(requests.keys) }

  /// Amortized: a list is rebuilt once most of it is answered.
  private mutating func compactLists() {
    if isEmpty {
      order.removeAll(keepingCapacity: true)
      unsent.removeAll(keepingCapacity: true)
      return
    }
    let most = max(64, count * 2)
    if order.count > most { order = order.filter { self[$0] != nil } }
    // As long as nobody leads, nothing is taken from it.
    if unsent.count > most { unsent = unsent.filter { self[$0] != nil } }
  }
}
