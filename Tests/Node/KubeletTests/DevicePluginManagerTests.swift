import Foundation
import KubernetesCore
import PluginProtocols
import Synchronization
import TestSupport
import Testing

@testable import Kubelet

@Suite struct DevicePluginManagerTests {
  private static let resource: String = DeviceSample.resource

  /// A kubelet's directory, and the plugins that serve in it over real sockets.
  private final class Node: Sendable {
    let directory: TemporaryDirectory
    let calls: Mutex<[String]> = Mutex([])
    /// The number of devices offered in each `GetPreferredAllocation`.
    let offers: Mutex<[Int]> = Mutex([])
    private let tasks: Mutex<[Task<Void, any Error>]> = Mutex([])

    init() throws { directory = try TemporaryDirectory() }

    var pods: String { "\(directory.path)/pods" }

    func stop() { for task in tasks.withLock({ $0 }) { task.cancel() } }

    func takeCalls() -> [String] { calls.withLock { exchange(&$0, with: []) } }

    func serve(_ server: PluginServer, at name: String) async -> PluginConnection {
      let task = await DeviceSample.serve(server, at: "\(directory.path)/\(name)")
      tasks.withLock { $0.append(task) }
      return PluginConnection(socket: "\(directory.path)/\(name)")
    }

    func startKubelet() async -> DevicePluginManager {
      let manager = DevicePluginManager(
        podsDirectory: pods, logger: DeviceSample.logger
      ) { DeviceSample.pod("a1", uid: $0) }
      let registration = DevicePluginRegistration(directory: directory.path, manager: manager)
      registration.removeSockets()
      _ = await serve(registration.server, at: "kubelet.sock")
      return manager
    }

    func register(_ resource: String, endpoint: String, version: String = "v1beta1") async throws {
      var request = DevicePlugin_RegisterRequest()
      (request.version, request.endpoint, request.resourceName) = (version, endpoint, resource)
      let _: DevicePlugin_Empty = try await PluginConnection(
        socket: "\(directory.path)/kubelet.sock"
      ).call("v1beta1.Registration", "Register", request, timeout: .seconds(60))
    }

    /// Registers a plugin with three devices that prefers the last. Finishing the result ends it.
    @discardableResult
    func startPlugin(
      for manager: DevicePluginManager, resource: String = resource, hangs: Bool = false
    ) async throws -> AsyncStream<Set<Int>>.Continuation {
      let (updates, unhealthy) = AsyncStream<Set<Int>>.makeStream()
      let service = DevicePluginClient.service
      var server = PluginServer()
      server.add(service, "GetDevicePluginOptions") { (_: DevicePlugin_Empty) in
        DevicePlugin_DevicePluginOptions.with {
          ($0.preStartRequired, $0.getPreferredAllocationAvailable) = (true, true)
        }
      }
      server.addStream(service, "ListAndWatch") {
        (_: DevicePlugin_Empty, send: (DevicePlugin_ListAndWatchResponse) async throws -> Void) in
        for await update in updates {
          var response = DevicePlugin_ListAndWatchResponse()
          response.devices = DeviceSample.devices(3, unhealthy: update).map { device in
            .with { ($0.id, $0.health) = (device.id, device.isHealthy ? "Healthy" : "Unhealthy") }
          }
          try await send(response)
        }
      }
      server.add(service, "GetPreferredAllocation") {
        (request: DevicePlugin_PreferredAllocationRequest) in
        let offered = request.containerRequests.map(\.availableDeviceIds.count)
        self.offers.withLock { $0 += offered }
        var response = DevicePlugin_PreferredAllocationResponse()
        response.containerResponses = request.containerRequests.map { container in
          .with { $0.deviceIds = container.availableDeviceIds.reversed() }
        }
        return response
      }
      server.add(service, "Allocate") { (request: DevicePlugin_AllocateRequest) in
        let ids = request.containerRequests.flatMap(\.devicesIds).joined(separator: "+")
        self.calls.withLock { $0.append("Allocate \(ids)") }
        if hangs { await Signal().wait() }
        var response = DevicePlugin_AllocateResponse()
        response.containerResponses = [.with { $0.envs = ["IDS": ids] }]
        return response
      }
      server.add(service, "PreStartContainer") { (request: DevicePlugin_PreStartContainerRequest) in
        self.calls.withLock { $0.append("PreStart \(request.devicesIds.joined(separator: "+"))") }
        return DevicePlugin_PreStartContainerResponse()
      }
      let endpoint = "\(UUID()).sock"
      _ = await serve(server, at: endpoint)
      unhealthy.yield([])
      try await register(resource, endpoint: endpoint)
      try await eventually { manager.state.presence[resource] == .present }
      return unhealthy
    }
  }

