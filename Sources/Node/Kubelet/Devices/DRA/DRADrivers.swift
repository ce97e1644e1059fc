import KubernetesCore
import PluginProtocols

/// The registered DRA drivers. During a rolling update a driver has two instances.
actor DRADrivers: PluginHandler {
  private static let maximumNameLength: Int = 63

  nonisolated let pluginType: String = "DRAPlugin"
  /// Oldest first.
  private var instances: [(registration: String, client: DRAClient)] = []
  /// The drivers that registered since the last `survey`.
  private var arrivals: Set<String> = []

  func register(_ plugin: RegisteredPlugin) throws {
    guard plugin.name.count <= Self.maximumNameLength,
      NameRules.dns1123Subdomain(plugin.name.lowercased()).isEmpty
    else {
      throw DeviceError(
        "DRA driver name \(plugin.name.debugDescription) is not a DNS subdomain of at most "
          + "\(Self.maximumNameLength) characters")
    }
    guard let service = plugin.versions.first(where: DRAClient.services.contains) else {
      throw DeviceError(
        "DRA driver \(plugin.name) offers \(plugin.versions); the kubelet needs one of "
          + "\(DRAClient.services)")
    }
    deregister(plugin)
    let connection = PluginConnection(socket: plugin.endpoint)
    let client = DRAClient(driver: plugin.name, connection: connection, service: service)
    instances.append((plugin.registrationSocket, client))
    arrivals.insert(plugin.name)
  }

  func deregister(_ plugin: RegisteredPlugin) {
    instances.removeAll { $0.registration == plugin.registrationSocket }
  }

  /// Returns the newest instance that is listening, or else the newest.
  func client(of driver: String) async throws(DeviceError) -> DRAClient {
    let clients = instances.map(\.client).filter { $0.driver == driver }
    guard let newest = clients.last else {
      throw DeviceError("DRA driver \(driver) is not registered; check its pod on this node")
    }
    for client in clients.reversed() where clients.count > 1 {
      if await client.isListening() { return client }
    }
    return newest
  }

  /// Returns the drivers that are listening, or have registered since the last call.
  func survey() async -> Set<String> {
    let clients = instances.map(\.client)
    let listening = await withTaskGroup(of: String?.self) { group in
      for client in clients { group.addTask { await client.isListening() ? client.driver : nil } }
      var drivers: Set<String> = []
      for await case let driver? in group { drivers.insert(driver) }
      return drivers
    }
    return listening.union(exchange(&arrivals, with: []))
  }
}
