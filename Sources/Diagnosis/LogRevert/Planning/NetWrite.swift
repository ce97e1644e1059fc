import ChangeOwners
import JSONDocument
import KubernetesCore
import LogHistory

/// The combined effect of one client's writes to one object.
struct NetWrite {
  /// An edit that another client made between the writes, and that undoing them discards.
  struct Interference: Sendable {
    var fields: [String]
    /// The version that keeps the edit; nil if undoing the writes deletes or replaces the object.
    var before: JSONValue?
  }

  /// The version that undoing all the writes yields; nil if they created the object.
  private(set) var before: JSONValue?
  /// The version that the last write left; nil if it deleted the object.
  private(set) var after: JSONValue?
  private(set) var interference: Interference?

  /// - Parameter writes: The versions before and after each write, oldest first.
  init(_ writes: [(before: JSONValue?, after: JSONValue?)], resource: String) {
    func live(_ object: JSONValue?) -> JSONValue? {
      object?.meta.isBeingDeleted == true ? nil : object
    }
    let fields = { Manifest.fields(of: $0, resource: resource) }
    after = live(writes.last?.after)
    before = writes.last?.before
    var (keeping, discarded): (JSONValue?, [String]) = (before, [])
    // Undoing each write on its own keeps the changes that other clients made in between.
    var isShared = false
    for (write, next) in zip(writes, writes.dropFirst()).reversed() {
      // Redacted values can differ between two copies of one version.
      isShared = isShared || write.after != next.before && !Self.isSame(write.after, next.before)
      switch (write.before, live(write.after), before) {
      case (let old?, let new?, let undone?) where new.meta.uid == undone.meta.uid:
        if isShared {
          discarded +=
            ThreeWayMerge(base: fields(new), target: fields(old), current: fields(undone)).conflicts
        }
        before = ThreeWayMerge(base: new, target: old, current: undone).result
        keeping = keeping.map {
          ThreeWayMerge(base: new, target: old, current: $0, keepsCurrent: true).result
        }
      case (let old, let new, let undone):
        let present = undone.map { Manifest.content(of: $0, resource: resource) }
        let written = new.map { Manifest.content(of: $0, resource: resource) }
        // An object that is gone again takes nothing with it.
        if let present, after != nil, isShared {
          discarded += ObjectDiff.changes(
            from: Regeneration.keepingComputedFields(of: present, in: written ?? [:]), to: present
          ).map(\.path)
        }
        (before, keeping) = (old, discarded.isEmpty ? old : nil)
      }
    }
    guard !discarded.isEmpty else { return }
    interference = Interference(fields: Set(discarded).sorted(), before: keeping)
  }

  private static func isSame(_ left: JSONValue?, _ right: JSONValue?) -> Bool {
    let version = left?.meta.resourceVersion ?? ""
    return !version.isEmpty && version == right?.meta.resourceVersion
  }
}
