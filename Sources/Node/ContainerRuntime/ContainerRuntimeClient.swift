import ConnectionSupport
import Foundation
import GRPCCore
import GRPCNIOTransportHTTP2Posix
import GRPCProtobuf
import NIOCore
import SwiftProtobuf

/// The runtime at the other end of a Unix socket.
///
/// Calls wait until the socket answers, up to their timeout, so that a runtime that restarts is
/// only a pause; `run()` must be running for them to get anywhere.
public final class ContainerRuntimeClient: RuntimeService {
  /// Receives each finished call, by its CRI method name. Retries count as one call. Must not block.
  public typealias Observer = @Sendable (_ method: String, _ duration: Duration, _ succeeded: Bool) -> Void

  private static let limited: Set<String> = ["RunPodSandbox", "StartContainer"]

  private let limiter: CallLimiter = CallLimiter(
    seats: 4 * ProcessInfo.processInfo.activeProcessorCount, lease: .seconds(2))
  private let observer: Observer
  private let client: GRPCClient<HTTP2ClientTransport.Posix>
  private let runtime: Runtime_V1_RuntimeService.Client<HTTP2ClientTransport.Posix>
  let images: Runtime_V1_ImageService.Client<HTTP2ClientTransport.Posix>

  /// The longest that a call without a wait of its own may take. Setting up a pod's network or
  /// unpacking a snapshot on a loaded machine takes seconds, and minutes mean a hung runtime.
  static let callTimeout = Duration.seconds(120)

  /// The largest message in either direction.
  static let maximumMessageBytes: Int = 64 << 20

  /// The delay between connection attempts. gRPC's default grows to two minutes, for which the
  /// kubelet would ignore a runtime that is back.
  static let reconnectBackoff = HTTP2ClientTransport.Config.Backoff(
    initial: .milliseconds(100), max: .seconds(3), multiplier: 1.6, jitter: 0.2)

  /// - Parameter endpoint: `unix:///run/containerd/containerd.sock`, or the path alone.
  public init(endpoint: String, observer: @escaping Observer = { _, _, _ in }) throws(ContainerRuntimeError) {
    self.observer = observer
    let path = endpoint.hasPrefix("unix://") ? String(endpoint.dropFirst(7)) : endpoint
    guard path.hasPrefix("/") else {
      throw ContainerRuntimeError(
        code: .other, operation: "Connect",
        message: "the runtime endpoint '\(endpoint)' must be unix:// followed by an absolute path")
    }
    // The kernel's sun_path holds 108 bytes with the terminating zero.
    guard path.utf8.count < 108 else {
      throw ContainerRuntimeError(
        code: .other, operation: "Connect",
        message: "the socket path '\(path)' is longer than the 107 bytes a Unix socket allows")
    }
    do {
      client = GRPCClient(transport: try Self.transport(path))
    } catch {
      throw ContainerRuntimeError(error, operation: "Connect")
    }
    runtime = .init(wrapping: client)
    images = .init(wrapping: client)
  }

  private static func transport(_ path: String) throws -> HTTP2ClientTransport.Posix {
    try HTTP2ClientTransport.Posix(
      // containerd's server refuses the path of the socket as an authority.
      target: .unixDomainSocket(path: path, authority: "localhost"),
      transportSecurity: .plaintext,
      config: .defaults { config in
        config.backoff = reconnectBackoff
        config.http2.targetWindowSize = 1 << 20
        config.channelDebuggingCallbacks.onCreateTCPConnection = { channel in
          channel.eventLoop.makeCompletedFuture {
            try channel.pipeline.syncOperations.addHandler(PingAnswerer(), position: .first)
          }
        }
      })
  }

  /// Keeps the connection; returns after `close()`.
  public func run() async throws { try await client.runConnections() }

  public func close() { client.beginGracefulShutdown() }

  func options(_ timeout: Duration = ContainerRuntimeClient.callTimeout) -> CallOptions {
    var options = CallOptions.defaults
    options.timeout = timeout
    options.waitForReady = true
    // Lists of all containers and the output of exec probes exceed the default of 4 MiB. The
    // transport applies the request limit to responses too.
    options.maxRequestMessageBytes = Self.maximumMessageBytes
    options.maxResponseMessageBytes = Self.maximumMessageBytes
    return options
  }

  func call<Answer>(
    _ operation: String, _ body: () async throws -> Answer
  ) async throws(ContainerRuntimeError) -> Answer {
    let seat = Self.limited.contains(operation) ? await limiter.seat() : nil
    defer { seat?.cancel() }
    let start = ContinuousClock.now
    do {
      let response = try await body()
      observer(operation, .now - start, true)
      return response
    } catch {
      observer(operation, .now - start, false)
      throw ContainerRuntimeError(error, operation: operation)
    }
  }

