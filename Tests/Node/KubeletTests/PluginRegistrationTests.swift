import Foundation
import Logging
import PluginProtocols
import TestSupport
import Testing

@testable import Kubelet

@Suite struct PluginRegistrationTests {
  private static let service: String = "pluginregistration.Registration"

  /// Reports its calls, and rejects the plugin named `bad`.
  private struct Handler: PluginHandler {
    let pluginType: String = "CSIPlugin"
    var calls: AsyncStream<String>.Continuation

    func register(_ plugin: RegisteredPlugin) async throws {
      guard plugin.name != "bad" else { throw PodError("Invalid", "no supported version") }
      calls.yield("register \(plugin.name) \(plugin.endpoint)")
    }

    func deregister(_ plugin: RegisteredPlugin) async { calls.yield("deregister \(plugin.name)") }
  }

  /// A watcher on a directory whose path is too long for a socket address.
  private struct Node {
    let directory: TemporaryDirectory
    let paths: KubeletPaths
    let calls: AsyncStream<String>
    let watcher: Task<Void, Never>

    init() throws {
      directory = try TemporaryDirectory()
      paths = KubeletPaths(
        root: "\(directory.path)/\(String(repeating: "long", count: 30))",
        advertisedRoot: "/var/lib/kubelet")
      try paths.createDirectories()
      let (stream, continuation) = AsyncStream<String>.makeStream()
      calls = stream
      let plugins = PluginWatcher(
        paths: paths, handlers: [Handler(calls: continuation)],
        logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() },
        interval: .milliseconds(20))
      watcher = Task { await plugins.run() }
    }

    /// Starts a plugin. Returns its task, and the registration results that it receives.
    func start(_ name: String, type: String = "CSIPlugin", socket: String)
      -> (task: Task<Void, any Error>, results: AsyncStream<String>)
    {
      let (results, continuation) = AsyncStream<String>.makeStream()
      var server = PluginServer()
      server.add(service, "GetInfo") { (_: Registration_InfoRequest) in
        var info = Registration_PluginInfo()
        (info.name, info.type) = (name, type)
        info.endpoint = "/var/lib/kubelet/plugins/\(name)/csi.sock"
        return info
      }
      server.add(service, "NotifyRegistrationStatus") { (status: Registration_RegistrationStatus) in
        continuation.yield(status.pluginRegistered ? "registered" : status.error)
        return Registration_RegistrationStatusResponse()
      }
      let path = "\(paths.pluginRegistry)/\(socket)"
      return (Task { [server] in try await server.run(socket: path) }, results)
    }
  }

  /// Listens on a socket and never reads from it, like a stopped process.
  private static func listenSilently(at path: String) throws -> Int32 {
    let descriptor = socket(AF_UNIX, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
    var address = sockaddr_un()
    address.sun_family = sa_family_t(AF_UNIX)
    withUnsafeMutableBytes(of: &address.sun_path) { $0.copyBytes(from: path.utf8.prefix(107)) }
    let bound = withUnsafePointer(to: &address) {
      $0.withMemoryRebound(to: sockaddr.self, capacity: 1) {
        bind(descriptor, $0, socklen_t(MemoryLayout<sockaddr_un>.size))
      }
    }
    try #require(bound == 0 && listen(descriptor, 8) == 0)
    return descriptor
  }

  @Test func aPluginIsRegisteredReplacedAndRemoved() async throws {
    let node = try Node()
    defer { node.watcher.cancel() }
    var calls = node.calls.makeAsyncIterator()
    for name in ["first", "second"] {
      let plugin = node.start(name, socket: "driver.sock")
      #expect(await plugin.results.first { _ in true } == "registered")
      #expect(await calls.next() == "register \(name) \(node.paths.plugins)/\(name)/csi.sock")
      unlink("\(node.paths.pluginRegistry)/driver.sock")
      #expect(await calls.next() == "deregister \(name)")
      plugin.task.cancel()
      try await plugin.task.value
    }
  }

  @Test(arguments: [
    ("bad", "CSIPlugin", "no supported version"),
    ("other", "GPUPlugin", "plugin type \"GPUPlugin\" is not one of CSIPlugin"),
  ])
  func aRejectedPluginLearnsWhy(name: String, type: String, reason: String) async throws {
    let node = try Node()
    let plugin = node.start(name, type: type, socket: "driver.sock")
    defer {
      node.watcher.cancel()
      plugin.task.cancel()
    }
    #expect(await plugin.results.first { _ in true }?.hasSuffix(reason) == true)
  }

  @Test func aServerStopsWhileClientsConnect() async throws {
    let directory = try TemporaryDirectory()
    let connection = PluginConnection(socket: "\(directory.path)/s")
    for _ in 0..<10 {
      let listening = Signal()
      let server = Task {
        try await PluginServer().run(socket: connection.socket, listening: listening.set)
      }
      await listening.wait()
      var status = stat()
      #expect(stat(connection.socket, &status) == 0 && status.st_mode & 0o777 == 0o600)
      await withDiscardingTaskGroup { group in
        for _ in 0..<4 {
          group.addTask {
            let _: Registration_PluginInfo? = try? await connection.call(
              Self.service, "GetInfo", Registration_InfoRequest(), timeout: .seconds(60))
          }
        }
        group.addTask { server.cancel() }
      }
      try await server.value
      #expect(try FileManager.default.contentsOfDirectory(atPath: directory.path) == [])
    }
  }

  @Test func callsToAHungOrMissingPluginEnd() async throws {
    let directory = try TemporaryDirectory()
    let connection = PluginConnection(socket: "\(directory.path)/s")
    func failure(timeout: Duration) async -> PluginError? {
      await #expect(throws: PluginError.self) {
        let _: Registration_PluginInfo = try await connection.call(
          Self.service, "GetInfo", Registration_InfoRequest(), timeout: timeout)
      }
    }
    #expect(await failure(timeout: .seconds(3_600))?.code == .unavailable)
    let descriptor = try Self.listenSilently(at: connection.socket)
    #expect(await failure(timeout: .milliseconds(200))?.code == .deadlineExceeded)
    close(descriptor)
    let refusal = try #require(await failure(timeout: .seconds(3_600)))
    #expect(refusal.code == .unavailable)
    #expect(refusal.message.contains(connection.socket), "\(refusal)")
  }

  @Test(arguments: [
    ("/var/lib/kubelet", "/data/node"),
    ("/var/lib/kubelet/", "/data/node"),
    ("/var//lib/./kubelet/pods/a", "/data/node/pods/a"),
    ("/var/lib/kubelet-other", "/var/lib/kubelet-other"),
    ("/var/lib", "/var/lib"),
    ("var/lib/kubelet", "var/lib/kubelet"),
  ])
  func pathsAreTranslatedByWholeComponents(advertised: String, local: String) {
    let paths = KubeletPaths(root: "/data/node", advertisedRoot: "/var/lib/kubelet")
    #expect(paths.local(advertised) == local)
    #expect(paths.local(paths.advertised(local)) == local)
  }
}
