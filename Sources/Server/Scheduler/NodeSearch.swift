import JSONDocument

extension ClusterSnapshot {
  /// The number of feasible nodes after which a search stops; upstream's `minFeasibleNodesToFind`.
  static let sampleSize: Int = 100

  /// Chooses a node: the pod's nominated node if it is feasible, otherwise the highest score in a
  /// sample of the feasible nodes. Among equal scores the node with fewer pods wins, then the first.
  ///
  /// It changes only caches and the start of the next sample.
  ///
  /// - Parameter preferred: A node to try first instead of the nominated one.
  public mutating func schedule(_ pod: SchedulingPod, preferring preferred: String? = nil)
    -> Decision
  {
    prepare(for: pod)
    var filters = PodFilters(pod, self)
    if let reason = filters.blocker, nodes.count > 0 {
      return .blocked(nodes: nodes.count, reason: reason)
    }
    var search = Search()
    if let node = (preferred ?? nominatedNode(of: pod.uid)).flatMap({ nodes[$0] }), node.exists,
      obstacles(node, NodeEligibility(of: pod, for: node), &filters).isEmpty
    {
      search.feasible = [node]
    } else if let names = pod.namedNodes {
      search = searchNamed(names, &filters)
    } else {
      search = searchAll(&filters)
      searchStart = search.nextStart
    }
    if let failure = filters.devices?.failure { return .failed(failure) }
    guard let best = best(of: search.feasible, filters) else {
      return .unschedulable(
        nodes: nodes.count, reasons: search.reasons,
        yielding: search.yielding.map { nodes.slots[$0].name })
    }
    return decision(for: best, filters)
  }

  /// Returns the decision for a node that has passed `filters`.
  func decision(for node: SchedulingNode, _ filters: PodFilters) -> Decision {
    if let steps = filters.volumes?.steps(node) {
      return .awaitVolumes(node: node.name, steps: steps)
    }
    return .place(node: node.name, devices: filters.devices?.steps(node) ?? [])
  }

  private struct Search {
    var feasible: [SchedulingNode] = []
    /// The slots of the nodes where preemption may help.
    var yielding: [Int] = []
    var nextStart: Int = 0
    /// Consecutive rejections for the same reasons; comparing them is cheaper than hashing each.
    var runs: [(obstacles: [Obstacle], count: Int)] = []

    mutating func reject(_ slot: Int, _ obstacles: [Obstacle]) {
      if obstacles.allSatisfy(\.mayYield) { yielding.append(slot) }
      if runs.last?.obstacles == obstacles {
        runs[runs.count - 1].count += 1
      } else {
        runs.append((obstacles, 1))
      }
    }

    /// The number of nodes that gave each reason.
    var reasons: [String: Int] {
      var reasons: [String: Int] = [:]
      for (obstacles, count) in runs {
        for obstacle in obstacles { reasons.adjust(obstacle.reason, by: count) }
      }
      return reasons
    }
  }

  func obstacles(
    _ node: SchedulingNode, _ eligibility: NodeEligibility, _ filters: inout PodFilters
  ) -> [Obstacle] {
    let nominees = hasNominations ? nominees(on: node.name, against: filters.pod) : []
    return filters.obstacles(node, eligibility, nominees: nominees)
  }

  private func searchNamed(_ names: Set<String>, _ filters: inout PodFilters) -> Search {
    var search = Search()
    let named = names.sorted().compactMap { nodes[$0] }.filter(\.exists)
    let others = Obstacle("node(s) didn't satisfy plugin(s) [NodeAffinity]")
    search.runs = [([others], nodes.count - named.count)]
    for node in named {
      let found = obstacles(node, NodeEligibility(of: filters.pod, for: node), &filters)
      if found.isEmpty { search.feasible.append(node) } else { search.reject(node.slot, found) }
    }
    return search
  }

  /// Continues through the nodes where the last search stopped, until the sample is complete.
  private func searchAll(_ filters: inout PodFilters) -> Search {
    let wanted = Self.sampleSize(for: filters.pod, nodes: nodes.count)
    let isSampled = nodes.count > wanted
    let order = isSampled ? nodes.samplingOrder : nodes.sorted
    let eligibility = nodes.eligibility(for: filters.pod)
    var search = Search()
    search.feasible.reserveCapacity(min(wanted, order.count))
    var position = isSampled ? searchStart % order.count : 0
    for _ in order.indices {
      let slot = order[position]
      position = position + 1 == order.count ? 0 : position + 1
      guard eligibility[slot].isEligible else {
        search.reject(slot, NodeFilters.reasons(eligibility[slot]))
        continue
      }
      let node = nodes.slots[slot]
      let found = obstacles(node, eligibility[slot], &filters)
      if found.isEmpty { search.feasible.append(node) } else { search.reject(slot, found) }
      if search.feasible.count == wanted { break }
    }
    search.nextStart = position
    return search
  }

  /// A pod that states preferences gets upstream's larger sample: 50 % of a small cluster, falling
  /// to 5 % of a very large one.
  static func sampleSize(for pod: SchedulingPod, nodes: Int) -> Int {
    guard !pod.preferredNodeTerms.isEmpty || !pod.preferredAffinity.isEmpty else {
      return sampleSize
    }
    return max(sampleSize, nodes * max(5, 50 - nodes / 125) / 100)
  }

  private func best(of feasible: [SchedulingNode], _ filters: PodFilters) -> SchedulingNode? {
    guard feasible.count > 1 else { return feasible.first }
    let scores = NodeScores.total(
      filters.pod, nodes: feasible, cluster: self, devices: filters.devices)
    var best = 0
    for index in scores.indices
    where scores[index] > scores[best]
      || (scores[index] == scores[best] && feasible[index].pods.count < feasible[best].pods.count)
    {
      best = index
    }
    return feasible[best]
  }
}
