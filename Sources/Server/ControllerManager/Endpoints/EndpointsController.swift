import JSONDocument
import KubernetesClient
import KubernetesCore
import NIOConcurrencyHelpers

/// Writes the Endpoints object of each service with a selector.
enum EndpointsController {
  @Sendable static func make(_ context: ControllerContext) -> @Sendable () async -> Void {
    let services = ServiceQueue(context)
    let endpoints = context.informers.informer(.endpoints)
    endpoints.addHandler { delta in
      // Mends what somebody else changed or deleted. And a service may go while its endpoints are
      // written: they are seen only after its end, and nothing else would ask for them again.
      if services.services[delta.key] != nil || EndpointsPlanner.isOwn(delta.object) {
        services.queue.wake(delta.key, by: delta.revision)
      }
    }
    let times = NIOLockedValueBox(TriggerTimes())
    let controller = Controller(
      name: context.name, queue: services.queue, workers: context.options.workers,
      informers: context.informers
    ) { key in
      let found = endpoints[key]
      guard let service = services.services[key] else {
        times.withLockedValue { $0.forget(key) }
        guard let found, EndpointsPlanner.isOwn(found) else { return nil }
        _ = try await ignoringNotFound {
          try await context.client.delete(
            .endpoints, namespace: key.namespace, name: key.name,
            options: DeleteOptions(preconditionUID: found.meta.uid))
        }
        return nil
      }
      guard !service.meta.isBeingDeleted else { return nil }
      guard ServiceEndpoints.isManaged(service) else {
        if context.options.imitatesUpstream { return nil }
        if let found, EndpointsPlanner.isOwn(found), found["subsets"] != nil {
          try await removeStaleAddresses(key, context.client)
        }
        return nil
      }
      let pods = services.pods(of: service)
      let time = times.withLockedValue { $0.next(service, pods: pods) }
      guard let plan = EndpointsPlanner.plan(service: service, pods: pods, found: found) else {
        return nil
      }
      let object = TriggerTimes.stamp(plan, time)
      if found == nil {
        _ = try await context.client.create(.endpoints, namespace: key.namespace, object: object)
      } else {
        _ = try await context.client.update(
          .endpoints, namespace: key.namespace, name: key.name, object: object)
      }
      return nil
    }
    return { await controller.run() }
  }

  /// Empties the Endpoints of a Service that lost its selector, which would otherwise be mirrored.
  ///
  /// The object stays, for a client that is about to patch it. Informers drop `managedFields`.
  private static func removeStaleAddresses(_ key: ObjectKey, _ client: any KubernetesClient)
    async throws
  {
    var endpoints = try await client.get(.endpoints, namespace: key.namespace, name: key.name)
    guard EndpointsPlanner.hasOwnAddresses(endpoints) else { return }
    endpoints["subsets"] = nil
    _ = try await client.update(
      .endpoints, namespace: key.namespace, name: key.name, object: endpoints)
  }
}

/// Writes the EndpointSlices of each service with a selector.
enum EndpointSliceController {
  private static let serviceIndex = "service"
  private static let hintsIndex: String = "topology-hints"

