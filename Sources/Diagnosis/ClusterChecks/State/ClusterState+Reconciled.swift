import JSONDocument
import Keyspace
import KubernetesCore

/// Derives the pods and EndpointSlices of a state in which some objects were replaced. Pure.
extension ClusterState {
  /// A nil version removes its object.
  package typealias Versions = [Subject: JSONValue?]

  /// The result shares all other objects, so the cost follows the number of versions.
  package func replacing(_ versions: Versions) -> ClusterState {
    // Each version comes back as the undo of a deletion.
    let deletions = versions.map { subject, version in
      let entry = version.map {
        Entry(key: subject.key, value: $0.serialized(), createRevision: 1, modRevision: 1)
      }
      return Event(
        revision: keyspace.revision, kind: .delete, key: subject.key, value: [], previous: entry,
        provenance: Provenance(user: "", verb: ""), timeMilliseconds: 0, requestID: 0)
    }
    var state = self
    state.keyspace = keyspace.undoing(deletions, to: keyspace.revision)
    return state
  }

  /// Returns the state once the controllers have followed its differences from `original`, and
  /// everything that was read.
  ///
  /// - Parameter subjects: The objects that differ, and those of interest. Only their pods and
  ///   endpoints are derived.
  package func reconciled(from original: ClusterState, around subjects: [Subject])
    -> (ClusterState, reads: [Subject])
  {
    let (old, edited) = (StateReader(original), StateReader(self))
    let nodes = subjects.filter { $0.isOne(of: .nodes) }.compactMap { node in
      edited.uncordoned(node).map { (node, Optional($0)) }
    }
    let state = replacing(Versions(nodes) { $1 })
    let new = StateReader(state)
    let named = subjects.filter { $0.isOne(of: .services, .endpoints) }.map {
      Subject(.services, namespace: $0.namespace, name: $0.name)
    }
    var (stale, pods): (Set<Subject>, Versions) = ([], [:])
    let (newReads, oldReads) = old.recording {
      new.recording {
        stale = Set(named.filter { old.routing(of: $0) != new.routing(of: $0) })
        let workloads = Set(subjects + named.flatMap(new.backends).map(\.subject))
        for workload in workloads
        where WorkloadCounts.resources.map(\.description).contains(
          workload.resource)
        {
          let versions = new.reconcile(workload, from: old)
          guard !versions.isEmpty else { continue }
          pods.merge(versions) { $1 }
          stale.formUnion(old.services(selecting: workload) + new.services(selecting: workload))
        }
      }.reads
    }
    let started = StateReader(state.replacing(pods))
    let (slices, reads) = started.recording {
      stale.map(started.republish).reduce(into: Versions()) { $0.merge($1) { $1 } }
    }
    return (started.state.replacing(slices), oldReads.all + newReads.all + reads.all)
  }
}

extension StateReader {
  /// The pods that stand for a workload which has fewer.
  private static let samplePods: Int = 3

  /// Returns the inputs of a Service's EndpointSlices, besides its pods.
  fileprivate func routing(of service: Subject) -> [JSONValue] {
    let spec = CoreV1.Service(object(service) ?? .null).spec
    guard spec.selector.isEmpty else { return [spec.json] }
    let manual = object(Subject(.endpoints, namespace: service.namespace, name: service.name))
    return [spec.json] + CoreV1.Endpoints(manual ?? .null).subsets.map(\.json)
  }

  /// Returns a node without the taint of a cordon that has ended; nil if it has none.
  fileprivate func uncordoned(_ subject: Subject) -> JSONValue? {
    var node = CoreV1.Node(object(subject) ?? .null)
    let taints = node.spec.taints.filter { $0.key != "node.kubernetes.io/unschedulable" }
    guard node.spec.unschedulable != true, taints.count < node.spec.taints.count else { return nil }
    node.spec.taints = taints
    return node.json
  }

