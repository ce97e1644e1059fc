import ClusterFork
import JSONDocument
import Keyspace
import KubernetesCore
import LogHistory

/// One object that was written in a fork, before the change and after it.
struct ChangedObject {
  let subject: Subject
  let before: JSONValue?
  let after: JSONValue?
  /// The newest version, also of an object that is gone.
  let last: JSONValue
  let isWrittenByClient: Bool

  /// Whether the object is gone, was replaced by another of its name, or began to terminate.
  var isDeleted: Bool {
    guard let before else { return false }
    guard let after, after.meta.uid == before.meta.uid else { return true }
    return after.meta.isBeingDeleted && !before.meta.isBeingDeleted
  }

  /// Whether the object is deleted and no other has taken its name.
  var isRemoved: Bool { isDeleted && after?.meta.isBeingDeleted != false }

  var isTerminating: Bool { isDeleted && after?.meta.isBeingDeleted == true }
}

/// The objects that a change touched. Only these are parsed, so the cost follows the change.
struct ChangedObjects {
  let outcome: ForkOutcome
  /// In the order of their first write.
  let all: [ChangedObject]
  private let byResource: [String: [ChangedObject]]

  init(_ outcome: ForkOutcome) {
    self.outcome = outcome
    var order: [Key] = []
    var lastWrites: [Key: Keyspace.Event] = [:]
    var writtenByClient: Set<Key> = []
    for write in outcome.writes where !write.isBookkeeping {
      if lastWrites.updateValue(write, forKey: write.key) == nil { order.append(write.key) }
      if write.isFromClient { writtenByClient.insert(write.key) }
    }
    all = order.compactMap { key in
      let (before, after) = (outcome.before.object(key), outcome.after.object(key))
      guard let subject = Subject(key), let existing = after ?? before else { return nil }
      let deleted = after == nil ? lastWrites[key]?.previous : nil
      return ChangedObject(
        subject: subject, before: before, after: after,
        last: deleted.flatMap { try? JSONValue(parsing: $0.value) } ?? existing,
        isWrittenByClient: writtenByClient.contains(key))
    }
    byResource = Dictionary(grouping: all, by: \.subject.resource)
  }

  subscript(resource: GroupVersionResource) -> [ChangedObject] {
    byResource[resource.description] ?? []
  }

  func canRead(_ resource: GroupVersionResource) -> Bool {
    !outcome.unreadable.contains(resource.description)
  }
}

extension Keyspace.Event {
  private static let bookkeeping: [Key] = [Key("events/"), Key("ipaddresses.networking.k8s.io/")]

  /// Whether a client of the fork made the write, and not a controller or the API server.
  var isFromClient: Bool {
    provenance.agent != Fork.componentAgent && provenance.user != "system:apiserver"
  }

  /// Whether the key is internal, an Event or the allocation of a Service's address.
  var isBookkeeping: Bool {
    Self.bookkeeping.contains(where: key.hasPrefix) || LoggedEvent.isInternal(key)
  }
}

extension ForkDenial {
  var subject: Subject { Subject(resource: resource, namespace: namespace, name: name) }

  var isPodOrClaimCreation: Bool {
    verb == "create" && subresource.isEmpty && subject.isOne(of: .pods, .persistentVolumeClaims)
  }

  var isEviction: Bool { subresource == "eviction" }

  /// Whether admission denied a valid request. A ValidatingAdmissionPolicy responds with 422.
  var isPolicyDecision: Bool {
    [403, 429].contains(code) || message.contains("denied request")
  }

  /// The message without its `pods "NAME" is forbidden: ` prefix, which differs for each attempt.
  var reason: String {
    let text = RejectionText.withoutPatch(message)
    return text.firstRange(of: " is forbidden: ").map { String(text[$0.upperBound...]) } ?? text
  }
}
