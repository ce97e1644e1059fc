import ClusterReader
import Keyspace
import KubernetesClient
import KubernetesCore
import SecretEncryption

extension PastState {
  /// Takes the present state of a cluster that has no history API.
  public init(_ cluster: ListedCluster, showsSecrets: Bool) {
    let withheld = cluster.omissions.filter { !$0.isWholeAPI }
    self.init(
      revision: cluster.revision, withheldResources: withheld.map(\.resource),
      namespace: cluster.namespace)
    foreign = ForeignCluster(version: cluster.version, served: cluster.served)
    failedLists = Set(withheld.filter { $0.cause != .forbidden }.map(\.resource))
    for entry in cluster.entries + cluster.outlines {
      add(entry, redacts: !showsSecrets && entry.key.hasPrefix(SecretCipher.prefix))
    }
    if let namespace {
      notes.append("You may not list pods in all namespaces, so only \(namespace) was read.")
    }
    noteForbidden(cluster.omissions.filter { $0.cause == .forbidden }.map(\.resource))
    notes += cluster.omissions.compactMap(Self.note)
    for list in cluster.lists where !list.droppedFields.isEmpty {
      notes.append(
        "Fields of \(list.resource) that Kubernetes 1.\(ServerVersion.ownMinor) lacks are left "
          + "out: \(list.droppedFields.keys.sorted().prefix(8).joined(separator: ", ")).")
    }
  }

  private static func note(for omission: Omission) -> String? {
    switch omission.cause {
    case .forbidden, .aggregated(isAvailable: true): nil
    case .notServed: "The CRD \(omission.resource) serves no version, so its objects are left out."
    case .aggregated: "The aggregated API \(omission.resource) is unavailable."
    case .unavailable(let message):
      "\(omission.resource) cannot be read and is left out: \(message)"
    case .unsupported(let version, let count):
      "Taffrail cannot hold \(omission.resource) of \(version), so they are left out (\(count))."
    }
  }
}
