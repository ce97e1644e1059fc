import CEL
import JSONDocument
import KubernetesClient
import KubernetesCore

/// Where a pod's claims of devices let it go, and what has to be written for them. The reasons are
/// upstream's.
struct DeviceFilter {
  private struct Pending {
    var key: ObjectKey
    var claim: JSONValue
  }

  /// What keeps the pod off every node.
  private(set) var problem: String?
  /// Why it can't be told whether the pod fits.
  private(set) var failure: String?
  /// Where the devices are that its claims have; nil: they can be reached from everywhere.
  private var places: [[NodeTerm]?] = []
  private var reserved: [ObjectKey] = []
  private var pending: [Pending] = []
  private let demands: [DeviceAllocator.Claim]
  private let pools: ReachablePools
  private let taken: Set<DeviceID>
  private var allocations: [String: [[ChosenDevice]]] = [:]
  private let pod: SchedulingPod
  private let classes: [String: DeviceClass]
  /// What the pod asks for as resources and devices may serve, with their classes.
  private let resources: [String: String]
  /// The pod has a claim for these of an earlier try, which is to go first.
  private let isLeftOver: Bool
  /// What is to be asked for, by the resources that a node has no other way to serve.
  private var extendedClaims: [Set<String>: ExtendedClaim] = [:]

  static let unavailable = "resourceclaim not available on the node"

  /// Nil: the pod wants no devices.
  init?(_ pod: SchedulingPod, _ devices: DeviceSnapshot) {
    resources = devices.classes(for: pod)
    guard !pod.deviceClaims.isEmpty || !resources.isEmpty else { return nil }
    self.pod = pod
    classes = devices.classes
    isLeftOver = !resources.isEmpty && devices.extendedClaim(of: pod) != nil
    for key in pod.deviceClaims.compactMap(\.claim) {
      guard let claim = devices.claims[key] else {
        problem = "resourceclaim \"\(key.name)\" not found"
        break
      }
      guard let allocation = devices.allocation(of: key) else {
        problem = problem ?? Self.problem(of: claim, devices.classes)
        pending.append(Pending(key: key, claim: claim))
        continue
      }
      let users = claim.at("status", "reservedFor")?.arrayValue ?? []
      let isUser = users.contains { $0["uid"]?.stringValue == pod.uid }
      if !isUser, users.count >= DeviceSnapshot.maximumReservations {
        problem = problem ?? "resourceclaim in use"
      }
      if !isUser { reserved.append(key) }
      places.append(
        allocation.at("nodeSelector", "nodeSelectorTerms")?.arrayValue?.map { NodeTerm($0) })
    }
    demands = pending.map { DeviceAllocator.Claim($0.claim, classes: devices.classes) }
    let needsNone = pending.isEmpty && resources.isEmpty
    pools = ReachablePools(needsNone ? [] : devices.pools)
    taken = needsNone ? [] : devices.taken
  }

  private static func problem(of claim: JSONValue, _ classes: [String: DeviceClass]) -> String? {
    for way in DeviceRequest.all(of: claim, classes: classes).joined()
    where way.deviceClass == nil {
      return "request \(way.name): device class \(way.className) does not exist"
    }
    return nil
  }

  /// The resources for which a pod needs devices here; of others the node has some by itself.
  private func wanted(on node: SchedulingNode) -> Set<String> {
    Set(resources.keys.filter { node.lacks($0) })
  }

  mutating func obstacle(_ node: SchedulingNode) -> Obstacle? {
    if isLeftOver { return Obstacle("cannot schedule extended resource claim") }
    for terms in places.compactMap({ $0 }) where !terms.contains(where: { $0.matches(node) }) {
      return Obstacle(Self.unavailable)
    }
    var demands = demands
    let wanted = wanted(on: node)
    if !wanted.isEmpty {
      let asked =
        extendedClaims[wanted]
        ?? ExtendedClaim(for: pod.object, classes: resources.filter { wanted.contains($0.key) })
      extendedClaims[wanted] = asked
      demands.append(DeviceAllocator.Claim(asked.object(for: pod), classes: classes))
    }
    guard !demands.isEmpty else { return nil }
    var allocator = DeviceAllocator(
      demands, pools: pools.pools(for: node), taken: taken, node: node)
    do throws(DeviceSelector.Failure) {
      guard let chosen = try allocator.allocate() else {
        return Obstacle("cannot allocate all claims")
      }
      allocations[node.name] = chosen
      return nil
    } catch {
      let claim = pending.first?.key.description ?? "\(pod.key.namespace)/<extended-resources>"
      failure =
        "running \"DynamicResources\" filter plugin: claim \(claim): selector #0: CEL runtime "
        + "error: \(error.message)"
      return nil
    }
  }

  /// How near the devices on a node are to those that the claims would have first.
  func preference(_ node: SchedulingNode) -> Int64 {
    zip(pending, allocations[node.name] ?? []).reduce(0) { sum, entry in
      let chosen = Set(entry.1.map(\.request.name))
      return sum
        + DeviceRequest.ranks(of: entry.0.claim).reduce(0) {
          $0 + (chosen.contains($1.name) ? $1.rank : 0)
        }
    }
  }

  /// What is to be written before the pod may be bound to the node.
  func steps(_ node: SchedulingNode) -> [DeviceStep] {
    let allocations = allocations[node.name] ?? []
    var steps = zip(pending, allocations).map { pending, chosen in
      DeviceStep(
        claim: pending.key,
        allocation: DeviceAllocation.json(chosen, for: pending.claim, node: node.name))
    }
    steps += reserved.map { DeviceStep(claim: $0) }
    if let asked = extendedClaims[wanted(on: node)], let chosen = allocations.last {
      let object = asked.object(for: pod)
      steps.append(
        DeviceStep(
          claim: DeviceStep.placeholder(namespace: pod.key.namespace, uid: pod.uid),
          allocation: DeviceAllocation.json(chosen, for: object, node: node.name),
          creation: .init(object: object, mappings: .array(asked.mappings))))
    }
    return steps
  }
}
