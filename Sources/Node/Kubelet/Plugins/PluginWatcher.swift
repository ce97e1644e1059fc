import KubernetesClient
import KubernetesCore
import Logging
import PluginProtocols

/// Registers the plugins whose sockets are in `plugins_registry`, and deregisters those that leave.
///
/// Each socket has a task of its own, so a plugin that hangs delays no other.
struct PluginWatcher: Sendable {
  private struct Worker {
    var socket: PluginSocket
    var task: Task<Void, Never>
    /// Set when the socket is gone or replaced.
    var removal: Signal
  }

  private static let service: String = "pluginregistration.Registration"
  private static let callTimeout: Duration = .seconds(10)

  var paths: KubeletPaths
  var handlers: [any PluginHandler]
  var logger: Logger
  /// The time between two readings of the directory.
  var interval: Duration = .seconds(1)

  /// Runs until cancelled.
  func run() async {
    var workers: [String: Worker] = [:]
    // Workers of removed sockets, which a new socket at the same path must wait for.
    var leaving: [String: Task<Void, Never>] = [:]
    while !Task.isCancelled {
      let sockets = PluginSocket.all(in: paths.pluginRegistry)
      for (path, worker) in workers where !sockets.contains(worker.socket) {
        worker.removal.set()
        workers[path] = nil
        if leaving.count >= PluginSocket.maximumCount { _ = leaving.popFirst() }
        leaving[path] = worker.task
      }
      for socket in sockets where workers[socket.path] == nil {
        let (removal, previous) = (Signal(), leaving.removeValue(forKey: socket.path))
        let task = Task {
          await previous?.value
          await follow(socket, until: removal)
        }
        workers[socket.path] = Worker(socket: socket, task: task, removal: removal)
      }
      await Tick.next(interval)
    }
    // In a fixed order, so that a seed of the simulation repeats its trace.
    let tasks = workers.map { ($0.key, $0.value.task) } + leaving.map { ($0.key, $0.value) }
    for (_, task) in tasks.sorted(by: { $0.0 < $1.0 }) { task.cancel() }
  }

  /// Keeps the plugin of one socket registered until `removal` is set.
  private func follow(_ socket: PluginSocket, until removal: Signal) async {
    var backoff = Backoff(initialMilliseconds: 200, maximumMilliseconds: 30_000)
    var lastFailure = ""
    while !Task.isCancelled, PluginSocket(path: socket.path) == socket {
      do {
        let (handler, plugin) = try await register(socket.path)
        logger.info("registered \(handler.pluginType) \(plugin.name.debugDescription)")
        await removal.wait()
        guard !Task.isCancelled else { return }
        await handler.deregister(plugin)
        logger.info("deregistered \(handler.pluginType) \(plugin.name.debugDescription)")
        return
      } catch {
        let failure = PodError.message(of: error).debugDescription
        if failure != lastFailure {
          logger.warning(
            "cannot register the plugin at \(socket.path.debugDescription): \(failure)")
        }
        lastFailure = failure
        await removal.wait(atMostMilliseconds: backoff.next(jitter: .random(in: 0..<1)))
      }
    }
  }

  private func register(_ socket: String) async throws -> (any PluginHandler, RegisteredPlugin) {
    let connection = PluginTransport.channel(socket)
    let info: Registration_PluginInfo = try await connection.call(
      Self.service, "GetInfo", Registration_InfoRequest(), timeout: Self.callTimeout)
    let plugin = RegisteredPlugin(
      name: info.name, endpoint: info.endpoint.isEmpty ? socket : paths.local(info.endpoint),
      versions: info.supportedVersions, registrationSocket: socket)
    let handler: any PluginHandler
    do {
      handler = try self.handler(for: info.type)
      try await handler.register(plugin)
    } catch {
      try? await notify(connection, failure: PodError.message(of: error))
      throw error
    }
    do {
      try await notify(connection, failure: nil)
    } catch {
      if !Task.isCancelled { await handler.deregister(plugin) }
      throw error
    }
    return (handler, plugin)
  }

  private func handler(for type: String) throws(PluginError) -> any PluginHandler {
    if let handler = handlers.first(where: { $0.pluginType == type }) { return handler }
    let supported = handlers.map(\.pluginType).joined(separator: ", ")
    throw PluginError(.invalidArgument, "plugin type \"\(type)\" is not one of \(supported)")
  }

  private func notify(_ connection: any PluginChannel, failure: String?) async throws {
    var status = Registration_RegistrationStatus()
    status.pluginRegistered = failure == nil
    status.error = failure ?? ""
    let _: Registration_RegistrationStatusResponse = try await connection.call(
      Self.service, "NotifyRegistrationStatus", status, timeout: Self.callTimeout)
  }
}
