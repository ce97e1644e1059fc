import JSONDocument
import Keyspace
import KubernetesCore
import LogHistory
import LogTools

// Reads the subjects of `RevertRequest.undo`.
extension RevertReader {
  func input(undoing changes: [Change]) async throws -> RevertInput {
    var writes: [Key: [Change]] = [:]
    for change in Self.requested(changes) {
      let earlier = writes[change.event.key] ?? []
      if let write = try await effectiveWrite(change, isFirst: earlier.isEmpty) {
        writes[change.event.key] = earlier + [write]
      }
    }
    // The state after the first write stands in for the one before it, which may be compacted.
    // They differ only in the subjects.
    var input = RevertInput()
    input.targetRevision =
      writes.values.joined().map(\.event.revision).min() ?? changes.first?.event.revision ?? .max
    for (key, changes) in writes.sorted(by: { $0.key < $1.key }) {
      let net = NetWrite(
        changes.map { ($0.previous?.object, $0.event.object) }, resource: key.resourceName)
      guard let reference = ObjectReference(key: key), net.before != nil || net.after != nil
      else { continue }
      let current = try await source.lastChange(of: key, notAfter: .max)?.event
      var subject = Self.subject(reference, target: changes[0].previous, current: current)
      (subject.target, subject.scope) = (net.before, .write(net.after))
      subject.interference = net.interference
      subject.role = writes.count == 1 ? .named : .member
      let first = changes[0].event
      subject.isWrittenBySystem =
        first.provenance.user.hasPrefix("system:") && first.session == nil
        || first.evidence != nil && (!first.isExternal || first.hasInferredCause)
      try await requireRecorded(reference, at: first.revision)
      guard first.evidence?.sighting != .existing else {
        throw LogToolError(
          "revision \(first.revision) only notes that \(reference) existed when the recorder first "
            + "read it; choose a change from `taffrail log changes`")
      }
      subject.withheldReason =
        subject.withheldReason ?? changes.compactMap(\.event.withheldReason).first
      input.subjects.append(subject)
    }
    try await addDependentsAndContents(to: &input)
    return input
  }

  /// Leaves out the keys that the server writes together with a request's object.
  static func requested(_ changes: [Change]) -> [Change] {
    let services = Set(
      changes.filter { $0.event.key.hasPrefix(Key("services/")) }.map(\.event.revision))
    return changes.filter { change in
      let isAddress = change.event.key.hasPrefix(Key("ipaddresses.networking.k8s.io/"))
      return !change.event.isInternal && !(isAddress && services.contains(change.event.revision))
    }
  }

  /// Returns `change`, or, if it removed a terminating object, the write that began the deletion.
  /// Nil for any other write to a terminating object, which has no effect left to undo.
  private func effectiveWrite(_ change: Change, isFirst: Bool) async throws -> Change? {
    if change.previous?.object?.meta.isBeingDeleted == true,
      change.event.kind != .delete || !isFirst
    {
      return nil
    }
    guard let write = try await startOfDeletion(change) else {
      throw LogToolError(
        "the version of \(change.event.objectName) before revision \(change.event.revision) is "
          + "compacted or hidden from you; look for it in a backup with "
          + "`taffrail log serve --backup`")
    }
    return write
  }
}
