import JSONDocument
import KubernetesCore

/// The metadata changes that mark an object as deleted.
///
/// `mark` makes all of them. A strategy with its own rules combines the steps.
struct Deletion: Sendable {
  private static let orphanFinalizer: String = "orphan"
  private static let foregroundFinalizer: String = "foregroundDeletion"

  let traits: ResourceTraits
  let propagationPolicy: String?
  /// In seconds; `nil` if the kind has no graceful deletion.
  let gracePeriod: Int64?
  /// In seconds since 1970.
  let now: Int64

  /// Returns the grace period of an object that is already being deleted.
  static func gracePeriod(ofTerminating object: JSONValue) -> Int64? {
    object.meta.isBeingDeleted ? object.at("metadata", "deletionGracePeriodSeconds")?.intValue : nil
  }

  func mark(_ object: JSONValue) -> JSONValue {
    let current = Self.gracePeriod(ofTerminating: object)
    // A graceful deletion in progress changes only if the new period is shorter.
    if let gracePeriod, let current, gracePeriod >= current { return object }
    var marked = object
    setFinalizers(of: &marked)
    if !object.meta.isBeingDeleted {
      setTimestamp(of: &marked)
      marked.set(.int(gracePeriod ?? 0), at: "metadata", "deletionGracePeriodSeconds")
      Self.incrementGeneration(of: &marked)
    } else if let gracePeriod, let current {
      // The shorter period counts from the first delete.
      let deadline = object.at("metadata", "deletionTimestamp")?.stringValue
        .flatMap { Timestamp(parsing: $0) }
      let start = deadline.map { $0.seconds - current } ?? now
      marked.set(.int(gracePeriod), at: "metadata", "deletionGracePeriodSeconds")
      marked.set(
        .string(WallClock.timestamp(seconds: start + gracePeriod)), at: "metadata",
        "deletionTimestamp")
    }
    return marked
  }

  /// Sets the garbage collector's finalizer for the propagation policy.
  ///
  /// Without a policy, a finalizer that the object already has takes precedence over the default.
  func setFinalizers(of object: inout JSONValue) {
    let current = object.meta.finalizers
    var finalizers = current.filter { $0 != Self.orphanFinalizer && $0 != Self.foregroundFinalizer }
    var policy = propagationPolicy
    if policy == nil, traits.contains(.orphansByDefault), finalizers.count == current.count {
      policy = "Orphan"
    }
    switch traits.contains(.ignoresPropagationPolicy) ? nil : policy {
    case "Orphan": finalizers.append(Self.orphanFinalizer)
    case "Foreground": finalizers.append(Self.foregroundFinalizer)
    case nil: finalizers = current
    default: break
    }
    object.set(
      finalizers.isEmpty ? nil : .array(finalizers.map { .string($0) }), at: "metadata",
      "finalizers")
  }

  /// Sets `deletionTimestamp` to the end of the grace period.
  func setTimestamp(of object: inout JSONValue) {
    let deadline = WallClock.timestamp(seconds: now + (gracePeriod ?? 0))
    object.set(.string(deadline), at: "metadata", "deletionTimestamp")
  }

  /// Increments the generation of an object that has one.
  static func incrementGeneration(of object: inout JSONValue) {
    guard let generation = object.at("metadata", "generation")?.intValue, generation > 0 else {
      return
    }
    object.set(.int(generation &+ 1), at: "metadata", "generation")
  }
}