  /// Allocates a pod's devices, and returns those of its first container.
  private func start(
    _ uid: String, _ manager: DevicePluginManager, resource: String = resource,
    container: String? = nil
  ) async throws -> String? {
    let pod = DeviceSample.pod("a1", uid: uid, resource: resource)
    try await manager.allocate(for: pod, container: container) { _ in }
    return manager.edits(for: "c0", of: uid).environment["IDS"]
  }

  @Test func allocationsSurviveARestartAndAReboot() async throws {
    let node = try Node()
    defer { node.stop() }
    var manager = await node.startKubelet()
    try await node.startPlugin(for: manager)
    #expect(try await start("a", manager) == "d2")
    try await manager.preStart("c0", of: "a") { _ in }
    #expect(node.takeCalls() == ["Allocate d2", "PreStart d2"])

    manager = await node.startKubelet()
    #expect(PluginSocket.all(in: node.directory.path).count == 1, "the plugin's socket is removed")
    #expect(try await start("a", manager, container: "c0") == "d2")
    #expect(
      await DeviceSample.failure { _ = try await start("b", manager) }.contains("not registered"))
    #expect(
      await DeviceSample.failure { try await manager.preStart("c0", of: "a") { _ in } }
        .contains("not registered"))
    try await node.startPlugin(for: manager)
    #expect(try await start("b", manager) == "d1")
    try await manager.release("a")
    #expect(node.takeCalls() == ["Allocate d1"])

    manager = await node.startKubelet()
    try await node.startPlugin(for: manager)
    #expect(try await start("c", manager) == "d2")
    #expect(try await start("b", manager) == "d1")
    #expect(node.takeCalls() == ["Allocate d2", "Allocate d1"])
  }

  @Test func healthAndDeparturesChangeTheCounts() async throws {
    let node = try Node()
    defer { node.stop() }
    let manager = await node.startKubelet()
    let old = try await node.startPlugin(for: manager)
    let plugin = try await node.startPlugin(for: manager)
    old.finish()
    plugin.yield([2])
    func count() -> DeviceCapacity.Count? { manager.state.capacity.counts[Self.resource] }
    try await eventually { count() == .init(capacity: 3, allocatable: 2) }
    #expect(try await start("a", manager) == "d1")
    plugin.finish()
    try await eventually { count() == .init(capacity: 3, allocatable: 0) }
  }

  @Test func aHangingPluginDelaysOnlyItsPods() async throws {
    let node = try Node()
    defer { node.stop() }
    let manager = await node.startKubelet()
    try await node.startPlugin(for: manager, resource: "example.com/slow", hangs: true)
    try await node.startPlugin(for: manager)
    let slow = Task { try await start("slow", manager, resource: "example.com/slow") }
    try await eventually { node.takeCalls() == ["Allocate d2"] }
    #expect(try await start("a", manager) == "d2")
    slow.cancel()
    #expect(
      await DeviceSample.failure { _ = try await slow.value }
        .hasPrefix("Allocate of device plugin example.com/slow failed"))
  }

  @Test func podsThatStartTogetherGetAPreferenceInTurn() async throws {
    let node = try Node()
    defer { node.stop() }
    let manager = await node.startKubelet()
    try await node.startPlugin(for: manager)
    let starts = ["a", "b", "c"].map { uid in Task { try await start(uid, manager) } }
    for task in starts { _ = try await task.value }
    #expect(node.offers.withLock { $0 } == [3, 2, 1])
  }

  @Test func aLostCheckpointBlocksItsResourceUntilThePodEnds() async throws {
    let node = try Node()
    defer { node.stop() }
    try FileManager.default.createDirectory(
      atPath: "\(node.pods)/a", withIntermediateDirectories: true)
    try Data("?".utf8).write(to: URL(fileURLWithPath: "\(node.pods)/a/devices.checkpoint"))
    let manager = await node.startKubelet()
    try await node.startPlugin(for: manager)
    try await node.startPlugin(for: manager, resource: "example.com/other")
    #expect(
      await DeviceSample.failure { _ = try await start("b", manager) }
        .contains("a/devices.checkpoint and its copy are corrupt"))
    #expect(try await start("c", manager, resource: "example.com/other") == "d2")
    try await manager.release("a")
    #expect(try await start("b", manager) == "d2")
  }

  @Test(arguments: [
    ("gpu", "p.sock", "v1beta1", "resource name"),
    ("kubernetes.io/gpu", "p.sock", "v1beta1", "resource name"),
    ("example.com/a,b", "p.sock", "v1beta1", "resource name"),
    ("example.com/gpu", "a/../p.sock", "v1beta1", "endpoint"),
    ("example.com/gpu", "p.sock", "v1alpha", "API versions"),
  ])
  func anInvalidRegistrationIsRejected(
    name: String, endpoint: String, version: String, cause: String
  ) async throws {
    let node = try Node()
    defer { node.stop() }
    let manager = await node.startKubelet()
    let failure = await DeviceSample.failure {
      try await node.register(name, endpoint: endpoint, version: version)
    }
    #expect(failure.contains("InvalidArgument desc = \(cause)"))
    #expect(manager.state.presence.isEmpty)
  }

  @Test func thePodResourcesAPIListsDevices() async throws {
    let node = try Node()
    defer { node.stop() }
    let manager = await node.startKubelet()
    try await node.startPlugin(for: manager).yield([0])
    try await eventually { manager.state.capacity.counts[Self.resource]?.allocatable == 2 }
    let pod = DeviceSample.pod("i1 s1 a1", uid: "web")
    try await manager.allocate(for: pod, container: nil) { _ in }
    let claims = ClaimManager(
      podsDirectory: node.pods, drivers: DRADrivers(), logger: DeviceSample.logger,
      fetch: { _, _ in throw CancellationError() }, findPod: { _ in nil })
    let api = await node.serve(
      PodResourcesService(plugins: manager, claims: claims) { [pod] }.server, at: "pods.sock")
    let (service, timeout) = (PodResourcesService.service, Duration.seconds(60))

    let list: PodResources_ListPodResourcesResponse = try await api.call(
      service, "List", PodResources_ListPodResourcesRequest(), timeout: timeout)
    let containers = list.podResources.flatMap(\.containers)
    #expect(
      containers.map { [$0.name] + $0.devices.flatMap(\.deviceIds) } == [
        ["c1", "d2"], ["c2", "d1"],
      ])
    let allocatable: PodResources_AllocatableResourcesResponse = try await api.call(
      service, "GetAllocatableResources", PodResources_AllocatableResourcesRequest(),
      timeout: timeout)
    #expect(allocatable.devices.flatMap(\.deviceIds) == ["d1", "d2"])
    func get(_ name: String) async throws -> PodResources_GetPodResourcesResponse {
      var request = PodResources_GetPodResourcesRequest()
      (request.podNamespace, request.podName) = ("default", name)
      return try await api.call(service, "Get", request, timeout: timeout)
    }
    #expect(try await [get("web").podResources] == list.podResources)
    #expect(await DeviceSample.failure { _ = try await get("other") }.contains("not found"))
  }
}
