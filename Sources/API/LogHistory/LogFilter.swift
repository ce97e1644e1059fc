import JSONDocument
import Keyspace
import KubernetesCore

/// The conditions that a listed change must meet.
public struct LogFilter: Sendable {
  public var reference: ObjectReference?
  /// Matches the objects in a namespace and the Namespace object itself.
  public var namespace: String?
  /// A substring of the name of the user, the impersonator or an inferred author.
  public var user: String?
  /// Storage names, such as `deployments.apps`.
  public var resources: Set<String>?
  public var verb: String?
  /// Matches if the object has the labels before or after the change.
  public var labels: LabelSelector?
  public var untilMilliseconds: UInt64?
  public var sinceMilliseconds: UInt64?
  /// Whether to include the servers' own keys, which are not API objects.
  public var includesInternal: Bool = false
  /// Whether to include Lease updates that only move `spec.renewTime`.
  public var includesLeaseRenewals: Bool = true
  /// Whether to match only the changes of people and outside tools.
  public var isExternalOnly: Bool = false
  /// Whether to include the writes that are `Change.isRoutine`. Counts always do.
  public var includesRoutine: Bool = true
  /// Exact user names, at most `maximumWriters`.
  package var writers: Set<String>?

  /// Keeps the URL of a query short.
  package static let maximumWriters: Int = 16

  public init() {}

  /// Checks the conditions that need no value.
  public func matches(_ event: LoggedEvent) -> Bool {
    if let reference, !reference.matches(event.key) { return false }
    if let namespace, !event.key.belongs(to: namespace) { return false }
    if let resources, !resources.contains(event.key.resourceName) { return false }
    if let sinceMilliseconds, event.timeMilliseconds < sinceMilliseconds { return false }
    if let untilMilliseconds, event.timeMilliseconds > untilMilliseconds { return false }
    if verb == Eviction.verb {
      guard event.isDeletion, event.key.resourceName == "pods" else { return false }
    } else if let verb, event.verb != verb, event.provenance.verb != verb {
      return false
    }
    if let user, !event.provenance.user.hasExactSubstring(user),
      !event.provenance.impersonator.hasExactSubstring(user),
      event.evidence.map({ $0.isAudited || !$0.name.hasExactSubstring(user) }) ?? true
    {
      return false
    }
    if let writers, !writers.containsExactly(event.provenance.user) { return false }
    if isExternalOnly, !event.isExternal { return false }
    return includesInternal || !event.isInternal
  }

  /// Checks the conditions that need the values.
  func matchesValues(_ event: LoggedEvent, previous: LoggedEvent?) -> Bool {
    if !includesLeaseRenewals, Self.isRenewal(event, previous: previous) { return false }
    if verb == Eviction.verb, !Eviction.isStarted(by: event, old: previous?.object) { return false }
    if !includesRoutine, RoutineWrites.contains(event, old: previous?.object, new: event.object) {
      return false
    }
    guard let labels else { return true }
    return [event, previous].contains { version in
      version?.object.map { labels.matches($0.at("metadata", "labels")?.objectValue) } ?? false
    }
  }

  private static func isRenewal(_ event: LoggedEvent, previous: LoggedEvent?) -> Bool {
    guard event.isLeaseUpdate, var new = event.object, var old = previous?.object else {
      return false
    }
    for path in [
      ["spec", "renewTime"], ["metadata", "resourceVersion"], ["metadata", "managedFields"],
      // A fenced leader repeats the renew time here.
      ["metadata", "annotations", "taffrail.dev/fenced-renewal"],
    ] {
      new.set(nil, path: path[...])
      old.set(nil, path: path[...])
    }
    return new == old
  }
}
