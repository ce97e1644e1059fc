import JSONDocument
import KubernetesCore
import PortClaims

/// The users of the ports of all node addresses, during one pass of the planner. Pure.
struct PortLedger {
  private struct Slot: Hashable {
    var address: String
    var port: TransportPort
  }

  /// The external addresses that several nodes name. A host's own use of a port affects them only
  /// on that host.
  let floatingAddresses: Set<String>
  private var holders: [Slot: String] = [:]
  /// By address, so that a second Node with the same one cannot hide a host's listeners.
  private var listeners: [Slot: String] = [:]

  /// Enters the users that always take precedence: the node, node ports and host ports.
  ///
  /// - Parameter served: The Services that compete for ports.
  init(_ planner: LoadBalancerPlanner, served: [CoreV1.Service]) {
    floatingAddresses = planner.canOmitPorts ? Self.floatingAddresses(of: planner.nodes) : []
    let wanted = Set(served.flatMap(LoadBalancerWorklist.wantedPorts))
    let nodePorts = planner.services.flatMap { service in
      let ports =
        service.spec.ports.map { TransportPort($0.protocol, $0.nodePort) }
        + [TransportPort("TCP", service.spec.healthCheckNodePort)]
      return ports.filter(wanted.contains).map {
        (LoadBalancerPlanner.PortUse(port: $0, families: service.families), service.holderName)
      }
    }
    let pods = Dictionary(grouping: planner.hostPortPods, by: \.spec.nodeName)
    for node in planner.nodes {
      for (use, holder) in nodePorts {
        for address in node.allAddresses(use.families) {
          holders[Slot(address: address, port: use.port)] = holder
        }
      }
      let hostPorts = (pods[node.name] ?? []).flatMap { pod in
        LoadBalancerPlanner.hostPorts(of: pod).map { ($0, Self.hostPortHolder) }
      }
      let reserved = node.reservedPorts.union(planner.reservedPorts).map {
        (LoadBalancerPlanner.PortUse(port: $0, families: IPFamily.allCases), Self.hostHolder)
      }
      for (use, holder) in hostPorts + reserved {
        for address in node.allAddresses(use.families) where !floatingAddresses.contains(address) {
          holders[Slot(address: address, port: use.port)] = holder
        }
      }
      for address in node.allAddresses() where !floatingAddresses.contains(address) {
        for port in node.listeningPorts {
          listeners[Slot(address: address, port: port)] = node.name
        }
      }
    }
    // A Service keeps the ports that it has, and then those that it has claimed.
    for service in served { keep(Self.publishedSlots(of: service), for: service) }
    for service in served { keep(Self.claimedSlots(of: service), for: service) }
  }

  private static let hostHolder: String = "the host"
  private static let hostPortHolder: String = "the hostPort of a pod"

  /// Returns the Service, pod or host that holds a port, apart from the host's listeners.
  func holder(of port: TransportPort, at address: String) -> String? {
    holders[Slot(address: address, port: port)]
  }

  /// Returns the holder of a port of an internal address, unless that is a Service.
  func localHolder(of port: TransportPort, at address: String) -> String? {
    holder(of: port, at: address).flatMap {
      [Self.hostHolder, Self.hostPortHolder].contains($0) ? $0 : nil
    }
  }

  /// Returns the node on which a process listens on a port of an address that does not float.
  func listener(on port: TransportPort, at address: String) -> String? {
    listeners[Slot(address: address, port: port)]
  }

  mutating func assign(_ ports: [TransportPort], at address: String, to service: CoreV1.Service) {
    let name = service.holderName
    for port in ports { holders[Slot(address: address, port: port)] = name }
  }

  private mutating func keep(_ slots: [Slot], for service: CoreV1.Service) {
    let (wanted, name) = (LoadBalancerWorklist.wantedPorts(of: service), service.holderName)
    for slot in slots where holders[slot] == nil && wanted.contains(slot.port) {
      holders[slot] = name
    }
  }

  private static func publishedSlots(of service: CoreV1.Service) -> [Slot] {
    service.status.loadBalancer.ingress.flatMap { ingress in
      ingress.ports.map { Slot(address: ingress.ip, port: TransportPort($0.protocol, $0.port)) }
    }
  }

  private static func claimedSlots(of service: CoreV1.Service) -> [Slot] {
    PortClaims(of: service).ports.flatMap { place, ports in
      ports.map { Slot(address: place.address, port: TransportPort($0)) }
    }
  }

  /// A kubelet of 0.6.0 forwards every published port, so an address that it names cannot be
  /// divided by host.
  private static func floatingAddresses(of nodes: [LoadBalancerNode]) -> Set<String> {
    var named: [String: [Bool]] = [:]
    for node in nodes {
      for address in Set(node.externalAddresses.values.joined()) {
        named[address, default: []].append(node.followsClaims)
      }
    }
    return Set(named.filter { $0.value.count > 1 && !$0.value.contains(false) }.keys)
  }
}

extension CoreV1.Service {
  /// The Service's name in a `PortLedger` and in the messages about conflicts.
  var holderName: String { "Service \(metadata.namespace)/\(metadata.name)" }
}
