import ContainerRuntime
import JSONDocument
import KubernetesClient
import KubernetesCore
import Logging
import PluginProtocols

/// The node's device plugins and DRA drivers.
///
/// Plugins are called only from the operation of the pod that needs them, so one that hangs delays
/// no other pod.
struct NodeDevices: Sendable {
  private static let expiryInterval: Duration = .seconds(10)

  let plugins: DevicePluginManager
  private let claims: ClaimManager
  private let registration: DevicePluginRegistration
  private let cleaner: ResourceSliceCleaner
  private let paths: KubeletPaths
  private let runtime: any RuntimeService
  private let knownNode: @Sendable () -> JSONValue?
  private let events: PodEvents
  private let logger: Logger

  init(
    configuration: KubeletConfiguration, client: any KubernetesClient, runtime: any RuntimeService,
    informers: NodeInformers, events: PodEvents, logger: Logger
  ) {
    (self.runtime, self.events, self.logger) = (runtime, events, logger)
    (paths, knownNode) = (configuration.paths, informers.ownNode)
    let pods = String(configuration.podDirectory("").dropLast())
    let findPod: @Sendable (String) -> PodSpecification? = { uid in
      informers.pods.list().first { $0.meta.uid == uid }.map { PodSpecification($0) }
    }
    let drivers = DRADrivers()
    plugins = DevicePluginManager(podsDirectory: pods, logger: logger, findPod: findPod)
    claims = ClaimManager(
      podsDirectory: pods, drivers: drivers, logger: logger,
      fetch: {
        ResourceV1.ResourceClaim(try await client.get(.resourceClaims, namespace: $0, name: $1))
      }, findPod: findPod)
    registration = DevicePluginRegistration(directory: paths.devicePlugins, manager: plugins)
    cleaner = ResourceSliceCleaner(
      nodeName: configuration.nodeName, client: client, drivers: drivers, logger: logger)
  }

  var pluginHandlers: [any PluginHandler] { [registration, cleaner.drivers] }

  /// Serves the device plugins' registration socket and the pod resources API until cancelled.
  func serve(pods: PodAllocations) async {
    registration.removeSockets()
    let podResources = PodResourcesService(plugins: plugins, claims: claims) { await pods.admitted }
    await withDiscardingTaskGroup { group in
      group.addTask { await serve(registration.server, at: registration.socket) }
      group.addTask { await serve(podResources.server, at: "\(paths.podResources)/kubelet.sock") }
    }
  }

  /// Expires the devices and ResourceSlices of absent plugins until cancelled.
  func run(pods: PodAllocations) async {
    await withDiscardingTaskGroup { group in
      group.addTask { await cleaner.run() }
      while await Tick.next(Self.expiryInterval) {
        guard plugins.state.presence.values.contains(where: { $0 != .present }) else { continue }
        let needed = await pods.admitted.flatMap(DeviceRequest.all(of:)).map(\.resource)
        plugins.expire(node: knownNode().map(CoreV1.Node.init(_:)), needed: Set(needed))
      }
    }
    plugins.disconnectAll()
  }

  /// Returns the Node with the device counts that admission checks.
  func admissionView(of node: JSONValue) -> JSONValue {
    plugins.adopt(CoreV1.Node(node))
    return plugins.state.admissionView(of: CoreV1.Node(node)).json
  }

  /// Allocates a pod's devices and prepares its claims. None of its containers may be running.
  func prepareSandbox(of pod: PodSpecification) async throws(PodError) {
    adoptKnownNode()
    do { try await plugins.allocate(for: pod, container: nil, report: reporter(pod)) } catch {
      throw PodError("FailedAllocateDevices", "Failed to allocate devices: \(error)")
    }
    guard !PodClaims(pod: pod.view).isEmpty else { return }
    do { try await claims.prepare(pod.view, report: reporter(pod)) } catch {
      throw PodError(
        "FailedPrepareDynamicResources", "Failed to prepare dynamic resources: \(error)")
    }
  }

  /// Returns the environment variables of a container's devices, allocating any that it lacks.
  func environment(for container: String, of pod: PodSpecification) async throws -> [String: String]
  {
    adoptKnownNode()
    try await plugins.allocate(for: pod, container: container, report: reporter(pod))
    return plugins.edits(for: container, of: pod.view.metadata.uid).environment
  }

  /// Returns the edits for a container that is about to be created, after `PreStartContainer`.
  ///
  /// - Throws: Also if the runtime would ignore the container's CDI devices.
  func prepareContainer(_ container: PodSpecification.Container, of pod: PodSpecification)
    async throws -> ContainerEdits
  {
    let uid = pod.view.metadata.uid
    var edits = plugins.edits(for: container.name, of: uid)
    edits.cdiDevices += try await claims.cdiDevices(
      for: container.view, of: pod.view, report: reporter(pod))
    if let first = edits.allCDIDevices.first,
      let obstacle = CDISupport.obstacle(
        runtime: try await runtime.version(),
        configuration: try await runtime.statusInfo()["config"])
    {
      throw DeviceError("cannot inject CDI device \(first.prefix(200)): \(obstacle)")
    }
    try await plugins.preStart(container.name, of: uid, report: reporter(pod))
    return edits
  }

  func isHeld(by uid: String) async -> Bool {
    plugins.holdsDevices(uid) ? true : await claims.holdsClaims(uid)
  }

  /// Releases the devices and claims of a pod whose containers have all stopped.
  func release(_ pod: PodSpecification) async throws(PodError) {
    let uid = pod.view.metadata.uid
    do { try await plugins.release(uid) } catch {
      throw PodError("FailedReleaseDevices", "Failed to release devices: \(error)")
    }
    do { try await claims.release(uid, report: reporter(pod)) } catch {
      throw PodError(
        "FailedUnprepareDynamicResources", "Failed to unprepare dynamic resources: \(error)")
    }
  }

  private func adoptKnownNode() {
    if let node = knownNode() { plugins.adopt(CoreV1.Node(node)) }
  }

  private func reporter(_ pod: PodSpecification) -> DeviceCall.Reporter {
    // An orphan that is known only by its directory has no name to record an Event for.
    { [events] in if !pod.view.metadata.name.isEmpty { events.warn(pod, "WaitingForDevices", $0) } }
  }

  private func serve(_ server: @autoclosure () -> PluginServer, at socket: String) async {
    while !Task.isCancelled {
      do { try await server().run(socket: socket) } catch { logger.error("\(error.message)") }
      try? await Task.sleep(for: .seconds(5))
    }
  }
}
