import ContainerRuntime

/// The CRI calls.
extension FakeRuntime: RuntimeService {
  private func call<Response>(write: String? = nil, _ effect: () async throws -> Response)
    async throws -> Response
  {
    do {
      return try await world.call(
        write: write, errors: .runtimeErrors, delays: .runtimeDelays,
        failures: (error(.other, "failed"), error(.deadlineExceeded, "timed out"))
      ) {
        guard world.now >= outageEnd else { throw error(.unavailable, "connection refused") }
        return try await effect()
      }
    } catch is CancellationError {
      throw error(.cancelled, "cancelled")
    }
  }

  private func error(_ code: ContainerRuntimeError.Code, _ message: String)
    -> ContainerRuntimeError
  {
    let code = code == .notFound && has(.untypedErrors) ? .other : code
    return ContainerRuntimeError(code: code, operation: "CRI", message: message)
  }

  private func ordered<Entry>(_ entries: [Entry]) -> [Entry] {
    has(.newestFirst) ? entries.reversed() : entries
  }

  func watchEvents(changed: @escaping @Sendable () -> Void) async throws {
    if has(.noEvents) { throw error(.unimplemented, "unknown service") }
    while world.now >= outageEnd {
      let seen = eventCount
      try await events.wait { eventCount != seen }
      changed()
    }
    throw error(.unavailable, "connection refused")
  }

  private func container(_ id: String) throws -> Instance {
    guard let instance = containers.first(where: { $0.status.id == id }) else {
      throw error(.notFound, "container \(id) not found")
    }
    return instance
  }

  private func unexpected(_ method: String = #function) -> ContainerRuntimeError {
    world.require(false, "the fake runtime does not serve \(method); add it")
    return error(.other, "unimplemented")
  }

  // MARK: Sandboxes

  /// As Docker's runtime, which lists a sandbox as ready while it sets up the network.
  private func reportsAddressLate(_ sandbox: PodSandbox) -> Bool {
    has(.lateAddresses) || sandbox.id.hasSuffix("3")
  }

  func runPodSandbox(_ config: PodSandboxConfig, handler: String) async throws -> String {
    try await call(write: "RunPodSandbox \(config.metadata.uid)") {
      guard !sandboxes.contains(where: { $0.metadata == config.metadata }) else {
        throw error(.alreadyExists, "the sandbox name is reserved")
      }
      let number = nextID()
      var sandbox = PodSandbox()
      (sandbox.id, sandbox.metadata) = ("sandbox-\(number)", config.metadata)
      (sandbox.labels, sandbox.annotations) = (config.labels, config.annotations)
      (sandbox.state, sandbox.createdAt) = (.sandboxReady, timestamp)
      world.trace("runtime: run \(sandbox.id) of \(config.metadata.uid)")
      world.invariants.willRun(sandbox)
      sandboxes.append(sandbox)
      addresses[sandbox.id] = "10.0.\(number / 256).\(number % 256)"
      if reportsAddressLate(sandbox) { try await Task.sleep(for: .seconds(2)) }
      return sandbox.id
    }
  }

  func stopPodSandbox(id: String) async throws {
    try await call(write: "StopPodSandbox \(id)") { stopSandbox(id) }
  }

  func removePodSandbox(id: String) async throws {
    try await call(write: "RemovePodSandbox \(id)") {
      world.require(
        !has(.noImplicitStop) || addresses[id] == nil, "\(id) is removed and leaks its address")
      stopSandbox(id)
      world.trace("runtime: remove \(id)")
      containers.removeAll { $0.sandboxID == id }
      sandboxes.removeAll { $0.id == id }
    }
  }

  private func stopSandbox(_ id: String) {
    if isReady(id) { world.trace("runtime: stop \(id)") }
    for instance in running where instance.sandboxID == id { kill(instance) }
    markNotReady(id)
    addresses[id] = nil
  }

  func podSandboxStatus(id: String) async throws -> PodSandboxStatus {
    try await call {
      guard let sandbox = sandboxes.first(where: { $0.id == id }) else {
        throw error(.notFound, "sandbox \(id) not found")
      }
      var status = PodSandboxStatus()
      (status.id, status.state, status.network.ip) = (id, sandbox.state, addresses[id] ?? "")
      if reportsAddressLate(sandbox), timestamp < sandbox.createdAt + 2_000_000_000 {
        status.network.ip = ""
      }
      return status
    }
  }

  func listPodSandboxes(podUID: String?) async throws -> [PodSandbox] {
    try await call { ordered(sandboxes).filter { podUID == nil || $0.metadata.uid == podUID } }
  }

  // MARK: Containers

