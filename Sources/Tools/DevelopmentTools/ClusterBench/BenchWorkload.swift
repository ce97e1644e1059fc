import JSONDocument

/// Deployments of equal size, 100 to a namespace.
public struct BenchWorkload: Sendable, Equatable {
  enum Placement: Sendable {
    case anywhere
    /// A `DoNotSchedule` topology spread constraint over nodes.
    case spread
    /// Required anti-affinity between the pods of a Deployment.
    case antiAffinity
  }

  private static let deploymentsPerNamespace: Int = 100

  public var deployments: Int
  public var replicas: Int
  var placement: Placement = .anywhere

  public var pods: Int { deployments * replicas }

  public init(deployments: Int, replicas: Int) {
    self.deployments = deployments
    self.replicas = replicas
  }

  /// Parses `DEPLOYMENTSxREPLICAS`; nil unless both are 1 to 100,000.
  public init?(parsing text: String) {
    let numbers = text.split(separator: "x", omittingEmptySubsequences: false).map { Int($0) ?? 0 }
    guard numbers.count == 2, numbers.allSatisfy((1...100_000).contains) else { return nil }
    self.init(deployments: numbers[0], replicas: numbers[1])
  }

  var namespaces: [String] {
    stride(from: 0, to: deployments, by: Self.deploymentsPerNamespace).map(namespace(of:))
  }

  func namespace(of deployment: Int) -> String {
    "bench-\(deployment / Self.deploymentsPerNamespace)"
  }

  func name(of deployment: Int) -> String { "app-\(deployment)" }

  func deployment(_ number: Int) -> JSONValue {
    let labels: JSONValue = ["app": .string(name(of: number))]
    let selector: JSONValue = ["matchLabels": labels]
    let requests: JSONValue = ["cpu": "10m", "memory": "16Mi"]
    var spec: JSONValue = [
      "containers": [["name": "app", "image": "app:1", "resources": ["requests": requests]]]
    ]
    var term: JSONValue = ["labelSelector": selector, "topologyKey": "kubernetes.io/hostname"]
    switch placement {
    case .anywhere: break
    case .spread:
      term["maxSkew"] = 1
      term["whenUnsatisfiable"] = "DoNotSchedule"
      spec["topologySpreadConstraints"] = [term]
    case .antiAffinity:
      spec.set(
        [term], at: "affinity", "podAntiAffinity", "requiredDuringSchedulingIgnoredDuringExecution")
    }
    return [
      "apiVersion": "apps/v1", "kind": "Deployment",
      "metadata": ["name": .string(name(of: number))],
      "spec": [
        "replicas": JSONValue(replicas), "selector": selector,
        "template": ["metadata": ["labels": labels], "spec": spec],
      ],
    ]
  }
}
