import JSONDocument
import KubernetesClient
import KubernetesCore

/// Mirrors Endpoints objects of services without a selector in EndpointSlices, which is where
/// proxies look.
enum EndpointSliceMirroringController {
  private static let sourceIndex = "mirrored-endpoints"

  @Sendable static func make(_ context: ControllerContext) -> @Sendable () async -> Void {
    let services = context.informers.informer(.services)
    let endpoints = context.informers.informer(.endpoints)
    let slices = context.informers.informer(.endpointSlices)
    let queue = WorkQueue<ObjectKey>()
    /// The Endpoints object that a slice mirrors.
    let source: @Sendable (JSONValue) -> ObjectKey? = { slice in
      guard slice.meta.label(EndpointSlicePlanner.managedBy) == MirroredSlices.manager,
        let name = slice.meta.label(EndpointSlicePlanner.serviceName)
      else { return nil }
      return ObjectKey(namespace: slice.meta.namespace, name: name)
    }
    slices.addIndex(sourceIndex) { source($0).map { [$0.description] } ?? [] }
    slices.addHandler { delta in
      if let key = source(delta.object) { queue.wake(key, by: delta.revision) }
    }
    services.addHandler { delta in
      if endpoints[delta.key] != nil { queue.add(delta.key, for: delta) }
    }
    endpoints.addHandler { queue.add($0.key, cause: $0.revision) }
    return {
      await context.run(queue) { key in
        let found = slices.list(index: sourceIndex, value: key.description)
        var plan = EndpointSlicePlanner.Plan(delete: found)
        if let object = endpoints[key], !object.meta.isBeingDeleted,
          MirroredSlices.isMirrored(object, service: services[key])
        {
          plan = MirroredSlices.plan(endpoints: object, found: found)
        }
        try await EndpointSliceController.carryOut(
          plan, key: key, found: found, client: context.client)
        return nil
      }
    }
  }
}
