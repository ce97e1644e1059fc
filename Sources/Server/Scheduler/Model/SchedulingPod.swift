import JSONDocument
import KubernetesClient
import KubernetesCore

/// A pod as scheduling sees it, read once.
///
/// `PodSamples` copies one for a sibling, and must set each field that spec and labels leave open.
public struct SchedulingPod: Sendable {
  public struct HostPort: Sendable, Hashable {
    var address: String
    var `protocol`: String
    var port: Int64

    func conflicts(with other: HostPort) -> Bool {
      port == other.port && self.protocol == other.protocol
        && (address == other.address || covers(other) || other.covers(self))
    }

    /// `0.0.0.0` is also the default, and stands for both families; `::` stands for IPv6.
    private func covers(_ other: HostPort) -> Bool {
      address == "0.0.0.0" || address == "::" && other.address.contains(":")
    }
  }

  public var key: ObjectKey
  public var uid: String
  public var labels: JSONObject
  public var nodeName: String
  public var priority: Int64
  /// Of an owner whose pods are spread by default.
  public var ownerUID: String?
  public var requests: Resources
  /// CPU and memory, with a little for containers that ask for none.
  var requestsForScore: Resources
  public var hostPorts: [HostPort]
  public var nodeSelector: JSONObject
  /// Any one must match; nil: none asked for.
  var requiredNodeTerms: [NodeTerm]?
  /// Where all of these terms name nodes: those nodes.
  var namedNodes: Set<String>?
  var preferredNodeTerms: [(weight: Int64, term: NodeTerm)]
  var affinity: [PodAffinityTerm]
  var antiAffinity: [PodAffinityTerm]
  var preferredAffinity: [(weight: Int64, term: PodAffinityTerm)]
  var spread: [SpreadConstraint]
  public var tolerations: [JSONValue]
  /// What its node has to declare that it can do.
  var neededFeatures: Set<String>
  public var isBeingDeleted: Bool
  /// The devices that it claims.
  var deviceClaims: [DeviceClaimReference]
  /// What it asks for as resources and devices may serve, as far as a node has nothing of it. Known only
  /// while it is decided upon.
  var deviceResources: Set<String> = []
  /// The claims that its volumes name.
  var claims: [ObjectKey]
  var disks: [InlineDisk]
  /// The name of its PodGroup; empty if it has none.
  var groupName: String
  /// The object as it was read.
  public var object: JSONValue

  public init(_ pod: JSONValue) {
    let view = CoreV1.Pod(pod).spec
    let spec = pod["spec"] ?? [:]
    key = pod.key
    uid = pod.meta.uid
    labels = pod.meta.labelObject ?? [:]
    nodeName = view.nodeName
    // 32 bits in the API; sums of priorities count on it.
    priority = Int64(Int32(clamping: spec["priority"]?.intValue ?? 0))
    ownerUID = Self.ownerUID(of: pod)
    let held = PodDemand.held(by: pod)
    requests = Resources(PodDemand.total(of: held))
    requestsForScore = PodDemand.forScore(held)
    nodeSelector = view.nodeSelector.object
    tolerations = view.tolerations.map(\.json)
    neededFeatures = FeatureFilter.needed(by: spec)
    isBeingDeleted = pod.meta.isBeingDeleted
    object = pod
    deviceClaims = DeviceClaimReference.all(of: pod)
    claims = Self.claims(of: pod)
    disks = view.volumes.compactMap(InlineDisk.init)
    groupName = view.schedulingGroup.podGroupName
    let sidecars = view.initContainers.filter { $0.restartPolicy == "Always" }
    hostPorts = (sidecars + view.containers).flatMap(\.ports).compactMap { port in
      guard let number = port.hostPort, number > 0 else { return nil }
      let address = IPAddress(port.hostIP)?.description ?? port.hostIP
      return HostPort(
        address: address.isEmpty ? "0.0.0.0" : address,
        protocol: port.protocol.isEmpty ? "TCP" : port.protocol, port: number)
    }
    let node = spec.at("affinity", "nodeAffinity")
    requiredNodeTerms = node?
      .at("requiredDuringSchedulingIgnoredDuringExecution", "nodeSelectorTerms")?.arrayValue?
      .map { NodeTerm($0) }
    namedNodes = Self.namedNodes(
      node?.at("requiredDuringSchedulingIgnoredDuringExecution", "nodeSelectorTerms"))
    preferredNodeTerms =
      (node?["preferredDuringSchedulingIgnoredDuringExecution"]?.arrayValue ?? [])
      .map { (Self.weight($0), NodeTerm($0["preference"] ?? [:])) }
    let (namespace, labels) = (key.namespace, labels)
    func required(_ kind: String) -> [PodAffinityTerm] {
      (spec.at("affinity", kind, "requiredDuringSchedulingIgnoredDuringExecution")?.arrayValue
        ?? []).map { PodAffinityTerm($0, namespace: namespace) }
    }
    affinity = required("podAffinity")
    antiAffinity = required("podAntiAffinity")
    preferredAffinity = [("podAffinity", Int64(1)), ("podAntiAffinity", -1)].flatMap { kind, sign in
      (spec.at("affinity", kind, "preferredDuringSchedulingIgnoredDuringExecution")?.arrayValue
        ?? []).map {
          (
            sign * Self.weight($0),
            PodAffinityTerm($0["podAffinityTerm"] ?? [:], namespace: namespace)
          )
        }
    }
    spread = (spec["topologySpreadConstraints"]?.arrayValue ?? [])
      .map { SpreadConstraint($0, labels: labels) }
  }

