import Keyspace
import LogHistory

/// Asks the owners about the writes of one history, and caches what it reads.
public final class Ownership {
  /// The most owners of one chain.
  private static let maximumDepth: Int = 6

  /// The results so far. They stay true while the caller's permissions do.
  public private(set) var known: [KeyVersion: Origin]
  /// False once the deadline has left an origin without its revision.
  public private(set) var isComplete: Bool = true

  let history: OwnerHistory
  private let deadline: ContinuousClock.Instant?

  /// - Parameter deadline: After it, an origin has only what the write itself shows.
  public init(
    in source: any LogSource, known: [KeyVersion: Origin] = [:],
    deadline: ContinuousClock.Instant? = nil, cluster: CommandTarget = .unknown
  ) {
    history = OwnerHistory(source, cluster: cluster)
    (self.known, self.deadline) = (known, deadline)
  }

  /// Returns nil unless the write is a change of a managed object.
  public func origin(of write: Change) async throws -> Origin? {
    if let origin = known[write.event.version] { return origin }
    if let deadline, .now >= deadline {
      guard let claim = write.claim?.claim else { return nil }
      isComplete = false
      return Origin(
        author: claim.isAuthor == true ? .owner : .other, nearest: OwnerRevision(owner: claim.owner)
      )
    }
    guard var origin = try await nearestOrigin(of: write) else { return nil }
    while origin.chain.count < Self.maximumDepth, let edit = origin.chain.last?.edit,
      let next = try await nearestOrigin(of: edit), next.author == .owner
    {
      origin.further.append(next.nearest)
    }
    known[write.event.version] = origin
    return origin
  }

  /// Returns the origins of many writes, with a few queries for each sync.
  public func origins(of writes: [Change]) async throws -> [KeyVersion: Origin] {
    var found: [KeyVersion: Origin] = [:]
    for write in writes.sorted(by: { $0.event.revision > $1.event.revision }) {
      found[write.event.version] = try await origin(of: write)
    }
    return found
  }

  /// Groups external changes, which must be in revision order. The result is ordered by first revision.
  ///
  /// - Parameter revisions: Limits the result, and its cost, to the sets with one of these.
  public func sets(of changes: [Change], containing revisions: Set<Revision>? = nil) async throws
    -> [ChangeSet]
  {
    func isWanted(_ change: Change) -> Bool { revisions?.contains(change.event.revision) ?? true }
    let requests = changes.requests.filter { !$0.isRoutine }
    let runs = owners.flatMap { $0.runs(among: requests) }
    let delimited = Set(runs.flatMap(\.revisions))
    let wanted = Set(requests.filter(isWanted).compactMap(\.claim?.claim.owner))
    var origins: [KeyVersion: Origin] = [:]
    for write in requests.reversed() where !delimited.contains(write.event.revision) {
      guard let claim = write.claim?.claim else { continue }
      origins[write.event.version] =
        claim.isAuthor == true && !wanted.contains(claim.owner)
        ? Origin(author: .owner, nearest: OwnerRevision(owner: claim.owner))
        : try await origin(of: write)
    }
    var sets = ChangeGrouper.sets(of: changes, runs: runs, origins: origins).filter {
      $0.changes.contains(where: isWanted)
    }
    for index in sets.indices.reversed() where delimited.contains(sets[index].firstRevision) {
      // An update has the marks of both versions, and so tells the most.
      let claimed =
        (sets[index].principalChanges + sets[index].changes.filter { !$0.event.isDeletion }).filter
      { $0.claim != nil }
      guard let write = claimed.first(where: { $0.marks.count > 1 }) ?? claimed.first else {
        continue
      }
      sets[index].origin = try await origin(of: write)
    }
    return sets
  }

  /// Whether the owner of a write is taking the same step at another revision.
  func continues(_ write: Change, at revision: Revision) async throws -> Bool {
    guard let own = try await origin(of: write), own.author == .owner,
      let (owner, claim) = write.claim
    else { return false }
    var probe = write
    (probe.event.revision, probe.event.timeMilliseconds) = (revision, 0)
    let other = try await owner.revision(of: claim.owner, at: probe, in: history)
    return other?.isActive == true && other?.run == own.nearest.run && other?.to == own.nearest.to
  }

  private func nearestOrigin(of write: Change) async throws -> Origin? {
    guard let (owner, claim) = write.claim else { return nil }
    let plain = OwnerRevision(owner: claim.owner)
    let revision =
      claim.isAuthor == false
      ? plain : try await owner.revision(of: claim.owner, at: write, in: history)
    if claim.isAuthor ?? revision?.isActive == true {
      return Origin(author: .owner, nearest: revision ?? plain)
    }
    return Origin(author: revision != nil && write.event.isManual ? .drift : .other, nearest: plain)
  }
}

extension Change {
  /// The owner that made the write, or else the one that manages its object.
  var claim: (owner: any Owner, claim: Claim)? {
    guard !isRoutine, event.evidence?.sighting != .existing else { return nil }
    // An edit may have removed the marks.
    for marks in marks {
      let claims = owners.compactMap { owner in owner.claim(self, marks).map { (owner, $0) } }
      // Controllers copy the marks of an object to its dependents.
      let manager = claims.first {
        marks.controller == nil || $0.1.owner.kind == marks.controller?.kind
      }
      if let found = claims.first(where: { $0.1.isAuthor == true }) ?? manager { return found }
    }
    return nil
  }
}

extension [Change] {
  /// The first change of each transaction. The server adds the others, such as a Service's IPAddress.
  package var requests: [Change] {
    indices.filter { $0 == 0 || self[$0 - 1].event.revision != self[$0].event.revision }.map {
      self[$0]
    }
  }
}
