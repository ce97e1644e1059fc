import JSONDocument
import KubernetesCore
import NIOCore
import NIOPosix
import PodNetwork

/// The passing health checks, kept in a map beside the rules that they vouch for.
///
/// The rules outlive the kubelet, and a kubelet that starts without a quorum cannot read the
/// Services. It serves these checks meanwhile, each for as long as its endpoint accepts connections.
package enum RecordedHealthChecks {
  private static let map: String = "health-checks"
  private static let probeTimeout: TimeAmount = .seconds(2)

  /// Returns the objects that record a check; none unless it passes and has a TCP endpoint.
  static func claims(of check: ServiceTable.HealthCheck?, family: IPFamily) -> RuleObjects.Claims {
    guard let check, check.isForwarded, let endpoint = check.endpoint else { return [] }
    let type = "type inet_service . \(family.nftAddressType) : inet_service"
    return [
      (.map(map), RuleClaim(value: type)),
      (
        .element(of: map, key: "\(check.port) . \(endpoint.address)"),
        RuleClaim(value: "\(endpoint.port)")
      ),
    ]
  }

  /// Parses the output of `nft --json list map`. Anything else has no checks.
  static func parse(_ listing: String, family: IPFamily) -> [ServiceTable.HealthCheck] {
    let objects = (try? JSONValue(parsing: listing))?["nftables"]?.arrayValue ?? []
    return objects.flatMap { $0.at("map", "elem")?.arrayValue ?? [] }.compactMap { element in
      guard let pair = element.arrayValue, pair.count == 2, let target = pair[1].intValue,
        let key = pair[0]["concat"]?.arrayValue, key.count == 2, let port = key[0].intValue,
        let address = key[1].stringValue.flatMap(family.address)
      else { return nil }
      return ServiceTable.HealthCheck(
        namespace: "", service: "", port: Int(port), localEndpoints: 1,
        endpoint: ServiceTable.Endpoint(address: address, port: Int(target), isLocal: true))
    }
  }

  /// Whether an earlier run has left any check in the kernel.
  package static func exist(table: String, families: [IPFamily]) async -> Bool {
    for family in families where await !list(table: table, family: family).isEmpty { return true }
    return false
  }

  private static func list(table: String, family: IPFamily) async -> [ServiceTable.HealthCheck] {
    let command = Command(["nft", "--json", "list", "map", family.nftName, table, map])
    return parse(await CommandRunner.run(command).output, family: family)
  }

  /// Reads the checks from the kernel, and probes their endpoints. A missing table has none.
  static func read(table: String, family: IPFamily) async -> [ServiceTable.HealthCheck] {
    let checks = await list(table: table, family: family)
    let live = await withTaskGroup(of: ServiceTable.Endpoint?.self) { group in
      for endpoint in Set(checks.compactMap(\.endpoint)) {
        group.addTask { await accepts(endpoint) ? endpoint : nil }
      }
      return await group.reduce(into: Set<ServiceTable.Endpoint?>()) { $0.insert($1) }
    }
    return checks.map { check in
      var check = check
      if !live.contains(check.endpoint) { check.localEndpoints = 0 }
      return check
    }
  }

  private static func accepts(_ endpoint: ServiceTable.Endpoint) async -> Bool {
    let bootstrap = ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton)
      .connectTimeout(probeTimeout)
    guard let address = try? SocketAddress(ipAddress: endpoint.address, port: endpoint.port),
      let channel = try? await bootstrap.connect(to: address).get()
    else { return false }
    try? await channel.close()
    return true
  }
}