  @Sendable static func make(_ context: ControllerContext) -> @Sendable () async -> Void {
    let services = ServiceQueue(context)
    let slices = context.informers.informer(.endpointSlices)
    let nodes = context.informers.informer(.nodes)
    services.services.addIndex(hintsIndex) { TopologyHints.isRequested(by: $0) ? [""] : [] }
    let capacities = NIOLockedValueBox<[String: TopologyHints.NodeCapacity]>([:])
    nodes.addHandler { delta in
      let capacity = delta.new.flatMap { TopologyHints.NodeCapacity(CoreV1.Node($0)) }
      let isChanged = capacities.withLockedValue { capacities in
        defer { capacities[delta.key.name] = capacity }
        return capacities[delta.key.name] != capacity
      }
      for service in isChanged ? services.services.list(index: hintsIndex, value: "") : [] {
        services.queue.add(service.key, cause: delta.revision)
      }
      // Of a new node there are no endpoints yet.
      guard let old = delta.old, let new = delta.new, zone(of: old) != zone(of: new) else { return }
      for service in services.services.list() {
        services.queue.add(service.key, cause: delta.revision)
      }
    }
    slices.addIndex(serviceIndex) { slice in
      guard slice.meta.label(EndpointSlicePlanner.managedBy) == EndpointSlicePlanner.manager,
        let name = slice.meta.label(EndpointSlicePlanner.serviceName)
      else { return [] }
      return ["\(slice.meta.namespace)/\(name)"]
    }
    slices.addHandler { delta in
      guard delta.object.meta.label(EndpointSlicePlanner.managedBy) == EndpointSlicePlanner.manager,
        let name = delta.object.meta.label(EndpointSlicePlanner.serviceName)
      else { return }
      services.queue.wake(ObjectKey(namespace: delta.key.namespace, name: name), by: delta.revision)
    }
    let times = NIOLockedValueBox(TriggerTimes())
    let controller = Controller(
      name: context.name, queue: services.queue, workers: context.options.workers,
      informers: context.informers
    ) { key in
      let found = slices.list(index: serviceIndex, value: key.description)
      var plan = EndpointSlicePlanner.Plan(delete: found)
      if services.services[key] == nil { times.withLockedValue { $0.forget(key) } }
      if let service = services.services[key], !service.meta.isBeingDeleted {
        guard ServiceEndpoints.isManaged(service) else {
          if context.options.imitatesUpstream { return nil }
          // Slices from the time when it had a selector would keep attracting traffic.
          plan.delete = found.filter { $0.isControlled(by: service) }
          try await carryOut(plan, key: key, found: found, client: context.client)
          return nil
        }
        let pods = services.pods(of: service)
        var zones: [String: String] = [:]
        for name in Set(pods.map { CoreV1.Pod($0).spec.nodeName }) where !name.isEmpty {
          zones[name] = nodes.get(name: name).flatMap(zone)
        }
        var hints: [IPFamily: TopologyHints] = [:]
        for family in CoreV1.Service(service).families
        where TopologyHints.isRequested(by: service) {
          let allocated = TopologyHints(
            endpoints: ServiceEndpoints.find(service, pods: pods, family: family), zones: zones,
            nodes: capacities.withLockedValue { Array($0.values) })
          report(allocated, of: service, family: family, found: found, to: context.recorder)
          hints[family] = allocated
        }
        plan = EndpointSlicePlanner.plan(
          service: service, pods: pods, found: found, zones: zones, hints: hints)
        let time = times.withLockedValue { $0.next(service, pods: pods) }
        plan.create = plan.create.map { TriggerTimes.stamp($0, time) }
        plan.update = plan.update.map { TriggerTimes.stamp($0, time) }
      }
      try await carryOut(plan, key: key, found: found, client: context.client)
      return nil
    }
    return { await controller.run() }
  }

  /// Records why a Service gets no hints, or that it gets them from now on.
  private static func report(
    _ hints: TopologyHints, of service: JSONValue, family: IPFamily, found: [JSONValue],
    to recorder: EventRecorder
  ) {
    let reference = ObjectReference(apiVersion: "v1", kind: "Service", object: service)
    let suffix = ", addressType: \(family)"
    let endpoints = found.lazy.map { DiscoveryV1.EndpointSlice($0) }
      .filter { $0.addressType == family.rawValue }.flatMap(\.endpoints)
    if let obstacle = hints.obstacle {
      recorder.record(
        about: reference, .warning, reason: "TopologyAwareHintsDisabled", message: obstacle + suffix)
    } else if !endpoints.contains(where: \.hints.isPresent) {
      recorder.record(
        about: reference, reason: "TopologyAwareHintsEnabled",
        message: "Topology Aware Hints has been enabled" + suffix)
    }
  }

  private static func zone(of node: JSONValue) -> String? {
    node.meta.label(EndpointPlaces.zoneLabel)
  }

  static func carryOut(
    _ plan: EndpointSlicePlanner.Plan, key: ObjectKey, found: [JSONValue],
    client: any KubernetesClient
  ) async throws {
    var taken = Set(found.map(\.meta.name))
    for slice in plan.create {
      var slice = slice
      let name = EndpointSlicePlanner.name(of: slice, service: key.name, besides: taken)
      taken.insert(name)
      slice.set(.string(name), at: "metadata", "name")
      _ = try await client.create(.endpointSlices, namespace: key.namespace, object: slice)
    }
    for slice in plan.update {
      _ = try await client.update(
        .endpointSlices, namespace: key.namespace, name: slice.meta.name, object: slice)
    }
    for slice in plan.delete {
      _ = try await ignoringNotFound {
        try await client.delete(
          .endpointSlices, namespace: key.namespace, name: slice.meta.name,
          options: DeleteOptions(preconditionUID: slice.meta.uid))
      }
    }
  }
}
