import JSONDocument
import KubernetesClient
import KubernetesCore

/// What a pod's claim asks for where its containers ask for devices as resources (KEP-5004), and which
/// container each request is for. Pure.
struct ExtendedClaim: Sendable {
  private struct Container {
    var name: String
    /// All that it asks for, in the order of the names: positions are part of the requests' names.
    var resources: [String]
    var amounts: [String: Quantity]
    /// Others run beside it until the pod ends.
    var isLasting: Bool

    init(_ container: JSONValue, isInitial: Bool) {
      name = container["name"]?.stringValue ?? ""
      amounts = PodResources.amounts(container.at("resources", "requests"))
      resources = amounts.keys.sorted()
      isLasting = !isInitial || container["restartPolicy"] == "Always"
    }

    func count(_ resource: String) -> Int64 { amounts[resource]?.value ?? 0 }

    func request(_ resource: String, _ position: Int) -> String {
      "container-\(position)-request-\(resources.firstIndex(of: resource) ?? 0)"
    }
  }

  private struct Request {
    var name: String
    var position: Int
    var count: Int64
  }

  private(set) var requests: [JSONValue] = []
  /// As the pod's status has them.
  private(set) var mappings: [JSONValue] = []

  /// - Parameter classes: the resources that devices are to serve, each with the devices' class.
  init(for pod: JSONValue, classes: [String: String]) {
    let spec = CoreV1.Pod(pod).spec
    let containers =
      spec.initContainers.map { Container($0.json, isInitial: true) }
      + spec.containers.map { Container($0.json, isInitial: false) }
    for (resource, className) in classes.sorted(by: { $0.key < $1.key }) {
      add(resource, className, containers)
    }
    requests.sort { ($0["name"]?.stringValue ?? "") < ($1["name"]?.stringValue ?? "") }
  }

  private mutating func add(_ resource: String, _ className: String, _ containers: [Container]) {
    var lasting: [Request] = []
    for (position, container) in containers.enumerated() where container.isLasting {
      let count = container.count(resource)
      guard count > 0 else { continue }
      let request = Request(
        name: container.request(resource, position), position: position, count: count)
      lasting.append(request)
      map(container, resource, to: request.name)
    }
    // Init containers run one after another, before the others have their devices: they use these, and
    // have one more request together where that is not enough.
    var shared: Request?
    var users: [(container: Container, request: String?)] = []
    for (position, container) in containers.enumerated() where !container.isLasting {
      var missing = container.count(resource)
      for request in lasting where missing > 0 && request.position > position {
        users.append((container, request.name))
        missing -= request.count
      }
      guard missing > 0 else { continue }
      users.append((container, nil))
      if missing > shared?.count ?? 0 {
        shared = Request(
          name: container.request(resource, position), position: position, count: missing)
      }
    }
    for (container, request) in users {
      map(container, resource, to: request ?? shared?.name ?? "")
    }
    for request in lasting + (shared.map { [$0] } ?? []) {
      requests.append([
        "name": .string(request.name),
        "exactly": [
          "deviceClassName": .string(className), "allocationMode": "ExactCount",
          "count": .int(request.count),
        ],
      ])
    }
  }

  private mutating func map(_ container: Container, _ resource: String, to request: String) {
    mappings.append([
      "containerName": .string(container.name), "resourceName": .string(resource),
      "requestName": .string(request),
    ])
  }

  func object(for pod: SchedulingPod) -> JSONValue {
    [
      "apiVersion": "resource.k8s.io/v1", "kind": "ResourceClaim",
      "metadata": [
        "generateName": .string("\(pod.key.name)-extended-resources-"),
        "namespace": .string(pod.key.namespace),
        "annotations": [DeviceSurroundings.annotation: "true"],
        "finalizers": [.string(DeviceClaims.finalizer)],
        // The pod may go first: its claim has devices for as long as it is there.
        "ownerReferences": [
          [
            "apiVersion": "v1", "kind": "Pod", "name": .string(pod.key.name),
            "uid": .string(pod.uid), "controller": true,
          ]
        ],
      ], "spec": ["devices": ["requests": .array(requests)]],
    ]
  }
}
