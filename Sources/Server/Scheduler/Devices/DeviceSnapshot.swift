import JSONDocument
import KubernetesClient
import KubernetesCore

/// The devices of the nodes, and who has them, with what was decided and has not been seen yet.
struct DeviceSnapshot: Sendable {
  /// Upstream's bound for the pods that share a claim.
  static let maximumReservations = 256

  /// Before the name of a device class: the resource as which pods may always ask for its devices.
  static let resourcePrefix = "deviceclass.resource.kubernetes.io/"

  private(set) var claims: [ObjectKey: JSONValue] = [:]
  private(set) var classes: [String: DeviceClass] = [:]
  private var slices: [String: DeviceSlice] = [:]
  private var assumed: [ObjectKey: JSONValue] = [:]
  /// The names of the classes whose devices can be asked for as a resource.
  private var classesOfResources: [String: Set<String>] = [:]
  /// Claims that were made because pods asked for devices as resources, by the pods' uids.
  private var extendedClaims: [String: ObjectKey] = [:]

  mutating func setClaim(_ key: ObjectKey, _ claim: JSONValue?) {
    if claim?.at("status", "allocation") != nil || claim?.meta.uid != claims[key]?.meta.uid {
      assumed[key] = nil
    }
    if let owner = claim.flatMap(DeviceSurroundings.owner) {
      extendedClaims[owner.uid] = key
      if claim?.at("status", "allocation") != nil {
        assumed[DeviceStep.placeholder(namespace: key.namespace, uid: owner.uid)] = nil
      }
    } else if let owner = claims[key].flatMap(DeviceSurroundings.owner),
      extendedClaims[owner.uid] == key
    {
      extendedClaims[owner.uid] = nil
    }
    claims[key] = claim
  }

  mutating func setClass(_ name: String, _ object: JSONValue?) {
    if let resource = classes[name]?.resource {
      classesOfResources[resource]?.remove(name)
      if classesOfResources[resource]?.isEmpty == true { classesOfResources[resource] = nil }
    }
    classes[name] = object.map { DeviceClass($0) }
    if let resource = classes[name]?.resource {
      classesOfResources[resource, default: []].insert(name)
    }
  }

  /// The class whose devices serve a resource: the newest that names it, so that another can take its
  /// place.
  private func deviceClass(of resource: String) -> String? {
    if resource.hasPrefix(Self.resourcePrefix) {
      let name = String(resource.dropFirst(Self.resourcePrefix.count))
      return classes[name] == nil ? nil : name
    }
    return classesOfResources[resource]?.max { left, right in
      let (old, new) = (classes[left]?.created ?? "", classes[right]?.created ?? "")
      return old == new ? left > right : old < new
    }
  }

  /// The resources that a pod asks for and devices may serve, with their classes.
  func classes(for pod: SchedulingPod) -> [String: String] {
    var found: [String: String] = [:]
    for (resource, amount) in pod.requests.extended where amount > 0 {
      found[resource] = deviceClass(of: resource)
    }
    return found
  }

  /// A claim of an earlier try to place the pod.
  func extendedClaim(of pod: SchedulingPod) -> ObjectKey? { extendedClaims[pod.uid] }

  mutating func setSlice(_ name: String, _ object: JSONValue?) {
    slices[name] = object.flatMap { DeviceSlice($0) }
  }

  mutating func assume(_ step: DeviceStep) {
    if let allocation = step.allocation { assumed[step.claim] = allocation }
  }

  mutating func forget(_ step: DeviceStep) {
    // A step that only reserves a claim leaves the allocation to the pod that assumed it.
    if step.allocation != nil { assumed[step.claim] = nil }
  }

  func allocation(of claim: ObjectKey) -> JSONValue? {
    claims[claim]?.at("status", "allocation") ?? assumed[claim]
  }

  /// Whether all claims that a pod names are there, so that it can be decided upon.
  func hasClaims(of pod: SchedulingPod) -> Bool {
    pod.deviceClaims.allSatisfy { reference in
      guard let claim = reference.claim.flatMap({ claims[$0] }), !claim.meta.isBeingDeleted else {
        return false
      }
      return !reference.isOwn || claim.meta.controller?.uid == pod.uid
    }
  }

  enum Return: Sendable, Hashable {
    case devices(of: ObjectKey)
    /// Goes with its devices.
    case claim(ObjectKey)
  }

  /// What a pod holds that keeps it from nodes, and nobody else uses.
  ///
  /// - Parameter reasons: why it fits nowhere.
  func returnable(by pod: SchedulingPod, _ reasons: some Collection<String>) -> Return? {
    if reasons.contains(DeviceFilter.unavailable), let claim = unused(by: pod) {
      return .devices(of: claim)
    }
    return classes(for: pod).isEmpty ? nil : extendedClaim(of: pod).map { .claim($0) }
  }

  /// Returns the allocated claims of a gang's pending pods that no other pod has reserved.
  func allocations(heldOnlyBy pods: [SchedulingPod]) -> [Return] {
    let uids = Set(pods.map(\.uid))
    let named = Set(pods.flatMap(\.deviceClaims).compactMap(\.claim)).filter { key in
      let users = claims[key]?.at("status", "reservedFor")?.arrayValue ?? []
      return !users.isEmpty && users.allSatisfy { uids.contains($0["uid"]?.stringValue ?? "") }
    }
    return named.map { .devices(of: $0) } + pods.compactMap(extendedClaim).map { .claim($0) }
  }

  private func unused(by pod: SchedulingPod) -> ObjectKey? {
    pod.deviceClaims.compactMap(\.claim).first { key in
      guard let status = claims[key]?["status"], status["allocation"] != nil else { return false }
      let users = status["reservedFor"]?.arrayValue ?? []
      return users.allSatisfy { $0["uid"]?.stringValue == pod.uid }
    }
  }

  /// The devices that claims have; those who only look at them take them from nobody.
  var taken: Set<DeviceID> {
    var taken: Set<DeviceID> = []
    for allocation in claims.values.compactMap({ $0.at("status", "allocation") }) + assumed.values {
      for result in allocation.at("devices", "results")?.arrayValue ?? []
      where result["adminAccess"] != true {
        taken.insert(DeviceID(result))
      }
    }
    return taken
  }

  /// The pools in the order of their names, each as of its newest generation.
  var pools: [DevicePool] {
    var pools: [DevicePool.Name: DevicePool] = [:]
    for slice in slices.values {
      var pool = pools[slice.pool] ?? DevicePool(name: slice.pool, generation: slice.generation)
      if slice.generation > pool.generation {
        pool = DevicePool(name: slice.pool, generation: slice.generation)
      }
      if slice.generation == pool.generation { pool.slices.append(slice) }
      pools[slice.pool] = pool
    }
    return pools.values.sorted { $0.name < $1.name }.map { pool in
      var pool = pool
      pool.slices.sort { $0.name < $1.name }
      return pool
    }
  }
}
