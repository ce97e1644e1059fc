import JSONDocument
import KubernetesClient
import KubernetesCore

/// Members of a gang that the filters cannot tell apart, with the nodes that may take them.
struct MemberClass: Sendable {
  struct Candidate: Sendable {
    var slot: Int
    /// An upper bound of the members that fit on the node.
    var capacity: Int
    /// Whether pods may be preempted for a member.
    var preempts: Bool = false
    /// The cost of preempting for the first member; nil if there is none or it is unknown.
    var loss: ClusterSnapshot.Loss?
  }

  private struct Signature: Hashable {
    var requests: Resources
    var hostPorts: [SchedulingPod.HostPort]
    var features: Set<String>
    var claims: [ObjectKey]
    var labels: [String: JSONValue]
    var fields: [JSONValue?]
  }

  /// Labels that differ between the replicas of one Job or StatefulSet.
  private static let replicaLabels: Set<String> = [
    "batch.kubernetes.io/job-completion-index", "apps.kubernetes.io/pod-index",
    "statefulset.kubernetes.io/pod-name",
  ]
  private static let filteredFields: [String] = [
    "nodeSelector", "affinity", "topologySpreadConstraints", "tolerations", "resourceClaims",
    "priority", "preemptionPolicy",
  ]

  private(set) var pods: [SchedulingPod]
  /// The nodes in the order in which they are tried.
  private(set) var candidates: [Candidate] = []
  /// An upper bound of the members that fit together.
  private(set) var limit: Int = 0
  /// For each position in `candidates`, the capacity from there to the end.
  private(set) var remainingCapacity: [Int] = []

  /// Groups members, in the order of each class's first one.
  static func classes(of members: [SchedulingPod]) -> [MemberClass] {
    let selectors = members.flatMap { pod -> [LabelSelector] in
      var selectors = (pod.affinity + pod.antiAffinity).map(\.selector)
      for case .selected(let selector) in pod.spread.map(\.group) { selectors.append(selector) }
      return selectors
    }
    let ignored = replicaLabels.subtracting(selectors.flatMap(\.requirements).map(\.key))
    var indices: [Signature: Int] = [:]
    var classes: [MemberClass] = []
    for pod in members {
      var labels: [String: JSONValue] = [:]
      for (key, value) in pod.labels where !ignored.contains(key) { labels[key] = value }
      let fields = filteredFields + (pod.disks.isEmpty ? [] : ["volumes"])
      let signature = Signature(
        requests: pod.requests, hostPorts: pod.hostPorts, features: pod.neededFeatures,
        claims: pod.claims, labels: labels, fields: fields.map { pod.object.at("spec", $0) })
      if let index = indices[signature] {
        classes[index].pods.append(pod)
      } else {
        indices[signature] = classes.count
        classes.append(MemberClass(pods: [pod]))
      }
    }
    return classes
  }

  /// Whether another member's placement can make a node feasible.
  var dependsOnOthers: Bool {
    !pods[0].affinity.isEmpty || pods[0].spread.contains(where: \.isHard)
  }

  /// Whether the required affinity or spread of these members counts the other ones.
  func counts(_ other: MemberClass, in cluster: ClusterSnapshot) -> Bool {
    pods[0].spread.contains { $0.isHard && $0.includes(other.pods[0]) }
      || pods[0].affinity.contains {
        $0.matches(other.pods[0], namespaceLabels: cluster.namespaceLabels)
      }
  }

  /// Finds the candidates and the limit. No member may be placed in the snapshot.
  mutating func survey(_ cluster: ClusterSnapshot, preempts: Bool) {
    let pod = pods[0]
    var filters = PodFilters(pod, cluster)
    guard filters.blocker == nil else { return }
    var disruption = GangDisruption(preemptor: pod)
    let preempts = preempts && pod.mayPreempt
    let eligibility = cluster.nodes.eligibility(for: pod)
    var capacity = 0
    var slots: [Int] = []
    for slot in cluster.nodes.sorted where eligibility[slot].isEligible {
      let node = cluster.nodes.slots[slot]
      let free = self.capacity(of: node, for: filters.pod, preempts: false)
      let freed = preempts ? self.capacity(of: node, for: filters.pod, preempts: true) : free
      guard freed > 0 else { continue }
      let fits = cluster.obstacles(node, eligibility[slot], &filters).isEmpty
      var loss: ClusterSnapshot.Loss?
      if preempts, !fits,
        case .made(let victims, let violations) = cluster.room(
          for: pod, on: node, &filters, &disruption)
      {
        loss = ClusterSnapshot.Loss(victims, violations: violations)
      }
      guard fits || loss != nil || dependsOnOthers else { continue }
      if free > 0, fits || dependsOnOthers {
        candidates.append(Candidate(slot: slot, capacity: free))
      }
      if preempts {
        candidates.append(Candidate(slot: slot, capacity: freed, preempts: true, loss: loss))
      }
      capacity += freed
      slots.append(slot)
    }
    limit = min(pods.count, capacity)
    // Members that repel each other need a domain each.
    for term in pod.antiAffinity where term.matches(pod, namespaceLabels: cluster.namespaceLabels) {
      let topology = cluster.nodes.topology(term.topologyKey)
      let domains = Set(slots.map { topology.domains[$0] })
      if domains.allSatisfy({ $0 >= 0 }) { limit = min(limit, domains.count) }
    }
  }

  /// Orders the candidates: without preemption first, then by the least demand, then by the least loss.
  mutating func rank(demand: [Int: Double]) {
    candidates.sort { left, right in
      guard left.preempts == right.preempts else { return right.preempts }
      let (leftDemand, rightDemand) = (demand[left.slot] ?? 0, demand[right.slot] ?? 0)
      guard leftDemand == rightDemand else { return leftDemand < rightDemand }
      guard let rightLoss = right.loss else { return false }
      return left.loss.map { $0 < rightLoss } ?? true
    }
    remainingCapacity = Array(repeating: 0, count: candidates.count + 1)
    for index in candidates.indices.reversed() {
      remainingCapacity[index] = remainingCapacity[index + 1] + candidates[index].capacity
    }
  }

  /// Returns how many members a node's resources hold, with `preempts` after all lower priorities left.
  private func capacity(of node: SchedulingNode, for pod: SchedulingPod, preempts: Bool) -> Int {
    var (used, podCount) = (node.used, node.pods.count)
    if preempts {
      let staying = node.pods.values.filter { $0.priority >= pod.priority }
      (used, podCount) = (Resources(), staying.count)
      for other in staying { used.add(other.requests) }
    }
    var count = min(
      Int64(pod.hostPorts.isEmpty ? pods.count : 1), node.facts.maximumPods &- Int64(podCount))
    func bound(_ wanted: Int64, _ used: Int64, _ total: Int64) {
      if wanted > 0 { count = min(count, (total &- used) / wanted) }
    }
    let total = node.facts.allocatable
    bound(pod.requests.milliCPU, used.milliCPU, total.milliCPU)
    bound(pod.requests.memory, used.memory, total.memory)
    bound(pod.requests.ephemeralStorage, used.ephemeralStorage, total.ephemeralStorage)
    for (name, amount) in pod.requests.extended
    where !(pod.deviceResources.contains(name) && node.lacks(name)) {
      bound(amount, used.extended[name] ?? 0, total.extended[name] ?? 0)
    }
    return Int(max(0, count))
  }
}
