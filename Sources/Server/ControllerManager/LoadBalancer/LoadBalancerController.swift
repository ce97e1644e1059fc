import ClusterConfiguration
import JSONDocument
import KubernetesClient
import KubernetesCore
import NIOConcurrencyHelpers

/// Publishes node addresses in the status of Services of type LoadBalancer.
///
/// Services compete for ports, so one pass plans all that a `LoadBalancerWorklist` selects.
struct LoadBalancerController: Sendable {
  private static let index: String = "loadbalancer"
  private static let wantedIndex: String = "wanted-ports"
  private static let heldIndex: String = "held-ports"
  private static let everything: ObjectKey = ObjectKey(namespace: "", name: "services")

  private let context: ControllerContext
  private let queue: WorkQueue<ObjectKey> = WorkQueue()
  private let services: Informer
  private let slices: Informer
  private let nodes: Informer
  private let pods: Informer
  private let worklist: NIOLockedValueBox<LoadBalancerWorklist> = NIOLockedValueBox(.init())
  /// The UID, spec and pool with which each Service was last served; nil before the first pass.
  private let servedSpecs: NIOLockedValueBox<[ObjectKey: JSONValue]?> = NIOLockedValueBox(nil)

  @Sendable static func make(_ context: ControllerContext) -> @Sendable () async -> Void {
    let controller = LoadBalancerController(context)
    return { await context.run(controller.queue, workers: 1, reconcile: controller.reconcile) }
  }

  private init(_ context: ControllerContext) {
    self.context = context
    services = context.informers.informer(.services)
    slices = context.informers.informer(.endpointSlices)
    nodes = context.informers.informer(.nodes)
    pods = context.informers.informer(.pods)
    services.addIndex(Self.index) { Self.competesForPorts($0) ? [""] : [] }
    services.addIndex(Self.wantedIndex) {
      LoadBalancerWorklist.wantedPorts(of: CoreV1.Service($0)).map(\.description)
    }
    services.addIndex(Self.heldIndex) {
      LoadBalancerWorklist.heldPorts(of: CoreV1.Service($0)).map(\.description)
    }
    slices.addIndex(Self.index) { ["\(Self.service(of: $0))"] }
    pods.addIndex(Self.index) { Self.hostPorts(of: $0).isEmpty ? [] : [""] }
    let replan: Informer.Handler = { [queue] in queue.add(Self.everything, cause: $0.revision) }
    services.addHandler { [queue, worklist] delta in
      guard Self.competesForPorts(delta.old) || Self.competesForPorts(delta.new) else { return }
      let (old, new) = (delta.old.map { CoreV1.Service($0) }, delta.new.map { CoreV1.Service($0) })
      worklist.withLockedValue { $0.add(delta.key, old: old, new: new) }
      queue.add(Self.everything, for: delta)
    }
    slices.addHandler { [services, worklist] delta in
      let keys = [delta.old, delta.new].compactMap { $0.map(Self.service) }.filter { key in
        services[key].map { CoreV1.Service($0) }?.spec.type == "LoadBalancer"
      }
      guard !keys.isEmpty else { return }
      worklist.withLockedValue { $0.add(services: keys) }
      replan(delta)
    }
    nodes.addHandler { [worklist] delta in
      if delta.old.flatMap(LoadBalancerNode.init) != delta.new.flatMap(LoadBalancerNode.init) {
        worklist.withLockedValue { $0.addEverything() }
        replan(delta)
      }
    }
    pods.addHandler { [worklist] delta in
      let (old, new) = (Self.hostPorts(of: delta.old), Self.hostPorts(of: delta.new))
      guard old != new else { return }
      worklist.withLockedValue { $0.add(ports: old + new) }
      replan(delta)
    }
  }

  private static func competesForPorts(_ object: JSONValue?) -> Bool {
    guard let service = object.map({ CoreV1.Service($0) }) else { return false }
    return LoadBalancerPlanner.isRelevant(service) || service.spec.type == "NodePort"
  }

  private static func hostPorts(of pod: JSONValue?) -> [TransportPort] {
    pod.map { LoadBalancerPlanner.hostPorts(of: CoreV1.Pod($0)).map(\.port) } ?? []
  }

  private static func service(of slice: JSONValue) -> ObjectKey {
    ObjectKey(
      namespace: slice.meta.namespace,
      name: slice.meta.label(EndpointSlicePlanner.serviceName) ?? "")
  }

