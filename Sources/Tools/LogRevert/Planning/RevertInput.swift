import JSONDocument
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

  var reference: ObjectReference
  var scope: Scope
  /// Nil if the object did not exist.
  var target: JSONValue?
  /// Nil if the object does not exist.
  var current: JSONValue?
  /// Why one of the versions lacks its Secret values. Such a subject is never written.
  var withheldReason: String?
  /// Whether a service account or a component made the write of `scope`, rather than a person.
  var isWrittenBySystem: Bool = false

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
}
