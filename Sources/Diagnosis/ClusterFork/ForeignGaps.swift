import ClusterReader
import JSONDocument
import Keyspace
import KubernetesCore
import KubernetesSchema
import LogTools
import PastCluster

/// Names the gaps of a fork that come from another distribution, or from a well-known autoscaler.
/// Pure.
struct ForeignGaps {
  static let settings: String =
    "the flags, admission plugins and feature gates of its control plane; Taffrail's defaults apply"

  /// The resources whose objects show that an autoscaler acts on the pods of their namespace.
  private static let podAutoscalers: [(resource: String, phrase: String)] = [
    (
      "verticalpodautoscalers.autoscaling.k8s.io",
      "vertical pod autoscalers; requests stay as they are written"
    ),
    ("scaledobjects.keda.sh", "KEDA; replicas stay as they are written"),
  ]
  private static let loadBalancer: String =
    "the cluster's load balancer; Services get the addresses of the nodes"
  private static let networkPlugin: String =
    "the network plugin; it is assumed to enforce NetworkPolicies, also for DNS"
  private static let aggregated: String = "aggregated APIs; their objects are not in the fork"

  /// Nil for a Taffrail cluster.
  var cluster: ForeignCluster?
  var after: ForkSnapshot

  /// The gaps before any write.
  var general: [String] {
    let autoscalers = Self.podAutoscalers.filter { after.contains(resource: $0.resource) }
    return version + nodeAutoscaler + autoscalers.map(\.phrase)
      + (cluster == nil ? [] : [Self.loadBalancer, Self.networkPlugin])
  }

  /// - Parameter written: The last write of each object.
  func phrases(for written: [Event]) -> [String] {
    func objects(_ resource: GroupVersionResource) -> [JSONValue] {
      let prefix = resource.prefix()
      return written.filter { $0.key.hasPrefix(prefix) }.compactMap {
        try? JSONValue(parsing: $0.kind == .put ? $0.value : $0.previous?.value ?? [])
      }
    }
    let pods = objects(.pods).map(CoreV1.Pod.init)
    let namespaces = Set(pods.map(\.metadata.namespace))
    var phrases = written.isEmpty ? [] : version
    if pods.contains(where: \.spec.nodeName.isEmpty) || !objects(.nodes).isEmpty {
      phrases += nodeAutoscaler
    }
    phrases += Self.podAutoscalers.filter { autoscaler in
      namespaces.contains { after.contains(resource: "\(autoscaler.resource)/\($0)") }
    }.map(\.phrase)
    guard cluster != nil else { return phrases }
    if objects(.services).contains(where: { CoreV1.Service($0).spec.type == "LoadBalancer" }) {
      phrases.append(Self.loadBalancer)
    }
    let policies = GroupVersionResource(group: "networking.k8s.io", resource: "networkpolicies")
    if !objects(policies).isEmpty { phrases.append(Self.networkPlugin) }
    if objects(.namespaces).contains(where: \.meta.isBeingDeleted) {
      phrases.append(Self.aggregated)
    }
    return phrases
  }

  /// Names the unknown fields that the writes have added. A misspelled one is among them.
  func unknownFields(in written: [Event]) -> [String] {
    guard cluster?.isNewer == true else { return [] }
    func paths(_ value: [UInt8]?) -> Set<String> {
      guard let value, var object = try? JSONValue(parsing: value) else { return [] }
      // Every kind has these fields where a pod has them.
      let (version, kind) = (CoreV1.Pod(object).apiVersion, CoreV1.Pod(object).kind)
      guard
        let info = Catalogue.shared.resources.first(where: {
          $0.kind == kind && $0.apiVersion == version
        })
      else { return [] }
      return Set(FieldValidation.normalize(&object, typeName: info.typeName).unknown)
    }
    let added = written.filter { $0.kind == .put && $0.provenance.agent != Fork.componentAgent }
      .flatMap { paths($0.value).subtracting(paths($0.previous?.value)) }
    guard !added.isEmpty else { return [] }
    return [
      "fields that 1.\(ServerVersion.ownMinor) lacks; they are stored without validation: "
        + Set(added).sorted().joined(separator: ", ")
    ]
  }

  private var version: [String] {
    guard let version = cluster?.version, version.minor != ServerVersion.ownMinor else { return [] }
    return [
      "Kubernetes \(version); the fork has the fields, validation and controllers of "
        + "1.\(ServerVersion.ownMinor)"
    ]
  }

  private var nodeAutoscaler: [String] {
    let status = after.object(
      .configMaps, namespace: "kube-system", name: "cluster-autoscaler-status")
    let names =
      (status == nil ? [] : ["the cluster autoscaler"])
      + (after.contains(resource: "nodepools.karpenter.sh") ? ["Karpenter"] : [])
    return names.map { "\($0); it may add nodes for pods that stay Pending in the fork" }
  }
}
