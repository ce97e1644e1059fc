import JSONDocument
import KubernetesClient
import KubernetesCore
import Raft

/// The slow faults of a torture run, in an order and with a severity that follow from the seed.
struct TortureSlowness: Sendable {
  let network: TortureNetwork
  let clients: [Int: HTTPSClient]
  let record: TortureRecord
  var random: SplitMix64
  private var remaining: [SlowFault] = []
  private var load: Task<Void, Never>?

  init(
    network: TortureNetwork, clients: [Int: HTTPSClient], record: TortureRecord, random: SplitMix64
  ) {
    self.network = network
    self.clients = clients
    self.record = record
    self.random = random
  }

  /// Imposes the next fault, and lets it last for about one write.
  ///
  /// - Returns: The time of that write, by which the caller lengthens its own waits.
  mutating func begin(leader: Int?) async throws -> Duration {
    if remaining.isEmpty { remaining = SlowFault.allCases.shuffled(using: &random) }
    let (fault, ids) = (remaining.removeLast(), TortureServers.ids)
    let divisor = random.pick([1, 2, 4, 8])
    let leader = leader ?? ids[0]
    let follower = random.pick(ids.filter { $0 != leader })
    record.fault("\(fault.rawValue) / \(divisor): leader \(leader), follower \(follower)")
    network.impose(
      fault.condition(servers: ids, leader: leader, follower: follower, divisor: divisor))
    if fault == .bandwidth { load = Task { [clients] in await Self.fillLinks(clients) } }
    let time = SlowFault.syncTime * 2 / divisor
    try await Task.sleep(for: time)
    return time
  }

  func end() {
    load?.cancel()
    network.impose(SlowCondition())
    record.fault("over")
  }

  /// Writes large objects outside the checked namespace, whose own writes are too small to queue.
  private static func fillLinks(_ clients: [Int: HTTPSClient]) async {
    let object: JSONValue = [
      "apiVersion": "v1", "kind": "ConfigMap", "metadata": ["generateName": "large-"],
      "data": ["value": .string(SlowFault.largeValue())],
    ]
    while !Task.isCancelled {
      for client in clients.values where !Task.isCancelled {
        _ = try? await client.create(.configMaps, namespace: "default", object: object)
        try? await Task.sleep(for: .milliseconds(100))
      }
    }
  }
}
