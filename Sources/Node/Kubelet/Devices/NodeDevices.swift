import ContainerRuntime
import KubernetesClient
import Logging

/// The node's device plugins and DRA drivers.
struct NodeDevices: Sendable {
  let pluginHandlers: [any PluginHandler] = []

  init(
    configuration: KubeletConfiguration, client: any KubernetesClient, runtime: any RuntimeService,
    informers: NodeInformers, events: PodEvents, logger: Logger
  ) {}

  /// Runs until cancelled.
  func run() async { await Signal().wait() }
}
