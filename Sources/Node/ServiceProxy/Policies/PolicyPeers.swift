import JSONDocument
import KubernetesClient
import KubernetesCore
import PeerViews

/// Caches the pods and namespaces that the policies of a node's pods refer to.
///
/// Not thread-safe: it belongs to the task that writes the rules.
final class PolicyPeers {
  /// An informer that runs until it is released.
  private final class RunningInformer {
    let informer: Informer
    private let task: Task<Void, Never>

    init(_ informer: Informer, changed: @escaping @Sendable () -> Void) {
      // A server without peer views also sends the changes that leave the view the same.
      informer.addHandler { delta in
        if delta.old.map(withoutVersion) != delta.new.map(withoutVersion) { changed() }
      }
      self.informer = informer
      task = Task {
        await withDiscardingTaskGroup { group in
          group.addTask { await informer.run() }
          if (try? await informer.waitForSync()) != nil { changed() }
        }
      }
    }

    deinit { task.cancel() }
  }

  private let client: PeerViewClient
  private let keepsAddresses: Bool
  private let changed: @Sendable () -> Void
  private var podWatches: [PeerWatches.Pods: RunningInformer] = [:]
  private var namespaceWatch: RunningInformer?

  /// - Parameters:
  ///   - keepsAddresses: False for a simulated node, which caches only the names of pods.
  ///   - changed: Also called when a watch has synced.
  init(
    client: any KubernetesClient, keepsAddresses: Bool = true,
    changed: @escaping @Sendable () -> Void
  ) {
    self.client = PeerViewClient(client)
    self.keepsAddresses = keepsAddresses
    self.changed = changed
  }

  /// Starts the watches that the policies of the `own` pods need.
  ///
  /// Obsolete watches run until all needed ones have synced, so no peer is missing in between.
  /// That holds for at most one more set of watches.
  ///
  /// - Returns: Whether all peers are known.
  func watch(policies: [NetworkPolicy], own: [PolicyPod]) -> Bool {
    // Read first: a sync between this line and the next must not count.
    let knowsNamespaces = namespaceWatch?.informer.isSynced == true
    let wanted = PeerWatches(policies: policies, pods: own, namespaces: namespaces)
    if wanted.needsNamespaces, namespaceWatch == nil {
      namespaceWatch = RunningInformer(
        Informer(client: client, resource: PeerView.namespaces.resource), changed: changed)
    }
    for watch in wanted.pods where podWatches[watch] == nil { podWatches[watch] = start(watch) }
    let isKnown =
      (knowsNamespaces || !wanted.needsNamespaces)
      && wanted.pods.allSatisfy { podWatches[$0]?.informer.isSynced == true }
    let keepsObsolete = !isKnown && podWatches.count <= 2 * PeerWatches.maximumCount
    podWatches = podWatches.filter { watch, running in
      wanted.pods.contains(watch) || keepsObsolete && running.informer.isSynced
    }
    if !wanted.needsNamespaces { namespaceWatch = nil }
    return isKnown
  }

  /// Each pod once, in the newest version that a watch has delivered.
  var pods: [PolicyPod] {
    let pods = podWatches.values.flatMap { $0.informer.list().compactMap(PolicyPod.init) }
    return Array(
      Dictionary(pods.map { ($0.uid, $0) }) { $0.revision > $1.revision ? $0 : $1 }.values)
  }

  /// The labels of each namespace.
  var namespaces: [String: JSONObject] {
    let objects = namespaceWatch?.informer.list() ?? []
    return Dictionary(objects.map { ($0.meta.name, $0.meta.labelObject ?? JSONObject()) }) { $1 }
  }

  private func start(_ watch: PeerWatches.Pods) -> RunningInformer {
    let informer = Informer(
      client: client, resource: PeerView.pods.resource, namespace: watch.namespace,
      options: ListOptions(labelSelector: watch.labels)
    ) { [keepsAddresses] pod in
      guard !keepsAddresses else { return pod }
      let metadata = pod.meta
      return [
        "metadata": [
          "namespace": .string(metadata.namespace), "name": .string(metadata.name),
          "resourceVersion": .string(metadata.resourceVersion),
        ]
      ]
    }
    return RunningInformer(informer, changed: changed)
  }
}

private func withoutVersion(_ object: JSONValue) -> JSONValue {
  var object = object
  object.set(nil, at: "metadata", "resourceVersion")
  return object
}
