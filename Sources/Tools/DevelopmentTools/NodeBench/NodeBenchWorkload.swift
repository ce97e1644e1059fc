import JSONDocument
import KubernetesClient
import KubernetesCore

/// The objects of `NodeBench`: Deployments with a Service each, and one NetworkPolicy.
struct NodeBenchWorkload: Sendable {
  private static let overloadCodes: Set<Int> = [429, 503, 504]
  private static let networkPolicies: GroupVersionResource = GroupVersionResource(
    group: "networking.k8s.io", resource: "networkpolicies")

  let shape: BenchWorkload
  private let client: HTTPSClient
  private let deployments: Informer

  init(_ shape: BenchWorkload, client: HTTPSClient) {
    self.shape = shape
    self.client = client
    deployments = Informer(client: client, resource: .deployments)
  }

  /// Follows the Deployments until cancelled.
  func run() async { await deployments.run() }

  /// Creates the namespaces, and a policy that admits only the second Deployment to the first.
  func prepare() async throws {
    for name in shape.namespaces {
      try await create(
        .namespaces, in: nil,
        ["apiVersion": "v1", "kind": "Namespace", "metadata": ["name": .string(name)]])
    }
    func selector(_ number: Int) -> JSONValue {
      ["matchLabels": ["app": .string(shape.name(of: number))]]
    }
    try await create(
      Self.networkPolicies, in: shape.namespace(of: 0),
      [
        "apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy",
        "metadata": ["name": "bench"],
        "spec": [
          "podSelector": selector(0), "ingress": [["from": [["podSelector": selector(1)]]]],
        ],
      ])
  }

  func createDeployments(_ numbers: Range<Int>) async throws {
    for number in numbers {
      try await create(.deployments, in: shape.namespace(of: number), shape.deployment(number))
    }
  }

  func createServices(_ numbers: Range<Int>) async throws {
    for number in numbers {
      let name = JSONValue.string(shape.name(of: number))
      try await create(
        .services, in: shape.namespace(of: number),
        [
          "apiVersion": "v1", "kind": "Service", "metadata": ["name": name],
          "spec": ["selector": ["app": name], "ports": [["port": 80]]],
        ])
    }
  }

  /// Starts a rolling update of each Deployment.
  func update(_ numbers: Range<Int>) async throws {
    let patch: JSONValue = [
      "spec": ["template": ["spec": ["containers": [["name": "app", "image": "app:2"]]]]]
    ]
    for number in numbers {
      try await Self.retrying {
        _ = try await client.patch(
          .deployments, namespace: shape.namespace(of: number), name: shape.name(of: number),
          patch: patch, type: .strategicMerge, subresource: nil)
      }
    }
  }

  /// Returns the number of pods in the cluster.
  func podCount() async throws -> Int {
    let page = try await Self.retrying { try await client.read(path: "/api/v1/pods?limit=1") }
    let remaining = page.at("metadata", "remainingItemCount")?.intValue ?? 0
    return (page["items"]?.arrayValue?.count ?? 0) + Int(remaining)
  }

  /// Returns the number of pods that the Deployments lack or have in excess at `generation`.
  func pendingPods(of numbers: Range<Int>, generation: Int64) -> Int {
    numbers.reduce(0) { sum, number in
      let object = deployments.get(
        namespace: shape.namespace(of: number), name: shape.name(of: number))
      let status = AppsV1.Deployment(object ?? .null).status
      guard status.observedGeneration ?? 0 >= generation else { return sum + shape.replicas }
      let old = (status.replicas ?? 0) - (status.updatedReplicas ?? 0)
      return sum + max(Int(old), shape.replicas - Int((status.availableReplicas ?? 0) - old))
    }
  }

  /// Returns `numbers` from the first Service whose EndpointSlices do not have exactly its
  /// Deployment's pods.
  func pendingServices(_ numbers: Range<Int>) async throws -> Range<Int> {
    for number in numbers {
      let slices = try await Self.retrying {
        try await client.list(
          .endpointSlices, namespace: shape.namespace(of: number),
          options: ListOptions(
            labelSelector: "kubernetes.io/service-name=\(shape.name(of: number))"))
      }
      let count = slices.items.reduce(0) { $0 + DiscoveryV1.EndpointSlice($1).endpoints.count }
      if count != shape.replicas { return number..<numbers.upperBound }
    }
    return numbers.upperBound..<numbers.upperBound
  }

  private func create(_ resource: GroupVersionResource, in namespace: String?, _ object: JSONValue)
    async throws
  {
    do {
      _ = try await Self.retrying {
        try await client.create(resource, namespace: namespace, object: object)
      }
    } catch let status as APIStatus where status.reason == "AlreadyExists" {
      // An earlier attempt took effect although its response was lost.
    }
  }

  /// Repeats a request that an overloaded server did not serve, up to ten times.
  static func retrying<Value>(_ request: () async throws -> Value) async throws -> Value {
    for _ in 1..<10 {
      do { return try await request() } catch let status as APIStatus
        where overloadCodes.contains(status.code)
      {
        try await Task.sleep(for: .milliseconds(200))
      }
    }
    return try await request()
  }
}
