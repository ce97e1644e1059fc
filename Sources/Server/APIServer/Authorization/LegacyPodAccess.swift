import JSONDocument
import Keyspace
import KubernetesCore
import PeerViews

/// The permission of kubelets without peer views to list all pods and namespaces. Pure.
///
/// A node writes its own Node object, so that alone cannot decide. Once no node needs the
/// permission, the servers store a marker that no API request can remove.
enum LegacyPodAccess {
  /// Under `allocations/`, which every release treats as internal.
  static let revocationKey: Key = Key("allocations/peerviews")

  static func isGranted(to node: String, in state: any KeyspaceReader) -> Bool {
    guard state.get(revocationKey) == nil,
      let entry = state.get(Key(resource: "nodes", group: "", namespace: "", name: node))
    else { return false }
    return isNeeded(by: entry) == true
  }

  /// Whether the marker is absent, a kubelet has reported, and none needs the permission.
  ///
  /// - Parameter enforcesPolicies: False if the cluster's kubelets leave NetworkPolicies to others.
  static func shouldRevoke(in state: any KeyspaceReader, enforcesPolicies: Bool) -> Bool {
    guard state.get(revocationKey) == nil else { return false }
    var shouldRevoke = false
    let prefix = PeerView.nodes.prefix
    state.forEach(from: prefix, to: prefix.prefixEnd) { entry in
      guard let isNeeded = isNeeded(by: entry) else { return true }
      shouldRevoke = !(isNeeded && enforcesPolicies)
      return shouldRevoke
    }
    return shouldRevoke
  }

  /// Whether the marker is absent and no Node exists, as in a new cluster.
  static func isUnused(in state: any KeyspaceReader) -> Bool {
    state.get(revocationKey) == nil
      && state.entries(prefix: PeerView.nodes.prefix, limit: 1).isEmpty
  }

  /// Returns nil for a Node whose kubelet has not reported a status.
  private static func isNeeded(by entry: Entry) -> Bool? {
    guard let node = (try? JSONValue(parsing: entry.value)).map({ CoreV1.Node($0) }),
      !node.status.nodeInfo.kubeletVersion.isEmpty
    else { return nil }
    return node.status.nodeInfo.kubeletVersion.contains("+taffrail")
      && node.metadata.label("taffrail.dev/hollow") == nil
      && !node.status.declaredFeatures.contains(PeerView.nodeFeature)
  }
}
