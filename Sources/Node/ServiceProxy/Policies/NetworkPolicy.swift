import JSONDocument
import KubernetesCore
import PodNetwork

/// What a NetworkPolicy object says about packets. Pure.
struct NetworkPolicy: Sendable, Hashable {
  enum Direction: Sendable, Hashable, CaseIterable {
    case ingress
    case egress
  }

  /// Lets something through.
  struct Rule: Sendable, Hashable {
    /// At the other end; nil: whoever it is.
    var peers: [Peer]?
    /// Nil: all ports of all protocols, and what has no ports.
    var ports: [Port]?
  }

  enum Peer: Sendable, Hashable {
    case pods(PodSelector)
    /// In order, apart from each other.
    case addresses([ClosedRange<IPAddress>])
  }

  struct PodSelector: Sendable, Hashable {
    enum Place: Sendable, Hashable {
      case namespace(String)
      case namespaces(LabelSelector)
    }

    var place: Place
    var labels: LabelSelector
  }

  struct Port: Sendable, Hashable {
    enum Number: Sendable, Hashable {
      case range(ClosedRange<Int>)
      /// The one that the pod at the receiving end has by this name.
      case name(String)
    }

    static let all = 0...65_535

    /// `tcp`, `udp` or `sctp`.
    var transport: String
    var number: Number
  }

  var namespace: String
  /// Whom it isolates.
  var selector: LabelSelector
  /// What it lets through. It isolates pods in the directions that are there.
  var rules: [Direction: [Rule]]

  init(_ object: JSONValue) {
    namespace = object.at("metadata", "namespace")?.stringValue ?? ""
    let spec = object["spec"]
    selector = Self.selector(spec?["podSelector"])
    let egress = spec?["egress"]?.arrayValue ?? []
    // Who says nothing means ingress, and egress where there are rules for it.
    let types =
      spec?["policyTypes"]?.arrayValue?.compactMap(\.stringValue)
      ?? (egress.isEmpty ? ["Ingress"] : ["Ingress", "Egress"])
    rules = [:]
    if types.contains("Ingress") {
      let ingress = spec?["ingress"]?.arrayValue ?? []
      rules[.ingress] = ingress.map { Self.rule($0, peers: "from", namespace) }
    }
    if types.contains("Egress") {
      rules[.egress] = egress.map { Self.rule($0, peers: "to", namespace) }
    }
  }

  func selects(_ pod: PolicyPod) -> Bool {
    namespace == pod.namespace && selector.matches(pod.labels)
  }

  /// Where none is given, everything is meant.
  private static func selector(_ json: JSONValue?) -> LabelSelector {
    json.map { $0.isNull ? .everything : LabelSelector(object: $0) } ?? .everything
  }

  private static func rule(_ json: JSONValue, peers key: String, _ namespace: String) -> Rule {
    // An empty list says as much as none.
    let peers = json[key]?.arrayValue ?? []
    let ports = json["ports"]?.arrayValue ?? []
    return Rule(
      peers: peers.isEmpty ? nil : peers.compactMap { peer($0, namespace) },
      ports: ports.isEmpty ? nil : ports.compactMap(port))
  }

  private static func peer(_ json: JSONValue, _ namespace: String) -> Peer? {
    if let block = json["ipBlock"], !block.isNull {
      let holes = (block["except"]?.arrayValue ?? []).compactMap(\.stringValue)
      return .addresses(addresses(block["cidr"]?.stringValue ?? "", except: holes))
    }
    let namespaces = json["namespaceSelector"].flatMap { $0.isNull ? nil : $0 }
    let pods = json["podSelector"].flatMap { $0.isNull ? nil : $0 }
    if namespaces == nil, pods == nil { return nil }
    return .pods(
      PodSelector(
        place: namespaces.map { .namespaces(LabelSelector(object: $0)) } ?? .namespace(namespace),
        labels: selector(pods)))
  }

  private static func port(_ json: JSONValue) -> Port? {
    let transport = (json["protocol"]?.stringValue ?? "TCP").lowercased()
    guard ["tcp", "udp", "sctp"].contains(transport) else { return nil }
    guard let port = json["port"], !port.isNull else {
      return Port(transport: transport, number: .range(Port.all))
    }
    if let name = port.stringValue { return Port(transport: transport, number: .name(name)) }
    guard let first = port.intValue, (1...65_535).contains(first) else { return nil }
    let last = json["endPort"]?.intValue ?? first
    guard (first...65_535).contains(last) else { return nil }
    return Port(transport: transport, number: .range(Int(first)...Int(last)))
  }

  /// Returns the addresses of an `ipBlock` of either family; none if it is invalid.
  static func addresses(_ block: String, except holes: [String]) -> [ClosedRange<IPAddress>] {
    guard let whole = IPRange(lenient: block) else { return [] }
    return holes.compactMap(IPRange.init(lenient:)).reduce([whole.first...whole.last]) {
      left, hole in
      left.flatMap { $0.without(hole.first...hole.last) }
    }
  }
}

extension IPAddress {
  /// Returns the next or the previous address, wrapping around at the ends of the family.
  fileprivate func neighbor(isNext: Bool) -> IPAddress {
    var bytes = bytes
    for index in bytes.indices.reversed() {
      bytes[index] &+= isNext ? 1 : .max
      if bytes[index] != (isNext ? 0 : .max) { break }
    }
    return IPAddress(bytes: bytes) ?? self
  }
}

extension ClosedRange<IPAddress> {
  fileprivate func without(_ hole: ClosedRange<IPAddress>) -> [ClosedRange<IPAddress>] {
    guard overlaps(hole) else { return [self] }
    var rest: [ClosedRange<IPAddress>] = []
    if lowerBound < hole.lowerBound {
      rest.append(lowerBound...hole.lowerBound.neighbor(isNext: false))
    }
    if upperBound > hole.upperBound {
      rest.append(hole.upperBound.neighbor(isNext: true)...upperBound)
    }
    return rest
  }
}
