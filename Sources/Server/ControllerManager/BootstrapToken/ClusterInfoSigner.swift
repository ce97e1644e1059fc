import KubernetesClient
import KubernetesCore

/// Keeps the signatures of `cluster-info` those of the bootstrap tokens that there are.
struct ClusterInfoSigner: Sendable {
  private let context: ControllerContext
  private let information: Informer
  private let tokens: Informer
  private let queue = WorkQueue<ObjectKey>()

  @Sendable static func make(_ context: ControllerContext) -> @Sendable () async -> Void {
    let signer = ClusterInfoSigner(context)
    return { await signer.run() }
  }

  private init(_ context: ControllerContext) {
    self.context = context
    information = Informer(
      client: context.client, resource: .configMaps, namespace: ClusterInfo.namespace,
      options: ListOptions(fieldSelector: "metadata.name=\(ClusterInfo.name)"))
    tokens = Informer(
      client: context.client, resource: .secrets, namespace: "kube-system",
      options: ListOptions(fieldSelector: "type=bootstrap.kubernetes.io/token"))
    let queue = queue
    let key = ObjectKey(namespace: ClusterInfo.namespace, name: ClusterInfo.name)
    for informer in [information, tokens] {
      informer.addHandler { delta in queue.add(key, cause: delta.revision) }
      context.informers.include(informer)
    }
  }

  private func run() async {
    // With half of the tokens the signatures of the others would go.
    guard (try? await tokens.waitForSync()) != nil else { return }
    await context.run(queue, workers: 1, reconcile: reconcile)
  }

  @Sendable private func reconcile(_ key: ObjectKey) async throws -> Requeue? {
    guard let object = information[key],
      let signed = ClusterInfo.signed(
        object, tokens: tokens.list(), nowSeconds: Timestamp.now.seconds)
    else { return nil }
    _ = try await ignoringNotFound {
      try await context.client.update(
        .configMaps, namespace: key.namespace, name: key.name, object: signed)
    }
    return nil
  }
}