  private static func servedSpec(of service: CoreV1.Service) -> JSONValue {
    let pool = service.metadata.label(LoadBalancerMember.poolLabel)
    return [.string(service.metadata.uid), service.spec.json, pool.map(JSONValue.string) ?? .null]
  }

  private func select(_ work: LoadBalancerWorklist) -> [CoreV1.Service] {
    guard !work.isEverything else {
      return services.list(index: Self.index, value: "").map { CoreV1.Service($0) }
    }
    return work.select(
      service: { services[$0] },
      wanting: { services.list(index: Self.wantedIndex, value: $0.description) },
      holding: { services.list(index: Self.heldIndex, value: $0.description) })
  }

  /// Notes the specs of a pass, and returns the earlier ones; nil for the first pass.
  private func exchangeSpecs(of relevant: [CoreV1.Service], _ work: LoadBalancerWorklist)
    -> [ObjectKey: JSONValue]?
  {
    servedSpecs.withLockedValue { specs in
      let isFirst = specs == nil
      var previous: [ObjectKey: JSONValue] = [:]
      for service in relevant { previous[service.json.key] = specs?[service.json.key] }
      if isFirst || work.isEverything { specs = [:] }
      for key in work.services { specs?[key] = nil }
      for service in relevant { specs?[service.json.key] = Self.servedSpec(of: service) }
      return isFirst ? nil : previous
    }
  }

  @Sendable private func reconcile(_: ObjectKey) async throws -> Requeue? {
    let work = worklist.withLockedValue { list in
      defer { list = LoadBalancerWorklist() }
      return list
    }
    let selected = select(work)
    let relevant = selected.filter(LoadBalancerPlanner.isRelevant)
    let previous = exchangeSpecs(of: relevant, work)
    guard !relevant.isEmpty else { return nil }
    // They stay in the next pass: to retry, or to hold their ports until the cache has the write.
    var written: Set<ObjectKey> = []
    defer { worklist.withLockedValue { $0.add(services: Array(written)) } }
    var planner = LoadBalancerPlanner(
      isEnabled: context.options.servesLoadBalancers, services: selected,
      nodes: nodes.list().compactMap(LoadBalancerNode.init),
      hostPortPods: pods.list(index: Self.index, value: "").map { CoreV1.Pod($0) }, now: .now)
    planner.canOmitPorts = context.options.usesServiceProxy
    if context.options.usesWireGuard { planner.reservedPorts = [LoadBalancerNode.wireGuardPort] }
    for key in relevant.map(\.json.key) {
      planner.endpoints[key] = slices.list(index: Self.index, value: "\(key)")
        .flatMap { DiscoveryV1.EndpointSlice($0).endpoints }
    }
    // One rejected write does not hold up the other Services.
    var failure: (any Error)?
    for service in planner.services {
      guard let finalizers = planner.remainingFinalizers(of: service) else { continue }
      // The write brings the Service back for its status, if it still exists.
      written.insert(service.json.key)
      do { try await setFinalizers(finalizers, of: service) } catch { failure = error }
    }
    for (service, status) in planner.changes() {
      let key = service.json.key
      guard written.insert(key).inserted else { continue }
      // The cause of the pass is its newest event, which may be another Service's.
      let isEdited = previous.map { $0[key] != Self.servedSpec(of: service) } ?? false
      do {
        try await WriteContext.with(isEdited ? WriteCause(versionOf: service.json) : nil) {
          try await context.updateStatusIfPresent(.services, of: service.json, to: status.json)
          report(status, of: service)
        }
      } catch {
        servedSpecs.withLockedValue { $0?[key] = previous?[key] }
        failure = error
      }
    }
    if let failure { throw failure }
    return nil
  }

  /// Writes through the status subresource, as upstream does: its role allows nothing else.
  private func setFinalizers(_ finalizers: [String], of service: CoreV1.Service) async throws {
    var changed = service
    changed.metadata.finalizers = finalizers
    let (object, key) = (changed.json, service.json.key)
    try await WriteContext.with(WriteCause(versionOf: service.json)) {
      _ = try await ignoringNotFound {
        try await context.client.update(
          .services, namespace: key.namespace, name: key.name, object: object,
          subresource: "status")
      }
    }
  }

  private func report(_ status: CoreV1.ServiceStatus, of service: CoreV1.Service) {
    for condition in status.conditions
    where condition.type == LoadBalancerPlanner.conditionType
      && condition.reason.hasSuffix("PortConflict")
    {
      context.recorder.record(
        about: ObjectReference(apiVersion: "v1", kind: "Service", object: service.json), .warning,
        reason: condition.reason, message: condition.message)
    }
  }
}
