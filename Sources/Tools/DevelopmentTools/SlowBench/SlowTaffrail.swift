import ClusterTools
import JSONDocument
import KubernetesClient
import KubernetesCore

/// Taffrail servers with controllers and a scheduler, and a client for each.
struct SlowTaffrail: SlowStore {
  private static let namespace: String = "default"
  private static let deploymentSeconds: Double = 90

  let servers: TortureServers
  private var clients: [Int: HTTPSClient] = [:]

  /// Starts one server for each executable. `directory` must exist.
  init(binaries: [String], network: TortureNetwork, directory: String) throws {
    servers = try TortureServers(
      binaries: binaries, folder: directory, network: network,
      ports: try TortureRun.freePorts(2 * binaries.count + 1), leaseReads: false, apiThreads: nil,
      etcdServers: [])
    do {
      for id in ids {
        clients[id] = try servers.client(of: id, options: .slowBench)
        try servers.start(id)
      }
    } catch {
      stop()
      throw error
    }
  }

  var ids: [Int] { servers.ids }
  var network: TortureNetwork { servers.network }
  var processes: [Int32] { servers.processes }
  var crashes: [String] { servers.ended }

  func status(of id: Int) async -> (isLeader: Bool, term: Int64)? {
    guard let client = clients[id] else { return nil }
    let replica = await ClusterClients.replica(id: id, address: "", client: client)
    return replica.answer?.term.map { (replica.role == "leader", $0) }
  }

  func write(_ key: String, _ value: String, at id: Int) async throws {
    let object: JSONValue = [
      "apiVersion": "v1", "kind": "ConfigMap", "metadata": ["name": .string(key)],
      "data": ["value": .string(value)],
    ]
    _ = try await client(id).create(.configMaps, namespace: Self.namespace, object: object)
  }

  func read(_ key: String, at id: Int) async throws -> String? {
    let object = try await client(id).get(.configMaps, namespace: Self.namespace, name: key)
    return CoreV1.ConfigMap(object).data["value"]
  }

  func kill(_ id: Int) { servers.kill(id) }

  func stop() {
    servers.killAll()
    for client in clients.values { client.shutDown() }
  }

  /// Makes a server run the controllers and the scheduler.
  func moveLeases(to id: Int) async throws {
    for lease in LeaderLease.allCases {
      try await waitFor("\(lease.rawValue) Lease on server \(id)") {
        try await lease.move(toServer: id, client(id)) ? () : nil
      }
    }
  }

  /// Creates a Deployment, and returns the time until the scheduler has decided on all its pods.
  func deploy(at id: Int) async throws -> Duration {
    let workload = DrillWorkload(
      client: try client(id), namespace: Self.namespace, name: Self.newKey(), hasScheduler: true,
      timeoutSeconds: Self.deploymentSeconds)
    defer { workload.stop() }
    return try await ContinuousClock().measure {
      try await workload.start(withinSeconds: Self.deploymentSeconds)
    }
  }

  private func client(_ id: Int) throws -> HTTPSClient {
    guard let client = clients[id] else { throw SlowFailure(description: "no server \(id)") }
    return client
  }
}
