import Keyspace
import LogHistory

/// Groups external changes into runs. Pure.
///
/// - An owner's writes are grouped by its revision, whichever user made them.
/// - A kubectl session is one run.
/// - The other writes of one owner, or else of one writer, form a burst. It ends at a pause or when
///   an object is written again.
struct ChangeGrouper: Sendable {
  /// No run contains a longer pause. It bounds the context that grouping needs.
  static let horizonMilliseconds: UInt64 = 3_600_000
  static let burstPauseMilliseconds: UInt64 = 2_000
  /// kubectl waits for nothing between the objects of a manifest.
  private static let kubectlPauseMilliseconds: UInt64 = 1_000
  /// By default, a revert waits this long for a deletion.
  private static let revertPauseMilliseconds: UInt64 = 120_000

  /// The maker of a series of runs.
  private enum Actor: Hashable {
    /// Routine writes join no change, so a change is the same with and without them.
    case writer(Writer, isRoutine: Bool)
    case owner(OwnerName)
  }

  private struct Target: Hashable {
    var key: Key
    var subresource: String
  }

  private struct Group {
    var command: String
    var status: String?
    var origin: Origin?
    var changes: [Change] = []
    var targets: Set<Target> = []
  }

  private var groups: [Group] = []
  /// The groups that an actor's next write may join, by the ID of the run; nil for its burst.
  private var open: [Actor: [String?: Int]] = [:]

  /// Groups changes, which must be in revision order. The result is ordered by first revision.
  ///
  /// - Parameter origins: Of the writes outside `runs`.
  static func sets(of changes: [Change], runs: [OwnerRun], origins: [KeyVersion: Origin])
    -> [ChangeSet]
  {
    var grouper = ChangeGrouper()
    var placed: [Revision: Int] = [:]
    for run in runs {
      for revision in run.revisions { placed[revision] = grouper.groups.count }
      grouper.groups.append(Group(command: run.command, status: run.status))
    }
    for change in changes {
      let event = change.event
      let group = placed[event.revision] ?? grouper.place(change, origins[event.version])
      grouper.groups[group].changes.append(change)
      placed[event.revision] = group
    }
    return grouper.groups.compactMap {
      ChangeSet(
        changes: $0.changes, command: $0.command, releaseStatus: $0.status, origin: $0.origin)
    }.sorted { $0.firstRevision < $1.firstRevision }
  }

  /// Returns the index of the group of a transaction, given its first write.
  private mutating func place(_ change: Change, _ origin: Origin?) -> Int {
    let event = change.event
    var (actor, run): (Actor, String?) = (
      .writer(event.writer, isRoutine: change.isRoutine), event.session?.id
    )
    // A revert gives all its writes one reason.
    let isRevert = event.program == "taffrail-revert" && !event.provenance.reason.isEmpty
    if isRevert { run = event.provenance.reason }
    if let origin, origin.author == .owner || origin.author == .other && event.hasUnknownAuthor {
      (actor, run) = (.owner(origin.nearest.owner), origin.nearest.run)
    }
    let target = Target(key: event.key, subresource: event.provenance.subresource)
    var index = groups.count
    if let known = open[actor]?[run], let last = groups[known].changes.last?.event,
      run == nil
        ? Self.continuesBurst(
          last, with: event, of: actor, isRepeat: groups[known].targets.contains(target))
        : last.pause(until: event)
          <= (isRevert ? Self.revertPauseMilliseconds : Self.horizonMilliseconds)
    {
      index = known
    } else {
      let names = [event.session?.command, event.program, event.evidence == nil ? nil : event.verb]
      groups.append(Group(command: names.compactMap(\.self).first { !$0.isEmpty } ?? ""))
    }
    open[actor, default: [:]][run] = index
    groups[index].targets.insert(target)
    if groups[index].origin == nil, origin?.author != .other { groups[index].origin = origin }
    // A sync may begin with a prune, whose author a recording lacks.
    if case .owner = actor, !event.hasUnknownAuthor { groups[index].command = event.program }
    return index
  }

  private static func continuesBurst(
    _ last: LoggedEvent, with next: LoggedEvent, of actor: Actor, isRepeat: Bool
  ) -> Bool {
    // In a recording, writes from a gap have no time of their own, and those without an author or
    // an owner have only their namespace in common.
    guard [last, next].allSatisfy({ $0.evidence?.sighting ?? .watched == .watched }) else {
      return false
    }
    if case .writer = actor, next.hasUnknownAuthor,
      last.isDeletion != next.isDeletion
        || ObjectReference(key: last.key)?.namespace != ObjectReference(key: next.key)?.namespace
    {
      return false
    }
    let isKubectl = next.program == "kubectl"
    // Only a drain, which marks pods, writes again after it has deleted.
    if isKubectl, last.isDeletion, !next.isDeletion, next.provenance.subresource.isEmpty {
      return false
    }
    // A recording has no sessions. A revert writes an object twice, and so may a deletion.
    let mayRepeat =
      next.evidence != nil
      && (next.program == "taffrail-revert" || next.isDeletion && last.isDeletion)
    return (mayRepeat || !isRepeat)
      && last.pause(until: next) <= (isKubectl ? kubectlPauseMilliseconds : burstPauseMilliseconds)
  }
}