  func createContainer(
    _ config: ContainerConfig, in sandbox: String, _ sandboxConfig: PodSandboxConfig
  ) async throws -> String {
    let uid = sandboxConfig.metadata.uid
    return try await call(write: "CreateContainer \(uid)/\(config.metadata.name)") {
      guard let pod = world.pods[uid], sandboxes.contains(where: { $0.id == sandbox }) else {
        throw error(.notFound, "sandbox \(sandbox) not found")
      }
      guard !containers.contains(where: { $0.pod === pod && $0.config.metadata == config.metadata })
      else { throw error(.alreadyExists, "the container name is reserved") }
      let instance = Instance(
        id: "container-\(nextID())", pod: pod, sandboxID: sandbox, config: config)
      (instance.status.state, instance.status.createdAt) = (.containerCreated, timestamp)
      instance.status.logPath = "\(sandboxConfig.logDirectory)/\(config.logPath)"
      world.trace("runtime: create \(instance)")
      containers.append(instance)
      pod.instances.append(instance)
      return instance.status.id
    }
  }

  func startContainer(id: String) async throws {
    try await call(write: "StartContainer \(id)") {
      let instance = try container(id)
      guard instance.status.state == .containerCreated else {
        throw error(.other, "the container is not in the created state")
      }
      guard isReady(instance.sandboxID), !world.injects(.crashes, percent: 3) else {
        world.trace("runtime: \(instance) fails to start")
        (instance.status.state, instance.status.exitCode) = (.containerExited, 128)
        (instance.status.finishedAt, instance.status.reason) = (timestamp, "StartError")
        throw error(.other, "failed to create the task")
      }
      launch(instance)
    }
  }

  func stopContainer(id: String, timeoutSeconds: Int) async throws {
    try await call(write: "StopContainer \(id)") {
      guard let instance = try? container(id) else { return }
      terminate(instance)
      try await exits.wait(atMost: .seconds(timeoutSeconds)) { !instance.isRunning }
      kill(instance)
    }
  }

  func removeContainer(id: String) async throws {
    try await call(write: "RemoveContainer \(id)") {
      guard let instance = try? container(id) else { return }
      world.trace("runtime: remove \(instance)")
      kill(instance)
      containers.removeAll { $0 === instance }
    }
  }

  func listContainers(podUID: String?) async throws -> [Container] {
    try await call {
      ordered(containers).filter { podUID == nil || $0.pod.uid == podUID }.map { instance in
        let (status, config) = (instance.status, instance.config)
        var listed = Container()
        (listed.id, listed.podSandboxID) = (status.id, instance.sandboxID)
        (listed.metadata, listed.image) = (config.metadata, config.image)
        (listed.labels, listed.annotations) = (config.labels, config.annotations)
        (listed.state, listed.createdAt) = (status.state, status.createdAt)
        if has(.coarseTimes) { listed.createdAt -= listed.createdAt % 1_000_000_000 }
        return listed
      }
    }
  }

  func containerStatus(id: String) async throws -> ContainerStatus {
    try await call {
      var status = try container(id).status
      if has(.noResources) { status.clearResources() }
      return status
    }
  }

  func updateContainerResources(id: String, _ resources: LinuxContainerResources) async throws {
    try await call(write: "UpdateContainerResources \(id)") {
      try container(id).status.resources.linux = resources
    }
  }

  func reopenContainerLog(id: String) async throws { try await call { openLog(try container(id)) } }

  func execSync(id: String, command: [String], timeoutSeconds: Int) async throws
    -> ExecSyncResponse
  {
    try await call {
      let instance = try container(id)
      try await Task.sleep(for: world.duration(milliseconds: 0..<900))
      guard instance.isRunning else { throw error(.other, "the container is not running") }
      var response = ExecSyncResponse()
      response.exitCode = instance.isUnhealthy ? 1 : 0
      return response
    }
  }

  // MARK: Images

  func imageStatus(_ image: String) async throws -> Image? {
    try await call { images.contains(image) ? .with { $0.id = image } : nil }
  }

  func listImages() async throws -> [Image] {
    try await call { images.sorted().map { name in .with { $0.id = name } } }
  }

  func pullImage(_ image: String, credentials: RegistryLogin?, sandbox: PodSandboxConfig)
    async throws -> String
  {
    try await call(write: "PullImage \(image)") {
      try await Task.sleep(for: world.duration(milliseconds: 0..<2_000))
      return images.insert(image).memberAfterInsert
    }
  }

  // MARK: Runtime

  func usesSystemdCgroups() async throws -> Bool? { try await call { false } }
  func features() async throws -> RuntimeFeatures { try await call { RuntimeFeatures() } }

  nonisolated func version() -> RuntimeVersion { RuntimeVersion(name: "fake", version: "1") }
  func readiness() throws -> String? { throw unexpected() }
  func updatePodRanges(_ ranges: [String]) throws { throw unexpected() }
  func statusInfo() throws -> [String: String] { throw unexpected() }
  func listContainerStats() throws -> [ContainerStats] { throw unexpected() }
  func attach(id: String, streams: ContainerStreams) throws -> String { throw unexpected() }
  func portForward(sandbox: String, ports: [Int32]) throws -> String { throw unexpected() }
  func removeImage(_ id: String) throws { throw unexpected() }
  func imageFolder() throws -> String? { throw unexpected() }

  func exec(id: String, command: [String], streams: ContainerStreams) throws -> String {
    throw unexpected()
  }
}
