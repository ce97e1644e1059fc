import KubernetesClient
import KubernetesCore

/// The watches of a kubelet's pod network and NetworkPolicy enforcement.
struct HollowPeers: Sendable {
  private let client: DiscardingClient
  private let policies: Informer
  private let changed: Signal = Signal()
  let nodes: Informer

  init(client base: HTTPSClient) {
    client = DiscardingClient(base: base, discarded: [.nodes, .pods, .namespaces])
    nodes = Informer(client: client, resource: .nodes)
    policies = Informer(
      client: base,
      resource: GroupVersionResource(group: "networking.k8s.io", resource: "networkpolicies"))
    policies.addHandler { [changed] _ in changed.set() }
  }

  /// Runs until cancelled. Pods and namespaces are watched while a NetworkPolicy exists.
  func run() async {
    await withDiscardingTaskGroup { group in
      group.addTask { await nodes.run() }
      group.addTask { await policies.run() }
      while !Task.isCancelled {
        await wait(untilPoliciesExist: true)
        await withDiscardingTaskGroup { peers in
          peers.addTask { await Informer(client: client, resource: .pods).run() }
          peers.addTask { await Informer(client: client, resource: .namespaces).run() }
          await wait(untilPoliciesExist: false)
          peers.cancelAll()
        }
      }
    }
  }

  private func wait(untilPoliciesExist exist: Bool) async {
    while !Task.isCancelled, policies.list().isEmpty == exist { await changed.wait() }
  }
}
