import JSONDocument
import KubernetesClient
import KubernetesCore

/// How many nodes of each zone work. Where too many fail together the fault is more likely in between
/// than in them, and their pods are better left alone. Pure; the rules and figures are upstream's.
struct ZoneHealth {
  enum Disruption: Equatable {
    /// Few fail, or none.
    case minor
    /// Most nodes of a small zone fail: no more of them lose their pods.
    case partial
    /// Most nodes of a large zone fail: they lose their pods slowly.
    case partialInLargeZone
    /// No node of the cluster works: none loses its pods.
    case full
  }

  /// Upstream's unhealthy-zone-threshold and large-cluster-size-threshold.
  static let unhealthyShare = 0.55
  static let largeZone = 50

  private struct Place: Equatable {
    var zone: String
    var isWorking: Bool
  }

  private struct Counts: Equatable {
    var working = 0
    var failing = 0
  }

  private var places: [String: Place] = [:]
  private var zones: [String: Counts] = [:]
  private var working = 0

  static func zone(_ node: JSONValue) -> String {
    func label(_ name: String) -> String {
      node.meta.label("failure-domain.beta.kubernetes.io/\(name)")
        ?? node.meta.label("topology.kubernetes.io/\(name)") ?? ""
    }
    return "\(label("region"))/\(label("zone"))"
  }

  mutating func set(_ node: JSONValue, isWorking: Bool) {
    let (name, place) = (node.meta.name, Place(zone: Self.zone(node), isWorking: isWorking))
    guard node.meta.label("node.kubernetes.io/exclude-disruption") == nil else {
      return forget(name)
    }
    guard places[name] != place else { return }
    forget(name)
    places[name] = place
    count(place, by: 1)
  }

  mutating func forget(_ name: String) {
    guard let place = places.removeValue(forKey: name) else { return }
    count(place, by: -1)
    if zones[place.zone] == Counts() { zones[place.zone] = nil }
  }

  private mutating func count(_ place: Place, by number: Int) {
    if place.isWorking {
      zones[place.zone, default: Counts()].working += number
      working += number
    } else {
      zones[place.zone, default: Counts()].failing += number
    }
  }

  /// What befalls the zone of a node.
  func disruption(of node: JSONValue) -> Disruption {
    if working == 0, !places.isEmpty { return .full }
    let counts = zones[Self.zone(node)] ?? Counts()
    let all = counts.working + counts.failing
    // A zone that is lost as a whole, while others work, is lost: its pods go to the others.
    let isPartial =
      counts.working > 0 && counts.failing > 2
      && Double(counts.failing) >= Self.unhealthyShare * Double(all)
    return !isPartial ? .minor : all > Self.largeZone ? .partialInLargeZone : .partial
  }
}