  static func ownerUID(of pod: JSONValue) -> String? {
    pod.meta.controller.flatMap { spreadOwners.contains($0.kind) ? $0.uid : nil }
  }

  static func claims(of pod: JSONValue) -> [ObjectKey] {
    ClaimFacts.claims(of: pod).map { ObjectKey(namespace: pod.meta.namespace, name: $0.name) }
  }

  var group: ObjectKey? {
    groupName.isEmpty ? nil : ObjectKey(namespace: key.namespace, name: groupName)
  }

  func tolerates(_ taint: JSONValue) -> Bool {
    tolerations.contains { Toleration.tolerates($0, taint: taint) }
  }

  /// Whether two versions of a placed pod affect other pods equally. Its ports, volumes, priority
  /// and pod affinity are immutable.
  func occupiesEqually(_ other: SchedulingPod) -> Bool {
    nodeName == other.nodeName && labels == other.labels && ownerUID == other.ownerUID
      && isBeingDeleted == other.isBeingDeleted && requests == other.requests
      && requestsForScore == other.requestsForScore
  }

  /// Whether two versions of a pending pod fit the same nodes.
  func schedulesEqually(_ other: SchedulingPod) -> Bool {
    object["spec"] == other.object["spec"] && labels == other.labels
      && deviceClaims == other.deviceClaims
  }

  func placed(on node: String) -> SchedulingPod {
    var pod = self
    pod.nodeName = node
    return pod
  }

  func binding(to node: String) -> JSONValue {
    [
      "apiVersion": "v1", "kind": "Binding",
      "metadata": [
        "name": .string(key.name), "namespace": .string(key.namespace), "uid": .string(uid),
      ],
      "target": ["kind": "Node", "name": .string(node)],
    ]
  }

  /// The pod with what devices may serve of its resources.
  func served(by devices: DeviceSnapshot) -> SchedulingPod {
    if requests.extended.isEmpty { return self }
    var pod = self
    pod.deviceResources = Set(devices.classes(for: self).keys)
    return pod
  }

  private static func namedNodes(_ terms: JSONValue?) -> Set<String>? {
    var all: Set<String>?
    for term in terms?.arrayValue ?? [] {
      var names: Set<String>?
      for field in term["matchFields"]?.arrayValue ?? []
      where field["key"] == "metadata.name" && field["operator"] == "In" {
        let values = Set(field.texts("values"))
        names = names?.intersection(values) ?? values
      }
      guard let names else { return nil }
      all = all?.union(names) ?? names
    }
    return all
  }

  private static let spreadOwners: Set = ["ReplicaSet", "ReplicationController", "StatefulSet"]

  private static func weight(_ preference: JSONValue) -> Int64 {
    min(100, max(0, preference["weight"]?.intValue ?? 0))
  }
}
