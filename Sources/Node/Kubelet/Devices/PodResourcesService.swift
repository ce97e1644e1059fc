import KubernetesCore
import PluginProtocols

/// The pod resources API, from which monitoring agents and CNI plugins learn a container's devices.
struct PodResourcesService: Sendable {
  static let service: String = "v1.PodResourcesLister"

  var plugins: DevicePluginManager
  var claims: ClaimManager
  /// Returns the admitted pods that have not ended.
  var pods: @Sendable () async -> [PodSpecification]

  var server: PluginServer {
    var server = PluginServer()
    server.add(Self.service, "List") { (_: PodResources_ListPodResourcesRequest) in
      var response = PodResources_ListPodResourcesResponse()
      for pod in await pods() { response.podResources.append(await resources(of: pod)) }
      response.podResources.sort { ($0.namespace, $0.name) < ($1.namespace, $1.name) }
      return response
    }
    server.add(Self.service, "Get") { (request: PodResources_GetPodResourcesRequest) in
      let pod = await pods().first {
        $0.view.metadata.name == request.podName
          && $0.view.metadata.namespace == request.podNamespace
      }
      guard let pod else {
        throw PluginError(
          .notFound, "pod \(request.podName) in namespace \(request.podNamespace) not found")
      }
      var response = PodResources_GetPodResourcesResponse()
      response.podResources = await resources(of: pod)
      return response
    }
    server.add(Self.service, "GetAllocatableResources") {
      (_: PodResources_AllocatableResourcesRequest) in
      let state = plugins.state
      var response = PodResources_AllocatableResourcesResponse()
      response.devices = state.presence.keys.sorted().flatMap { resource in
        state.ledger.devices(of: resource).filter(\.isHealthy).map {
          Self.message($0.id, of: resource, state.ledger)
        }
      }
      return response
    }
    return server
  }

  /// Describes the sidecars and app containers.
  private func resources(of pod: PodSpecification) async -> PodResources_PodResources {
    let metadata = pod.view.metadata
    let records = await claims.records(of: metadata.uid)
    let ledger = plugins.state.ledger
    var result = PodResources_PodResources()
    (result.name, result.namespace) = (metadata.name, metadata.namespace)
    result.containers = (pod.initContainers.filter(\.isSidecar) + pod.containers).map { container in
      var entry = PodResources_ContainerResources()
      entry.name = container.name
      for assignment in ledger.assignments[metadata.uid] ?? []
      where assignment.request.container == container.name && assignment.grant != nil {
        entry.devices += assignment.ids.map {
          Self.message($0, of: assignment.request.resource, ledger)
        }
      }
      let used = PodClaims(pod: pod.view).uses(of: container.view).map(\.claim)
      entry.dynamicResources = records.filter { used.contains($0.name) }.map(Self.message(_:))
      return entry
    }
    return result
  }

  private static func message(_ id: String, of resource: String, _ ledger: DeviceLedger)
    -> PodResources_ContainerDevices
  {
    var message = PodResources_ContainerDevices()
    message.resourceName = resource
    message.deviceIds = [id]
    for number in ledger.device(id, of: resource)?.numaNodes ?? [] {
      var node = PodResources_NUMANode()
      node.id = number
      message.topology.nodes.append(node)
    }
    return message
  }

  private static func message(_ claim: ClaimRecord) -> PodResources_DynamicResource {
    var message = PodResources_DynamicResource()
    (message.claimName, message.claimNamespace) = (claim.name, claim.namespace)
    message.claimResources = (claim.devices ?? []).map { device in
      var resource = PodResources_ClaimResource()
      resource.driverName = device.driver
      resource.poolName = device.pool
      resource.deviceName = device.name
      if let shareID = device.shareID { resource.shareID = shareID }
      resource.cdiDevices = device.cdiDevices.map { name in
        var cdi = PodResources_CDIDevice()
        cdi.name = name
        return cdi
      }
      return resource
    }
    return message
  }
}
