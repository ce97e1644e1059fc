import KubernetesClient
import Logging

/// The node's CSI drivers and their volumes.
struct NodeStorage: Sendable {
  let pluginHandlers: [any PluginHandler] = []
  let volumePlugins: [any VolumePlugin] = []

  init(
    configuration: KubeletConfiguration, client: any KubernetesClient, informers: NodeInformers,
    objects: ReferencedObjects, events: PodEvents, metrics: KubeletMetrics, logger: Logger
  ) {}

  /// Runs until cancelled.
  func run() async { await Signal().wait() }
}
