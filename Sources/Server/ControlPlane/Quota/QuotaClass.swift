import JSONDocument
import Keyspace
import KubernetesCore

/// Whether a quota may reject a write. Pure.
enum QuotaClass: Sendable, Hashable {
  /// Keeps the cluster alive, or is a step towards deleting objects.
  case exempt
  /// Creates an object that a replacement pod or node needs.
  case replacement
  case ordinary

  private static let exemptSubresources: Set<String> = [
    "approval", "binding", "eviction", "finalize", "scale", "status",
  ]
  /// The prefixes of the users that the control plane and the kubelets write as.
  private static let components: [String] = [
    "system:kube-", "system:node:", "system:serviceaccount:kube-system:",
  ]
  private static let ownUsers: [String] = ["system:apiserver", "system:taffrail:"]
  private static let leases: Key = Key("leases.coordination.k8s.io/")
  private static let nodes: Key = Key("nodes/")
  private static let pods: Key = Key("pods/")
  /// The resources that components create for a pod or a node.
  private static let supporting: [Key] = [
    pods, nodes, Key("certificatesigningrequests.certificates.k8s.io/"),
    Key("csinodes.storage.k8s.io/"), Key("endpoints/"), Key("endpointslices.discovery.k8s.io/"),
    Key("resourceclaims.resource.k8s.io/"), Key("volumeattachments.storage.k8s.io/"),
  ]

  /// Classifies a transaction by its first mutation, which writes the request's own object.
  init(_ transaction: Transaction, in state: any KeyspaceReader) {
    let (user, source) = (transaction.provenance.user, transaction.provenance)
    guard case .put(let key, let value, _)? = transaction.mutations.first,
      !source.verb.hasPrefix("delete"), !Self.exemptSubresources.contains(source.subresource),
      !Self.ownUsers.contains(where: user.hasPrefix), !key.hasPrefix(ClusterFeatures.prefix)
    else {
      self = .exempt
      return
    }
    let isComponent = Self.components.contains(where: user.hasPrefix)
    func object() -> JSONValue { (try? JSONValue(parsing: value)) ?? .null }
    if state.get(key) != nil {
      let isExempt =
        isComponent || key.hasPrefix(Self.leases) || key.hasPrefix(Self.nodes)
        || MetaV1.ObjectMeta(object()["metadata"] ?? .null).deletionTimestamp != nil
      self = isExempt ? .exempt : .ordinary
    } else {
      let isReplacement =
        key.hasPrefix(Self.leases) || isComponent && Self.supporting.contains(where: key.hasPrefix)
        || key.hasPrefix(Self.pods) && object().meta.controller != nil
      // Freeing space needs the controller manager, whose Lease comes with a fence.
      let isElection = transaction.mutations.contains { $0.key.hasPrefix(ClusterFeatures.prefix) }
      self = isElection ? .exempt : isReplacement ? .replacement : .ordinary
    }
  }
}
