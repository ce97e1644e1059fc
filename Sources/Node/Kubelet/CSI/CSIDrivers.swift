import KubernetesClient
import KubernetesCore
import Logging
import Synchronization

/// The registered CSI drivers and the CSIDriver objects. Keeps the Node and CSINode in step.
final class CSIDrivers: PluginHandler {
  /// How long after a kubelet start the drivers of the previous run have to register again.
  private static let restartGrace: Duration = .seconds(30)
  /// The period of the check for a CSINode that was edited or deleted.
  private static let resyncInterval: Duration = .seconds(300)

  let pluginType: String = "CSIPlugin"
  private let objects: Informer
  private let publisher: CSINodePublisher
  private let changes: ChangeFeed
  private let logger: Logger
  /// By name, newest last. During a rolling update a driver has two registrations.
  private let registered: Mutex<[String: [CSIDriverClient]]> = Mutex([:])
  /// The drivers that have been deregistered during `restartGrace`; nil after it.
  private let departed: Mutex<Set<String>?> = Mutex([])
  private let signal: Signal = Signal()

  init(
    nodeName: String, client: any KubernetesClient, node: Informer, changes: ChangeFeed,
    logger: Logger
  ) {
    objects = Informer(client: client, resource: .csiDrivers)
    publisher = CSINodePublisher(nodeName: nodeName, client: client)
    self.changes = changes
    self.logger = logger
    objects.addHandler { _ in changes.notify() }
    node.addHandler { [signal] delta in
      guard let new = delta.new?.meta else { return }
      let (old, key) = (delta.old?.meta, CSINodeEntry.annotation)
      if old?.uid != new.uid || old?.labels != new.labels
        || old?.annotation(key) != new.annotation(key)
      {
        signal.set()
      }
    }
  }

  /// Whether `specification` can tell a missing CSIDriver from one that is not cached yet.
  var isSynced: Bool { objects.isSynced }

  /// Returns a CSIDriver's spec, which is absent if there is no such object.
  func specification(of name: String) -> StorageV1.CSIDriverSpec {
    StorageV1.CSIDriver(objects.get(name: name) ?? .null).spec
  }

  func client(of name: String) -> CSIDriverClient? { registered.withLock { $0[name]?.last } }

  private var clients: [CSIDriverClient] { registered.withLock { $0.values.compactMap(\.last) } }

  func register(_ plugin: RegisteredPlugin) async throws {
    let driver = try await CSIDriverClient(connectingTo: plugin)
    registered.withLock { $0[plugin.name, default: []].append(driver) }
    do {
      try await publisher.add(driver.node)
    } catch {
      // Other errors, such as a Node that is not registered yet, are left to `run`.
      if error is PodError || [400, 403, 422].contains((error as? APIStatus)?.code) {
        await deregister(plugin)
        throw error
      }
    }
    signal.set()
    changes.notify()
  }

  func deregister(_ plugin: RegisteredPlugin) async {
    registered.withLock { drivers in
      let rest = drivers[plugin.name, default: []].filter { $0.plugin != plugin }
      drivers[plugin.name] = rest.isEmpty ? nil : rest
    }
    departed.withLock { _ = $0?.insert(plugin.name) }
    signal.set()
    changes.notify()
  }

  /// Runs until cancelled.
  func run() async {
    await withDiscardingTaskGroup { group in
      group.addTask { await self.objects.run() }
      group.addTask { await self.updateLimits() }
      group.addTask {
        try? await self.objects.waitForSync()
        self.changes.notify()
      }
      group.addTask {
        try? await Task.sleep(for: Self.restartGrace)
        self.departed.withLock { $0 = nil }
        self.signal.set()
      }
      var failures = 0
      while !Task.isCancelled {
        let seconds =
          failures == 0
          ? Self.resyncInterval.components.seconds : StartFailures.delaySeconds(after: failures)
        await signal.wait(atMostMilliseconds: seconds * 1_000)
        if Task.isCancelled { return }
        failures = await publish() ? 0 : failures + 1
      }
    }
  }

  /// Returns whether everything was written. One driver's error does not hold up the others.
  private func publish() async -> Bool {
    var errors: [any Error] = []
    let departed = departed.withLock { $0 }
    if departed?.isEmpty != true {
      do {
        try await publisher.removeDrivers { name in
          self.client(of: name) != nil || departed?.contains(name) == false
        }
      } catch { errors.append(error) }
    }
    for driver in clients {
      do { try await publisher.add(driver.node) } catch { errors.append(error) }
    }
    for error in errors where (error as? APIStatus)?.code != 404 {
      logger.warning("cannot publish the node's CSI drivers: \(PodError.message(of: error))")
    }
    return errors.isEmpty
  }

  /// Repeats NodeGetInfo for drivers with `nodeAllocatableUpdatePeriodSeconds`.
  private func updateLimits() async {
    var queried: [String: ContinuousClock.Instant] = [:]
    await withDiscardingTaskGroup { group in
      while await Tick.next(.seconds(5)) {
        queried = queried.filter { client(of: $0.key) != nil }
        for driver in clients {
          guard let period = specification(of: driver.name).nodeAllocatableUpdatePeriodSeconds,
            .now - (queried[driver.name] ?? driver.registeredAt) >= .seconds(period)
          else { continue }
          queried[driver.name] = .now
          group.addTask { await self.updateLimit(of: driver) }
        }
      }
    }
  }

  private func updateLimit(of driver: CSIDriverClient) async {
    guard let limit = try? await driver.nodeInformation().maximumVolumes,
      limit != driver.node.maximumVolumes
    else { return }
    registered.withLock { drivers in
      guard let index = drivers[driver.name]?.lastIndex(where: { $0.plugin == driver.plugin })
      else { return }
      drivers[driver.name]?[index].setMaximumVolumes(limit)
    }
    signal.set()
  }
}