  /// Like `call`, for calls that may be made twice: repeated when the connection broke under one.
  func idempotent<Answer>(
    _ operation: String, _ body: () async throws -> Answer
  ) async throws(ContainerRuntimeError) -> Answer {
    try await call(operation) {
      for _ in 0..<2 {
        do {
          return try await body()
        } catch let error as RPCError where error.code == .unavailable {
          continue
        }
      }
      return try await body()
    }
  }

  public func version() async throws(ContainerRuntimeError) -> RuntimeVersion {
    try await idempotent("Version") {
      let answer = try await runtime.version(.init(), options: options(.seconds(10)))
      return RuntimeVersion(name: answer.runtimeName, version: answer.runtimeVersion)
    }
  }

  public func readiness() async throws(ContainerRuntimeError) -> String? {
    try await idempotent("Status") {
      let answer = try await runtime.status(.init(), options: options(.seconds(10)))
      return answer.status.failure
    }
  }

  public func updatePodRanges(_ ranges: [String]) async throws(ContainerRuntimeError) {
    try await idempotent("UpdateRuntimeConfig") {
      var message = Runtime_V1_UpdateRuntimeConfigRequest()
      message.runtimeConfig.networkConfig.podCidr = ranges.joined(separator: ",")
      try await client.unary(
        request: ClientRequest(message: message),
        descriptor: MethodDescriptor(
          service: .runtime_v1_RuntimeService, method: "UpdateRuntimeConfig"),
        serializer: ProtobufSerializer(),
        deserializer: ProtobufDeserializer<Runtime_V1_UpdateRuntimeConfigResponse>(),
        options: options(.seconds(10))
      ) { _ = try $0.message }
    }
  }

  public func usesSystemdCgroups() async throws(ContainerRuntimeError) -> Bool? {
    try await idempotent("RuntimeConfig") { () async throws -> Bool? in
      do {
        let response = try await runtime.runtimeConfig(.init(), options: options(.seconds(10)))
        return response.hasLinux ? response.linux.cgroupDriver == .systemd : nil
      } catch let error as RPCError where error.code == .unimplemented {
        return nil
      }
    }
  }

  public func features() async throws(ContainerRuntimeError) -> RuntimeFeatures {
    try await idempotent("Status") {
      RuntimeFeatures(try await runtime.status(.init(), options: options(.seconds(10))))
    }
  }

  /// Uses containerd's own stream, because CRI's lacks images, and containerd 1.6 lacks it.
  public func watchEvents(changed: @escaping @Sendable () -> Void) async throws(ContainerRuntimeError) {
    var options = options()
    (options.timeout, options.waitForReady) = (nil, false)
    do {
      try await client.serverStreaming(
        request: ClientRequest(message: Google_Protobuf_Empty()),
        descriptor: MethodDescriptor(
          fullyQualifiedService: "containerd.services.events.v1.Events", method: "Subscribe"),
        serializer: ProtobufSerializer(),
        deserializer: ProtobufDeserializer<Google_Protobuf_Empty>(), options: options
      ) { response in
        for try await _ in response.messages { changed() }
      }
    } catch {
      throw ContainerRuntimeError(error, operation: "Subscribe")
    }
  }

  public func statusInfo() async throws(ContainerRuntimeError) -> [String: String] {
    try await idempotent("Status") {
      var request = Runtime_V1_StatusRequest()
      request.verbose = true
      return try await runtime.status(request, options: options(.seconds(10))).info
    }
  }

  public func runPodSandbox(_ config: PodSandboxConfig, handler: String = "")
    async throws(ContainerRuntimeError) -> String
  {
    try await call("RunPodSandbox") {
      var request = Runtime_V1_RunPodSandboxRequest()
      request.config = config
      request.runtimeHandler = handler
      return try await runtime.runPodSandbox(request, options: options()).podSandboxID
    }
  }

  public func stopPodSandbox(id: String) async throws(ContainerRuntimeError) {
    try await idempotent("StopPodSandbox") {
      var request = Runtime_V1_StopPodSandboxRequest()
      request.podSandboxID = id
      _ = try await runtime.stopPodSandbox(request, options: options())
    }
  }

  public func removePodSandbox(id: String) async throws(ContainerRuntimeError) {
    try await idempotent("RemovePodSandbox") {
      var request = Runtime_V1_RemovePodSandboxRequest()
      request.podSandboxID = id
      _ = try await runtime.removePodSandbox(request, options: options())
    }
  }

  public func podSandboxStatus(id: String) async throws(ContainerRuntimeError) -> PodSandboxStatus {
    try await idempotent("PodSandboxStatus") {
      var request = Runtime_V1_PodSandboxStatusRequest()
      request.podSandboxID = id
      return try await runtime.podSandboxStatus(request, options: options()).status
    }
  }

  public func listPodSandboxes(podUID: String?) async throws(ContainerRuntimeError)
    -> [PodSandbox]
  {
    try await idempotent("ListPodSandbox") {
      var request = Runtime_V1_ListPodSandboxRequest()
      if let podUID { request.filter.labelSelector = [RuntimeLabel.podUID: podUID] }
      return try await runtime.listPodSandbox(request, options: options()).items
    }
  }

