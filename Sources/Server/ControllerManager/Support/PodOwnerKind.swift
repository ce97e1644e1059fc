import JSONDocument
import KubernetesClient
import KubernetesCore

/// A kind of object that has pods made of a template and finds what it has by a selector.
struct PodOwnerKind: Sendable, Equatable {
  let resource: GroupVersionResource
  let name: String
  /// Kept on each pod until its controller has taken account of its end.
  var finalizer: String?

  static let deployment = Self(resource: .deployments, name: "Deployment")
  static let replicaSet = Self(resource: .replicaSets, name: "ReplicaSet")
  static let replicationController = Self(
    resource: .replicationControllers, name: "ReplicationController")
  static let daemonSet = Self(resource: .daemonSets, name: "DaemonSet")
  static let statefulSet = Self(resource: .statefulSets, name: "StatefulSet")
  static let job = Self(
    resource: .jobs, name: "Job", finalizer: "batch.kubernetes.io/job-tracking")

  func selector(of owner: JSONValue) -> LabelSelector {
    let selector = owner.at("spec", "selector")
    // That of a ReplicationController is a plain map.
    return self == .replicationController
      ? LabelSelector(labels: selector?.objectValue) : LabelSelector(object: selector)
  }

  /// The owner that controls an object, where it is of this kind.
  func owner(of object: JSONValue?) -> ObjectKey? {
    guard let object, let controller = object.meta.controllerView, controller.kind == name,
      OwnerReference.group(of: controller.apiVersion) == resource.group
    else { return nil }
    return ObjectKey(namespace: object.meta.namespace, name: controller.name)
  }

  /// Whether any new pod can replace any lost one.
  var hasInterchangeablePods: Bool { name != "DaemonSet" && name != "StatefulSet" }

  /// Whether the events of starting pods may share a reconcile; see `StartingPods`. A StatefulSet
  /// and a Job act on single pods as they start.
  var gathersPodEvents: Bool { name != "StatefulSet" && name != "Job" }

  /// Returns a pod's slot in `WorkloadCauses`.
  func slot(of pod: JSONValue) -> String {
    name == "DaemonSet" ? DaemonPlacement.node(of: pod) ?? "" : pod.meta.name
  }

  func reference(to owner: JSONValue) -> OwnerReference {
    OwnerReference(controlledBy: owner, apiVersion: resource.apiVersion, kind: name)
  }

  func eventReference(to owner: JSONValue) -> ObjectReference {
    ObjectReference(apiVersion: resource.apiVersion, kind: name, object: owner)
  }

  enum PodWrite: String { case create, delete }

  /// What an event says of a pod that was made or deleted, or of why it was not.
  func message(_ write: PodWrite, _ pod: String, of owner: JSONValue, error: String? = nil)
    -> String
  {
    if self == .statefulSet {
      let what = "\(write == .create ? "Create" : "Delete") Pod \(pod) in StatefulSet \(owner.meta.name)"
      return error.map { "\(what) failed error: \($0)" } ?? "\(what) successful"
    }
    switch write {
    case .create: return error.map { "Error creating: \($0)" } ?? "Created pod: \(pod)"
    case .delete: return error.map { "Error deleting: \($0)" } ?? "Deleted pod: \(pod)"
    }
  }

  /// A pod of the owner's template, or of another one, under a name that the caller chose.
  func pod(
    of owner: JSONValue, template: JSONValue? = nil, name: String, prefix: String? = nil
  ) -> JSONValue {
    let template = template ?? owner.at("spec", "template") ?? [:]
    var metadata: JSONValue = ["name": .string(name)]
    if let prefix { metadata["generateName"] = .string(prefix) }
    metadata["namespace"] = .string(owner.meta.namespace)
    for key in ["labels", "annotations", "finalizers"] {
      metadata[key] = template.at("metadata", key)
    }
    if let finalizer {
      let given = metadata["finalizers"]?.arrayValue ?? []
      metadata["finalizers"] = .array(
        given.filter { $0.stringValue != finalizer } + [.string(finalizer)])
    }
    metadata["ownerReferences"] = [reference(to: owner).json]
    return [
      "apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": template["spec"] ?? [:],
    ]
  }
}
