import ChangeOwners
import JSONDocument
import Keyspace
import KubernetesClient
import KubernetesCore
import LogHistory
import LogTools
import RecordedLog

/// Reads the versions that a revert needs from the history and the live cluster.
struct RevertReader: Sendable {
  /// Bounds the search for the start of a deletion.
  private static let maximumTerminatingVersions: Int = 10_000

  let source: any LogSource
  let client: any KubernetesClient
  /// The cluster that printed commands name.
  var cluster: CommandTarget = .unknown

  /// Returns everything that the planner needs for `request`.
  func input(for request: RevertRequest) async throws -> RevertInput {
    var input =
      switch request {
      case .undo(let changes): try await input(undoing: changes)
      case .restore(let selection, let revision):
        try await input(restoring: selection, to: revision)
      }
    try await addLastVersions(to: &input)
    try await addLiveFacts(to: &input)
    input.isRecording = source.recording != nil
    input.commandFlags = source.commandFlags + source.revertFlags(for: cluster)
    input.unrecordedResources = Set((source.recording?.cluster.withheld ?? [:]).keys)
      .subtracting(BuiltInResources.all.filter { !$0.namespaced }.map(\.groupResource)).sorted()
    return input
  }

  /// Pairs the objects that `query` selects at its revision with their present versions.
  func subjects(_ query: ObjectQuery) async throws -> (all: [RevertSubject], withheld: [String]) {
    var latest = query
    latest.revision = .max
    let (past, present) = (try await source.allObjects(query), try await source.allObjects(latest))
    let all = Self.subjects(targets: past.objects, current: present.objects)
    guard source.recording != nil else { return (all, past.withheldResources) }
    // An object that was not recorded at one of the two times is not known to have been absent.
    let withheld = Set(past.withheldResources + present.withheldResources)
    return (all.filter { !withheld.contains($0.reference.resource) }, withheld.sorted())
  }

  /// Throws if a recording lacks the object's resource, at a revision or now.
  func requireRecorded(_ reference: ObjectReference, at revision: Revision) async throws {
    guard let recording = source.recording,
      try await [recording.cluster, recording.cluster(at: revision)]
        .contains(where: { $0.error(of: reference.resource, in: reference.namespace) != nil })
    else { return }
    throw LogToolError(
      "the recorder could not read \(reference.resource) at revision \(revision), or cannot now, so "
        + "\(reference) cannot be restored; `taffrail log stats` shows the cause")
  }

  /// Adds the objects that were deleted with the subjects, and those that would be.
  func addDependentsAndContents(to input: inout RevertInput) async throws {
    let known = Set(input.subjects.map(\.reference))
    let roots = input.subjects.filter(Dependents.canFollow)
    let scopes = Set(
      roots.map {
        $0.reference.resource == "namespaces" ? $0.reference.name : $0.reference.namespace
      })
    var candidates: [RevertSubject] = []
    for namespace in scopes.contains(nil) ? [nil] : Array(scopes) {
      let found = try await subjects(
        ObjectQuery(revision: input.targetRevision, namespace: namespace))
      candidates += found.all
      input.withheldResources = Set(input.withheldResources + found.withheld).sorted()
    }
    input.subjects += Dependents(among: candidates).of(roots).filter {
      !known.contains($0.reference)
    }

    for subject in input.subjects where subject.reference.isContainer && subject.target == nil {
      let name = subject.reference.name
      let present = try await source.allObjects(
        subject.reference.resource == "namespaces"
          ? ObjectQuery(namespace: name) : ObjectQuery(resource: name))
      input.contents += Self.subjects(targets: [], current: present.objects)
        .filter { !known.contains($0.reference) }
      input.withheldResources = Set(input.withheldResources + present.withheldResources).sorted()
    }
  }

  /// Returns the write that began the deletion which `change` continues; any other change as it is.
  /// Nil if that write is compacted or hidden.
  func startOfDeletion(_ change: Change) async throws -> Change? {
    var write = change
    for _ in 0..<Self.maximumTerminatingVersions {
      guard write.event.previousRevision > 0 else { return write }
      guard let previous = write.previous else { return nil }
      guard previous.object?.meta.isBeingDeleted == true else { return write }
      guard let earlier = try await source.lastChange(of: previous.key, notAfter: previous.revision)
      else { return nil }
      write = earlier
    }
    return nil
  }

  /// Reads how far the deleted Jobs and pods got. Termination itself ends a pod, so that version
  /// is the last one before the deletion began.
  private func addLastVersions(to input: inout RevertInput) async throws {
    for (index, subject) in input.subjects.enumerated() {
      guard FinishedWork.resources.contains(subject.reference.resource), subject.target != nil,
        subject.current?.meta.isBeingDeleted != false, !Regeneration.covers(subject),
        let last = try await source.lastChange(of: subject.reference.prefix, notAfter: .max)
      else { continue }
      input.subjects[index].lastVersion = try await startOfDeletion(last)?.previous?.object
    }
  }

  private func addLiveFacts(to input: inout RevertInput) async throws {
    for name in input.volumeNames { input.volumes[name] = try await volume(name) }
    let resources = Set(
      input.subjects.compactMap { subject in subject.target.map(subject.reference.apiResource) })
    for resource in resources where BuiltInResources.resource(resource) == nil {
      let served = try await ServedResources(apiVersion: resource.apiVersion, client: client)
      if !served.resources.contains(where: { $0.resource == resource }) {
        input.unserved.insert(resource)
      }
    }
    guard resources.contains(.services) else { return }
    do {
      input.services = try await client.list(.services, namespace: nil, options: .init()).items
    } catch let error as APIStatus where error.code == 403 {
      // A taken address then shows only when the API server rejects it.
    }
  }

  /// Returns nil for an absent volume, and `.null` if the caller may not get it.
  func volume(_ name: String) async throws -> JSONValue? {
    do {
      return try await client.get(.persistentVolumes, namespace: nil, name: name)
    } catch let error as APIStatus where error.code == 403 || error.code == 404 {
      return error.code == 403 ? .some(.null) : .none
    }
  }

  private static func subjects(targets: [LoggedEvent], current: [LoggedEvent]) -> [RevertSubject] {
    let byKey = { (events: [LoggedEvent]) in Dictionary(events.map { ($0.key, $0) }) { $1 } }
    let (targets, current) = (byKey(targets), byKey(current))
    return Set(targets.keys).union(current.keys).sorted().compactMap { key in
      ObjectReference(key: key).map { subject($0, target: targets[key], current: current[key]) }
    }
  }

  static func subject(_ reference: ObjectReference, target: LoggedEvent?, current: LoggedEvent?)
    -> RevertSubject
  {
    RevertSubject(
      reference: reference, scope: .allChanges, target: target?.object, current: current?.object,
      withheldReason: [target, current].lazy.compactMap { $0?.withheldReason }.first,
      unseenVersion: current?.isRedacted == true
        ? current?.evidence.map { String($0.sourceVersion) } : nil)
  }
}

extension LoggedEvent {
  /// The reason why a revert cannot write this version of a Secret; nil if it can.
  package var withheldReason: String? {
    if let unreadableReason { return "its values cannot be decrypted: \(unreadableReason)" }
    guard isRedacted else { return nil }
    if evidence != nil { return "its values were not recorded; see `record --secret-values`" }
    return "you may not read its past values; that needs the ClusterRole "
      + "taffrail:history-secret-reader and permission to get and list Secrets"
  }
}