  public func createContainer(
    _ config: ContainerConfig, in sandbox: String, _ sandboxConfig: PodSandboxConfig
  ) async throws(ContainerRuntimeError) -> String {
    try await call("CreateContainer") {
      var request = Runtime_V1_CreateContainerRequest()
      request.podSandboxID = sandbox
      request.config = config
      request.sandboxConfig = sandboxConfig
      return try await runtime.createContainer(request, options: options()).containerID
    }
  }

  public func startContainer(id: String) async throws(ContainerRuntimeError) {
    try await call("StartContainer") {
      var request = Runtime_V1_StartContainerRequest()
      request.containerID = id
      _ = try await runtime.startContainer(request, options: options())
    }
  }

  public func stopContainer(id: String, timeoutSeconds: Int) async throws(ContainerRuntimeError) {
    let timeoutSeconds = min(max(timeoutSeconds, 0), 1 << 31)
    try await idempotent("StopContainer") {
      var request = Runtime_V1_StopContainerRequest()
      request.containerID = id
      request.timeout = Int64(timeoutSeconds)
      _ = try await runtime.stopContainer(
        request, options: options(Self.callTimeout + .seconds(timeoutSeconds)))
    }
  }

  public func removeContainer(id: String) async throws(ContainerRuntimeError) {
    try await idempotent("RemoveContainer") {
      var request = Runtime_V1_RemoveContainerRequest()
      request.containerID = id
      _ = try await runtime.removeContainer(request, options: options())
    }
  }

  public func listContainers(podUID: String?) async throws(ContainerRuntimeError) -> [Container] {
    try await idempotent("ListContainers") {
      var request = Runtime_V1_ListContainersRequest()
      if let podUID { request.filter.labelSelector = [RuntimeLabel.podUID: podUID] }
      return try await runtime.listContainers(request, options: options()).containers
    }
  }

  public func listContainerStats() async throws(ContainerRuntimeError) -> [ContainerStats] {
    try await idempotent("ListContainerStats") {
      try await runtime.listContainerStats(.init(), options: options()).stats
    }
  }

  public func containerStatus(id: String) async throws(ContainerRuntimeError) -> ContainerStatus {
    try await idempotent("ContainerStatus") {
      var request = Runtime_V1_ContainerStatusRequest()
      request.containerID = id
      return try await runtime.containerStatus(request, options: options()).status
    }
  }

  public func reopenContainerLog(id: String) async throws(ContainerRuntimeError) {
    try await idempotent("ReopenContainerLog") {
      var request = Runtime_V1_ReopenContainerLogRequest()
      request.containerID = id
      _ = try await runtime.reopenContainerLog(request, options: options())
    }
  }

  public func updateContainerResources(id: String, _ resources: LinuxContainerResources)
    async throws(ContainerRuntimeError)
  {
    try await idempotent("UpdateContainerResources") {
      var request = Runtime_V1_UpdateContainerResourcesRequest()
      request.containerID = id
      request.linux = resources
      _ = try await runtime.updateContainerResources(request, options: options())
    }
  }

  public func execSync(id: String, command: [String], timeoutSeconds: Int)
    async throws(ContainerRuntimeError) -> ExecSyncResponse
  {
    let timeoutSeconds = min(max(timeoutSeconds, 1), 1 << 31)
    return try await call("ExecSync") {
      var request = Runtime_V1_ExecSyncRequest()
      request.containerID = id
      request.cmd = command
      request.timeout = Int64(timeoutSeconds)
      return try await runtime.execSync(
        request, options: options(.seconds(timeoutSeconds) + .seconds(10)))
    }
  }

  public func exec(id: String, command: [String], streams: ContainerStreams)
    async throws(ContainerRuntimeError) -> String
  {
    try await call("Exec") {
      var request = Runtime_V1_ExecRequest()
      request.containerID = id
      request.cmd = command
      request.stdin = streams.stdin
      request.stdout = streams.stdout
      request.stderr = streams.stderr
      request.tty = streams.isTerminal
      return try await runtime.exec(request, options: options()).url
    }
  }

  public func attach(id: String, streams: ContainerStreams) async throws(ContainerRuntimeError)
    -> String
  {
    try await call("Attach") {
      var request = Runtime_V1_AttachRequest()
      request.containerID = id
      request.stdin = streams.stdin
      request.stdout = streams.stdout
      request.stderr = streams.stderr
      request.tty = streams.isTerminal
      return try await runtime.attach(request, options: options()).url
    }
  }

  public func portForward(sandbox: String, ports: [Int32]) async throws(ContainerRuntimeError)
    -> String
  {
    try await call("PortForward") {
      var request = Runtime_V1_PortForwardRequest()
      request.podSandboxID = sandbox
      request.port = ports
      return try await runtime.portForward(request, options: options()).url
    }
  }
}
