import JSONDocument
import KubernetesClient
import KubernetesCore
import PortClaims

/// The changes since the last pass, which select the Services that the next one plans. Pure.
///
/// Services affect each other only through ports. A pass therefore needs the changed Services,
/// those that want a port whose use has changed, and the holders of the ports that these want.
struct LoadBalancerWorklist: Sendable {
  /// Beyond this many entries, a pass plans all Services. It bounds the list on a standby.
  private static let maximumEntries: Int = 4_096

  private(set) var isEverything: Bool = false
  private(set) var services: Set<ObjectKey> = []
  private var ports: Set<TransportPort> = []

  /// The ports for which a Service competes.
  static func wantedPorts(of service: CoreV1.Service) -> [TransportPort] {
    guard service.spec.type == "LoadBalancer" else { return [] }
    return service.spec.ports.map { TransportPort($0.protocol, $0.port) }
  }

  /// The node ports of a Service, and its own ports once it has or may reserve an address.
  static func heldPorts(of service: CoreV1.Service) -> [TransportPort] {
    let spec = service.spec
    let nodePorts = spec.ports.filter { $0.nodePort ?? 0 > 0 }
      .map { TransportPort($0.protocol, $0.nodePort) }
    let healthCheck =
      spec.healthCheckNodePort ?? 0 > 0 ? [TransportPort("TCP", spec.healthCheckNodePort)] : []
    let reserves =
      spec.externalTrafficPolicy == "Local" && !LoadBalancerPlanner.awaitsPorts(service)
      || service.status.conditions.contains { $0.type == PortClaims.conditionType }
    return nodePorts + healthCheck
      + (service.status.loadBalancer.ingress.isEmpty && !reserves ? [] : wantedPorts(of: service))
  }

  mutating func addEverything() { (isEverything, services, ports) = (true, [], []) }

  mutating func add(services keys: [ObjectKey] = [], ports changed: [TransportPort] = []) {
    guard !isEverything else { return }
    services.formUnion(keys)
    ports.formUnion(changed)
    if services.count + ports.count > Self.maximumEntries { addEverything() }
  }

  mutating func add(_ key: ObjectKey, old: CoreV1.Service?, new: CoreV1.Service?) {
    add(services: [key], ports: [old, new].compactMap { $0 }.flatMap(Self.heldPorts))
  }

  /// Returns the Services to plan, unless `isEverything`.
  ///
  /// - Parameters:
  ///   - wanting: Finds Services by `wantedPorts`.
  ///   - holding: Finds Services by `heldPorts`.
  func select(
    service: (ObjectKey) -> JSONValue?, wanting: (TransportPort) -> [JSONValue],
    holding: (TransportPort) -> [JSONValue]
  ) -> [CoreV1.Service] {
    var pending = services.compactMap(service) + ports.flatMap(wanting)
    var selected: [ObjectKey: CoreV1.Service] = [:]
    var visited: Set<TransportPort> = []
    while let next = pending.popLast() {
      guard selected[next.key] == nil else { continue }
      let service = CoreV1.Service(next)
      selected[next.key] = service
      pending += Self.wantedPorts(of: service).filter { visited.insert($0).inserted }
        .flatMap(holding)
    }
    return Array(selected.values)
  }
}
