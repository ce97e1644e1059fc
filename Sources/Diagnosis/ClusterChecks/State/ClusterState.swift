import JSONDocument
import Keyspace
import KubernetesCore

/// The input of the checks: the objects of a cluster at one moment.
public struct ClusterState: Sendable {
  var keyspace: KeyspaceSnapshot
  let coverage: Coverage
  /// The moment against which expiry dates are compared. Checks read `StateReader.now`.
  var time: Timestamp
  /// Whether the cluster does not run Taffrail. Pods then serve its DNS, also if the state lacks them.
  package var isForeign: Bool = false
  /// The resources whose list failed, although the caller may list them.
  package var failedLists: Set<String> = []

  /// Takes objects as an API server returns them, each with its `apiVersion` and `kind`. A custom
  /// object is left out unless its CRD is among them.
  ///
  /// - Parameter unreadable: The storage names of resources whose objects may be absent from the
  ///   list, such as `nodes` or `deployments.apps`.
  public init(objects: [JSONValue], unreadable: [String] = [], time: Timestamp) {
    var custom: [[String]: String] = [:]
    for definition in objects.map(ApiextensionsV1.CustomResourceDefinition.init)
    where definition.kind == "CustomResourceDefinition" {
      custom[[definition.spec.group, definition.spec.names.kind]] = definition.metadata.name
    }
    let entries = objects.compactMap { object -> Entry? in
      // Every kind has these fields where a pod has them.
      let (version, kind) = (CoreV1.Pod(object).apiVersion, CoreV1.Pod(object).kind)
      guard
        let resource = BuiltInResources.resource(apiVersion: version, kind: kind)?.storageGVR
          .description ?? custom[[String(version.prefix { $0 != "/" }), kind]]
      else { return nil }
      let name = Subject(
        resource: resource, namespace: object.meta.namespace, name: object.meta.name)
      return Entry(key: name.key, value: object.serialized(), createRevision: 1, modRevision: 1)
    }
    self.init(entries: entries, coverage: Coverage(withheld: unreadable), time: time)
  }

  package init(entries: [Entry], coverage: Coverage, time: Timestamp) {
    let revision = entries.lazy.map(\.modRevision).max() ?? 1
    self.init(
      KeyspaceState(restoring: entries, revision: revision, requests: []).snapshot,
      coverage: coverage, time: time)
  }

  package init(_ keyspace: KeyspaceSnapshot, coverage: Coverage, time: Timestamp) {
    self.keyspace = keyspace
    self.coverage = coverage
    self.time = time
  }

  package func services(selecting workload: Subject) -> [Subject] {
    let reader = StateReader(self)
    return reader.services(selecting: reader.workload(of: workload))
  }

  package func isTerminating(namespace: String) -> Bool {
    StateReader(self).object(Subject(.namespaces, name: namespace))?.meta.isBeingDeleted == true
  }

  /// Whether an object is deleted, being deleted, suspended or left without pods on purpose.
  package func isWithdrawn(_ subject: Subject) -> Bool {
    guard !subject.name.isEmpty else { return false }
    let reader = StateReader(self)
    guard let object = reader.object(subject) else { return true }
    return object.meta.isBeingDeleted || isTerminating(namespace: subject.namespace)
      || reader.isScaledToZero(subject) || subject.isOne(of: .services) && reader.isIdle(subject)
      // A paused Deployment keeps its pods.
      || !subject.isOne(of: .deployments) && StatusView(object).isSuspended
  }

  package func creation(of subject: Subject) -> Timestamp? {
    StateReader(self).object(subject)?.meta.creationTimestamp
  }

  package func object(_ subject: Subject) -> JSONValue? { StateReader(self).object(subject) }

  package func objects(in collection: Subject) -> [JSONValue] {
    StateReader(self).list(collection).map(\.value)
  }

  /// Whether a container of a workload has restarted within the ten minutes after which the kubelet
  /// forgives a crash.
  func mayCrashAgain(_ workload: Subject) -> Bool {
    let reader = StateReader(self)
    let pods = reader.podSource(workload).map { Array(reader.pods(of: $0)) } ?? []
    let statuses = pods.map(\.status).flatMap { $0.initContainerStatuses + $0.containerStatuses }
    let restarts = statuses.filter { $0.restartCount ?? 0 > 0 }.compactMap(
      \.state.running.startedAt)
    return restarts.contains { time.seconds - $0.seconds < 600 }
  }

  /// Counts the ready endpoints of each Service.
  package func readyEndpoints(of services: [Subject]) -> [Int] {
    let reader = StateReader(self)
    return services.map { reader.readyEndpoints(of: $0) }
  }
}
