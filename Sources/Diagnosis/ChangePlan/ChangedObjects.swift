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
    let doomed = Self.contentsOfTerminatingNamespaces(among: order, in: outcome)
    order += doomed.filter { lastWrites[$0] == nil }.sorted()
    all = order.compactMap { key in
      let (before, present) = (outcome.before.object(key), outcome.after.object(key))
      let after = doomed.contains(key) ? nil : present
      guard let subject = Subject(key), let existing = after ?? before else { return nil }
      let deleted = present == nil ? lastWrites[key]?.previous : nil
      return ChangedObject(
        subject: subject, before: before, after: after,
        last: deleted.flatMap { try? JSONValue(parsing: $0.value) } ?? existing,
        isWrittenByClient: writtenByClient.contains(key))
    }
    byResource = Dictionary(grouping: all, by: \.subject.resource)
  }

  /// Returns the objects that go as soon as the last pod of their deleted namespace has ended,
  /// which it does not in a fork if its node is not ready. Pods and workloads are judged as they are.
  private static func contentsOfTerminatingNamespaces(among written: [Key], in outcome: ForkOutcome)
    -> Set<Key>
  {
    let names = written.compactMap(Subject.init).filter {
      $0.isOne(of: .namespaces) && outcome.after.object($0.key)?.meta.isBeingDeleted == true
        && outcome.before.object($0.key)?.meta.isBeingDeleted == false
    }.map(\.name)
    let skipped = Set((WorkloadCounts.resources + [.pods, .events]).map(\.description))
    return Set(
      outcome.after.keys(inNamespaces: Set(names)).filter { key in
        Subject(key).map { !skipped.contains($0.resource) } == true
          && outcome.after.object(key)?.meta.isBeingDeleted == false
      })
  }

  subscript(resource: GroupVersionResource) -> [ChangedObject] {
    byResource[resource.description] ?? []
  }

  func canRead(_ resource: GroupVersionResource, in namespace: String = "") -> Bool {
    outcome.coverage.includes(Subject(resource, namespace: namespace))
  }
}

extension Keyspace.Event {
  private static let bookkeeping: [Key] = [Key("events/"), Key("ipaddresses.networking.k8s.io/")]

  /// Whether a client of the fork made the write, and not a controller or the API server.
  package var isFromClient: Bool {
    provenance.agent != Fork.componentAgent && provenance.user != "system:apiserver"
  }

  /// Whether the key is internal, an Event or the allocation of a Service's address.
  package var isBookkeeping: Bool {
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
