import JSONDocument
import KubernetesClient
import KubernetesCore

/// One entry of a pod's `spec.resourceClaims`.
struct DeviceClaimReference: Sendable, Hashable {
  /// Nil: it is made of a template, and that has not happened yet.
  var claim: ObjectKey?
  /// Whether it is to be one that was made for this pod.
  var isOwn: Bool

  /// Without those whose template asked for nothing.
  static func all(of pod: JSONValue) -> [DeviceClaimReference] {
    let namespace = pod.meta.namespace
    let statuses = pod.at("status", "resourceClaimStatuses")?.arrayValue ?? []
    return (pod.at("spec", "resourceClaims")?.arrayValue ?? []).compactMap { entry in
      if let name = entry["resourceClaimName"]?.stringValue {
        return Self(claim: ObjectKey(namespace: namespace, name: name), isOwn: false)
      }
      guard let status = statuses.first(where: { $0["name"] == entry["name"] }) else {
        return Self(claim: nil, isOwn: true)
      }
      return status["resourceClaimName"]?.stringValue.map {
        Self(claim: ObjectKey(namespace: namespace, name: $0), isOwn: true)
      }
    }
  }
}

/// What is written for a claim before its pod is bound: the devices that it gets, and whom they are kept
/// for.
public struct DeviceStep: Sendable, Hashable {
  /// A claim that is to be made for the devices which a pod asks for as resources.
  public struct Creation: Sendable, Hashable {
    public var object: JSONValue
    /// Which of its requests are for which containers, as the pod's status has it.
    public var mappings: JSONValue
  }

  public var claim: ObjectKey
  /// Nil: it has its devices already.
  public var allocation: JSONValue?
  /// Nil: the claim is there. Else `claim` stands for it until its name is known.
  public var creation: Creation?

  /// Stands for the claim that is to be made for a pod; no claim can have this name.
  static func placeholder(namespace: String, uid: String) -> ObjectKey {
    ObjectKey(namespace: namespace, name: "/\(uid)")
  }
}