  /// Returns the pods that a workload loses and gains.
  ///
  /// A copy cannot run a program. So new pods are Ready only if the workload has a Ready pod, or has
  /// none that started.
  fileprivate func reconcile(_ subject: Subject, from old: StateReader) -> ClusterState.Versions {
    let before = old.podSource(subject)
    let present = before.map { old.allPods(of: $0, includesTerminating: true) } ?? []
    func name(_ pod: CoreV1.Pod) -> Subject {
      Subject(.pods, namespace: subject.namespace, name: pod.metadata.name)
    }
    var versions = ClusterState.Versions(present.map { (name($0), nil) }) { $1 }
    guard let workload = podSource(subject) else { return versions }
    let ready = present.filter { $0.isActive && $0.isReady }
    let isRolled = before?.template != workload.template
    let isHeld = WorkloadCounts(workload.object, as: subject)?.isHeld == true
    if isRolled, isHeld, !present.isEmpty { return [:] }
    let isEdited = isRolled || before?.desired != workload.desired
    let count = min(Int(workload.desired), max(present.count, Self.samplePods))
    guard isEdited || ready.count < count else { return [:] }
    var pods = isRolled ? [] : Array(ready.prefix(count))
    if pods.count < count {
      let wasBlocked = before.map(old.blocksNextPod) ?? true
      let mayStart =
        ready.isEmpty
        ? wasBlocked && !present.contains { $0.status.phase == "Running" } : wasBlocked || isEdited
      guard mayStart, !blocksNextPod(of: workload) else { return [:] }
      let replaced = isRolled ? present : present.filter { !$0.isActive || !$0.isReady }
      pods += (0..<count - pods.count).map { index in
        workload.readyPod(index, replacing: replaced.dropFirst(index).first, of: before)
      }
    }
    for pod in pods { versions[name(pod)] = pod.json }
    var settled = AppsV1.Deployment(workload.object)
    (settled.status.conditions, settled.status.replicas) = ([], workload.desired)
    versions[subject] = settled.json
    return versions
  }

  private func blocksNextPod(of workload: PodSource) -> Bool {
    let checks: [any WorkloadCheck.Type] = [
      ReferenceCheck.self, AdmissionCheck.self, SchedulingCheck.self,
    ]
    return checks.contains { $0.findings(of: workload, in: self).contains { $0.severity == .harm } }
  }

  /// Returns the EndpointSlices that a Service loses and gains. They list only ready endpoints.
  fileprivate func republish(_ service: Subject) -> ClusterState.Versions {
    let (namespace, spec) = (service.namespace, CoreV1.Service(object(service) ?? .null).spec)
    // The nodes of the endpoints, by the names of the ports that they serve.
    var groups: [[String]: [String]] = [:]
    if spec.selector.isEmpty {
      // Without Endpoints to mirror, a user writes the slices.
      let manual = object(Subject(.endpoints, namespace: namespace, name: service.name))
      guard let manual else { return [:] }
      for subset in CoreV1.Endpoints(manual).subsets {
        groups[subset.ports.map(\.name), default: []] += subset.addresses.map { _ in "" }
      }
    } else {
      let selector = LabelSelector(labels: spec.selector.object)
      for pod in list(Subject(.pods, namespace: namespace)).map({ CoreV1.Pod($0.value) })
      where pod.isActive && selector.matches(pod.metadata.labelObject)
        && (pod.isReady || spec.publishNotReadyAddresses == true)
      {
        let declared = (pod.spec.containers + pod.spec.initContainers).flatMap(\.ports).map(\.name)
        let served = spec.ports.filter { $0.target.json.stringValue.map(declared.contains) ?? true }
        groups[served.map(\.name), default: []].append(pod.spec.nodeName)
      }
    }
    func name(_ name: String) -> Subject {
      Subject(.endpointSlices, namespace: namespace, name: name)
    }
    var versions = ClusterState.Versions(slices(of: service).map { (name($0.metadata.name), nil) })
    {
      $1
    }
    for (index, (ports, nodes)) in groups.enumerated() {
      var slice: JSONValue = [
        "ports": .array(ports.map { ["name": .string($0)] }),
        "endpoints": .array(nodes.map { ["nodeName": .string($0)] }),
      ]
      slice.meta.labels[Self.serviceLabel] = service.name
      versions[name("\(service.name)-copy-\(index)")] = slice
    }
    return versions
  }
}
