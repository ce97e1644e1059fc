import JSONDocument
import Keyspace
import KubernetesCore
import LogHistory

/// One object that a revert considers, with the version to restore and its present version.
struct RevertSubject: Sendable {
  enum Scope: Sendable, Equatable {
    /// Undoes one write, which left this version; nil for a deletion.
    case write(JSONValue?)
    /// Undoes every change since `target`, as one of many objects.
    case allChanges
  }

  /// The reason why the object is a subject.
  enum Role: Sendable {
    /// The user asked for just this object.
    case named
    /// One of many selected objects.
    case member
    /// Restored only if it was deleted, such as an object that was collected with its owner.
    case dependent
    /// Never written; the plan names a difference.
    case reported
  }

  var reference: ObjectReference
  var scope: Scope
  /// Nil if the object did not exist.
  var target: JSONValue?
  /// Nil if the object does not exist.
  var current: JSONValue?
  /// Set if `target` lacks another client's edit between the writes of `scope`.
  var interference: NetWrite.Interference?
  /// Why one of the versions lacks its Secret values. Such a subject is never written.
  var withheldReason: String?
  /// The cluster's resource version of `current`, if a recording lacks its values.
  var unseenVersion: String?
  /// Whether a service account or a component made the write of `scope`, rather than a person.
  var isWrittenBySystem: Bool = false
  var role: Role = .member
  /// The last version of a deleted Job or pod before its deletion began.
  var lastVersion: JSONValue?
  /// The present version, if the planner counts it as absent because it is being deleted.
  var terminating: JSONValue?

  /// The present version, if it is the object of the target and is not being deleted.
  var survivor: JSONValue? {
    current.flatMap { $0.meta.uid == target?.meta.uid && !$0.meta.isBeingDeleted ? $0 : nil }
  }

  func content(_ object: JSONValue) -> JSONValue {
    Manifest.content(of: object, resource: reference.resource)
  }
}

/// Everything that the planner knows.
struct RevertInput: Sendable {
  var subjects: [RevertSubject] = []
  /// The objects that would be deleted with a namespace or CRD whose creation is undone.
  var contents: [RevertSubject] = []
  /// The custom resources of `subjects` that the API does not serve now.
  var unserved: Set<GroupVersionResource> = []
  /// The present PersistentVolumes of the claims, by name. `.null`: the caller may not get it.
  var volumes: [String: JSONValue] = [:]
  /// The present Services that the caller may list.
  var services: [JSONValue] = []
  /// Whether the plan overwrites later changes instead of reporting conflicts.
  var overwrites: Bool = false
  /// Whether the plan leaves out the objects and fields that are in conflict, and restores the rest.
  var skipsConflicts: Bool = false
  /// Whether the plan only lists differences. It then tolerates a new cluster IP.
  var isComparison: Bool = false
  /// Whether an owner would make the writes, and so the plan must not adapt them.
  var isByOwner: Bool = false
  /// The flags that a printed `revert` needs.
  var commandFlags: String = ""
  /// The revision to restore, or the first one that is undone.
  var targetRevision: Revision = 0
  /// The autoscalers of the namespace that are not subjects.
  var autoscalers: [RevertSubject] = []
  /// The fields that the API does not let an update change, by object.
  var immutableFields: [ObjectReference: [String]] = [:]
  /// The objects that a fork could not create again after their deletion, with its error.
  var rejectedReplacements: [ObjectReference: String] = [:]
  /// The resources that the caller may not list.
  var withheldResources: [String] = []
  var isRecording: Bool = false
  /// The resources that a recording lacks, and that a namespace or CRD may contain.
  var unrecordedResources: [String] = []
  /// By deleted object.
  var unloggedContents: [ObjectReference: UnloggedContents] = [:]

  /// The names of the volumes to which the claims were bound at the target.
  var volumeNames: Set<String> {
    let claims = subjects.filter(\.reference.isClaim).compactMap(\.target)
    return Set(claims.map { ClaimFacts($0).volumeName }).subtracting([""])
  }

  /// Returns the input with the objects of another present, such as that of a fork.
  func replacingPresent(with object: (ObjectReference) -> JSONValue?) -> RevertInput {
    var input = self
    for index in subjects.indices where subjects[index].withheldReason == nil {
      input.subjects[index].current = object(subjects[index].reference)
    }
    for index in subjects.indices
    where subjects[index].unseenVersion != nil && object(subjects[index].reference) == nil {
      input.subjects[index].current = nil
    }
    for name in volumeNames where volumes[name] != .null {
      input.volumes[name] = object(.volume(name))
    }
    return input
  }
}
