import JSONDocument

/// The nodes in stable slots, with caches of everything that depends on Node objects alone.
///
/// `prepare` fills the caches, and a node's change updates its own slot in them. The accessors
/// compute what is not cached, so a missing `prepare` costs time but never changes a result.
struct NodeTable: Sendable {
  /// The fields of a pod that determine its `NodeEligibility`. Most pods share them.
  private struct Constraints: Hashable {
    var nodeSelector: JSONObject
    var requiredAffinity: JSONValue?
    var tolerations: [JSONValue]

    init(_ pod: SchedulingPod) {
      nodeSelector = pod.nodeSelector
      requiredAffinity = pod.object.at(
        "spec", "affinity", "nodeAffinity", "requiredDuringSchedulingIgnoredDuringExecution")
      tolerations = pod.tolerations
    }
  }

  private struct Eligibilities {
    /// Any pod with the constraints.
    let pod: SchedulingPod
    var bySlot: [NodeEligibility]

    mutating func update(_ node: SchedulingNode) {
      let eligibility = NodeEligibility(of: pod, for: node)
      if node.slot == bySlot.count { bySlot.append(eligibility) }
      bySlot[node.slot] = eligibility
    }
  }

  /// The number of entries at which a cache is emptied.
  private static let cacheLimit: Int = 256

  private(set) var slots: [SchedulingNode] = []
  /// The slots of the existing nodes by name, so that no decision depends on hash order.
  private(set) var sorted: [Int] = []
  private var slotByName: [String: Int] = [:]
  private var freeSlots: [Int] = []
  private var cachedOrder: [Int]?
  private var topologies: [String: Topology] = [:]
  private var eligibilities: [Constraints: Eligibilities] = [:]

  var count: Int { sorted.count }

  subscript(name: String) -> SchedulingNode? { slotByName[name].map { slots[$0] } }

  // MARK: Changes

  /// Adds or updates a node, and returns whether the change matters to a filter.
  mutating func set(_ facts: NodeFacts) -> Bool {
    let slot = allocateSlot(for: facts.name)
    let matters = !slots[slot].exists || !slots[slot].facts.filtersEqually(facts)
    if !slots[slot].exists || slots[slot].labels != facts.labels { cachedOrder = nil }
    if !slots[slot].exists { sorted.insert(slot, at: position(of: facts.name)) }
    slots[slot].facts = facts
    slots[slot].exists = true
    if matters { updateCaches(at: slot) }
    return matters
  }

  mutating func removeNode(_ name: String) {
    guard let slot = slotByName[name], slots[slot].exists else { return }
    sorted.remove(at: position(of: name))
    slots[slot].exists = false
    releaseIfUnused(slot)
    cachedOrder = nil
    updateCaches(at: slot)
  }

  /// Puts a pod on its node, which need not exist, and returns the node's slot.
  mutating func add(_ pod: SchedulingPod) -> Int {
    let slot = allocateSlot(for: pod.nodeName)
    slots[slot].add(pod)
    return slot
  }

  mutating func refresh(_ pod: SchedulingPod, at slot: Int) { slots[slot].refresh(pod) }

  mutating func removePod(_ uid: String, at slot: Int) -> SchedulingPod? {
    let pod = slots[slot].remove(uid)
    releaseIfUnused(slot)
    return pod
  }

  private mutating func allocateSlot(for name: String) -> Int {
    if let slot = slotByName[name] { return slot }
    let slot = freeSlots.popLast() ?? slots.count
    if slot == slots.count {
      slots.append(SchedulingNode(name: name, slot: slot))
      updateCaches(at: slot)
    } else {
      slots[slot] = SchedulingNode(name: name, slot: slot)
    }
    slotByName[name] = slot
    return slot
  }

  private mutating func releaseIfUnused(_ slot: Int) {
    guard !slots[slot].exists, slots[slot].pods.isEmpty else { return }
    slotByName[slots[slot].name] = nil
    freeSlots.append(slot)
  }

  /// Returns the index in `sorted` at which a name is or belongs.
  private func position(of name: String) -> Int {
    var (low, high) = (0, sorted.count)
    while low < high {
      let middle = (low + high) / 2
      if slots[sorted[middle]].name < name { low = middle + 1 } else { high = middle }
    }
    return low
  }

  // MARK: Caches

  private mutating func updateCaches(at slot: Int) {
    let node = slots[slot]
    var topology = topologies.startIndex
    while topology != topologies.endIndex {
      topologies.values[topology].update(node)
      topologies.formIndex(after: &topology)
    }
    var entry = eligibilities.startIndex
    while entry != eligibilities.endIndex {
      eligibilities.values[entry].update(node)
      eligibilities.formIndex(after: &entry)
    }
  }

  /// Caches what a decision on the pod will read.
  mutating func prepare(for pod: SchedulingPod, topologyKeys: [String]) {
    if topologies.count >= Self.cacheLimit { topologies = [:] }
    for key in topologyKeys where topologies[key] == nil { topologies[key] = topology(key) }
    // A pod that names its nodes has constraints of its own and is checked on those nodes only.
    guard pod.namedNodes == nil else { return }
    if cachedOrder == nil { cachedOrder = samplingOrder }
    let constraints = Constraints(pod)
    guard eligibilities[constraints] == nil else { return }
    if eligibilities.count >= Self.cacheLimit { eligibilities = [:] }
    eligibilities[constraints] = Eligibilities(pod: pod, bySlot: eligibility(for: pod))
  }

  func topology(_ key: String) -> Topology { topologies[key] ?? Topology(key: key, nodes: slots) }

  /// Returns the pod's eligibility for each slot.
  func eligibility(for pod: SchedulingPod) -> [NodeEligibility] {
    eligibilities[Constraints(pod)]?.bySlot ?? slots.map { NodeEligibility(of: pod, for: $0) }
  }

  /// The slots of the existing nodes with zones in turn, so that a sample covers all zones.
  var samplingOrder: [Int] {
    if let cachedOrder { return cachedOrder }
    let topology = topology(SpreadConstraint.zone)
    var seen = Array(repeating: 0, count: topology.domainCount + 1)
    // A counting sort by round, which is a node's position within its zone.
    var rounds: [Int] = []
    rounds.reserveCapacity(sorted.count)
    var starts = Array(repeating: 0, count: sorted.count + 1)
    for slot in sorted {
      let zone = topology.domains[slot] + 1
      rounds.append(seen[zone])
      seen[zone] += 1
      starts[seen[zone]] += 1
    }
    for round in sorted.indices { starts[round + 1] += starts[round] }
    var order = sorted
    for (slot, round) in zip(sorted, rounds) {
      order[starts[round]] = slot
      starts[round] += 1
    }
    return order
  }
}
