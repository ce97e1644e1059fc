import ClusterConfiguration
import HostEnrollment

/// An add-on that a node awaits. The user installs it after `init`, so it is not an error.
enum PendingAddOn: Sendable, Hashable {
  case networkPlugin
  case cloudController

  /// Returns the add-ons that the node in a `status` response awaits.
  static func all(in status: HostResponse, network: NetworkSettings) -> [PendingAddOn] {
    var pending: [PendingAddOn] = []
    // The reason of CRI's `NetworkReady` condition, which the kubelet quotes.
    let lacksPlugin = status.nodeNotReady?.contains("NetworkPluginNotReady") == true
    if lacksPlugin, network.disabled.contains(.network) { pending.append(.networkPlugin) }
    if status.nodeAwaitsCloudProvider == true { pending.append(.cloudController) }
    return pending
  }

  /// The node's state and the next step.
  var advice: String {
    switch self {
    case .networkPlugin:
      """
      The built-in pod network is disabled, so the node is NotReady until a CNI plugin writes its
      configuration on this host. Apply the plugin's manifest unless the cluster already has it.
      """
    case .cloudController:
      """
      The node has the taint node.cloudprovider.kubernetes.io/uninitialized until a cloud controller
      manager initializes it. Deploy one unless the cluster already has it.
      """
    }
  }
}
