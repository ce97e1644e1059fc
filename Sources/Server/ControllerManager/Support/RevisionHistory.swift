import JSONDocument
import KubernetesClient
import KubernetesCore

/// The pod templates that a DaemonSet or StatefulSet has had, each as a ControllerRevision. Pure.
struct RevisionHistory {
  static let hashLabel = "controller-revision-hash"

  /// What there is to do so that the present template is the newest revision.
  enum Step: Equatable {
    case none
    case create(JSONValue)
    /// One that comes back by a rollback gets a new number.
    case renumber(JSONValue, Int64)
  }

  var kind: PodOwnerKind
  var owner: JSONValue
  /// All revisions that the owner controls.
  var found: [JSONValue]

  /// The revisions but the present one, oldest first.
  let old: [JSONValue]
  /// The revision of the present template, if there is one.
  let present: JSONValue?

  init(kind: PodOwnerKind, owner: JSONValue, found: [JSONValue]) {
    self.kind = kind
    self.owner = owner
    self.found = found
    let data = Self.data(of: owner)
    let sorted = found.sorted {
      (Self.number($0), $0.meta.name) < (Self.number($1), $1.meta.name)
    }
    let position = sorted.lastIndex { Self.isSame($0["data"], data) }
    present = position.map { sorted[$0] }
    old = sorted.indices.filter { $0 != position }.map { sorted[$0] }
  }

  static func number(_ revision: JSONValue) -> Int64 { revision["revision"]?.intValue ?? 0 }

  private var nextNumber: Int64 { .revision(after: old.map(Self.number)) }

  func step(collisions: Int64) -> Step {
    guard let present else { return .create(revision(collisions: collisions)) }
    let next = nextNumber
    return Self.number(present) < next ? .renumber(present, next) : .none
  }

  /// A patch that gives the owner the template back. Its members are in order, as clients compare
  /// the bytes.
  static func data(of owner: JSONValue) -> JSONValue {
    var template = owner.at("spec", "template") ?? [:]
    template["$patch"] = "replace"
    return PodTemplate.sorted(["spec": ["template": template]])
  }

  private static func isSame(_ left: JSONValue?, _ right: JSONValue) -> Bool {
    PodTemplate.equal(left?.at("spec", "template") ?? [:], right.at("spec", "template") ?? [:])
  }

  /// The template that a revision stands for.
  static func template(of revision: JSONValue) -> JSONValue {
    var template = revision.at("data", "spec", "template") ?? [:]
    template["$patch"] = nil
    return template
  }

  private func revision(collisions: Int64) -> JSONValue {
    let template = owner.at("spec", "template") ?? [:]
    let hash = PodTemplate.hash(template, collisions: collisions)
    var labels = template.at("metadata", "labels")?.stringMembers ?? [:]
    labels[kind == .daemonSet ? Self.hashLabel : "controller.kubernetes.io/hash"] = hash
    var metadata: JSONValue = [
      "name": .string("\(owner.meta.name)-\(hash)"), "namespace": .string(owner.meta.namespace),
      "labels": JSONValue(strings: labels),
      "ownerReferences": [kind.reference(to: owner).json],
    ]
    metadata["annotations"] = owner.at("metadata", "annotations")
    return [
      "apiVersion": "apps/v1", "kind": "ControllerRevision", "metadata": metadata,
      "data": Self.data(of: owner), "revision": .int(nextNumber),
    ]
  }

  /// What pods of a revision have as their label `controller-revision-hash`.
  func podHash(of revision: JSONValue) -> String {
    kind == .daemonSet
      ? revision.meta.label(Self.hashLabel) ?? revision.meta.name : revision.meta.name
  }

  /// Old revisions that are too many; those that pods are of stay.
  func surplus(liveHashes: Set<String>) -> [JSONValue] {
    let limit = Int(clamping: owner.at("spec", "revisionHistoryLimit")?.intValue ?? 10)
    let unused = old.filter { !liveHashes.contains(podHash(of: $0)) }
    // Revisions in use count toward the limit of a DaemonSet, but not of a StatefulSet.
    let counted = kind == .daemonSet ? old.count : unused.count
    return limit < 0 ? [] : Array(unused.prefix(max(0, counted - limit)))
  }
}
