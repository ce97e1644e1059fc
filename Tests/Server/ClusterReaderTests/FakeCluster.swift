import ClusterReader
import JSONDocument
import KubernetesCore
import Synchronization

/// An API server with fixed discovery and lists, for the states that a real one does not show on
/// demand. `Tests/Process/Corpus/test_upstream.py` reads a real one.
final class FakeCluster: ClusterAPI {
  struct Resource {
    var apiVersion: String
    var name: String
    var kind: String
    var items: [JSONValue] = []
    /// Whether only the first list of groups has it.
    var vanishes: Bool = false

    var prefix: String { (apiVersion == "v1" ? "/api/" : "/apis/") + apiVersion }
  }

  /// Returns the status code with which a request fails, given how often it was sent before.
  typealias Fault = @Sendable (_ path: String, _ repeats: Int) -> Int?

  let address: String = "https://fake"
  private let minor: Int
  private let resources: [Resource]
  private let fault: Fault
  private let log: Mutex<[String]> = Mutex([])

  var requests: [String] { log.withLock { $0 } }

  init(minor: Int = 36, _ resources: [Resource], fault: @escaping Fault = { _, _ in nil }) {
    let required = [
      Resource(apiVersion: "v1", name: "pods", kind: "Pod"),
      Resource(apiVersion: "apiregistration.k8s.io/v1", name: "apiservices", kind: "APIService"),
      Resource(
        apiVersion: "apiextensions.k8s.io/v1", name: "customresourcedefinitions",
        kind: "CustomResourceDefinition"),
    ]
    self.minor = minor
    self.resources = resources + required.filter { !resources.map(\.name).contains($0.name) }
    self.fault = fault
  }

  func document(at path: String) async throws -> Result<JSONValue, APIStatus> {
    let repeats = log.withLock { log in
      defer { log.append(path) }
      return log.count { $0 == path }
    }
    let code = fault(path, repeats)
    if code == nil, let document = document(path, repeats) { return .success(document) }
    return .failure(APIStatus(code: code ?? 404, reason: "", message: "status \(code ?? 404)"))
  }

  private func document(_ path: String, _ repeats: Int) -> JSONValue? {
    if path == "/version" { return ["gitVersion": .string("v1.\(minor).1+k3s1")] }
    if path == "/apis" {
      var seen: Set<String> = ["v1"]
      let present = resources.filter { repeats == 0 || !$0.vanishes }
      let groups = present.filter { seen.insert($0.apiVersion).inserted }.map { resource in
        let parts = resource.apiVersion.split(separator: "/").map { JSONValue.string(String($0)) }
        return ["name": parts[0], "versions": [["version": parts[1]]]] as JSONValue
      }
      return ["groups": .array(groups)]
    }
    let rows = resources.filter { $0.prefix == path }.map { resource -> JSONValue in
      [
        "name": .string(resource.name), "kind": .string(resource.kind), "verbs": ["list", "watch"],
        "namespaced": .bool(resource.items.first?.meta.namespace != ""),
      ]
    }
    if !rows.isEmpty { return ["resources": .array(rows)] }
    guard
      let resource = resources.first(where: {
        path.hasPrefix($0.prefix + "/") && path.contains("/\($0.name)?")
      })
    else { return nil }
    let start = path.firstMatch(of: /continue=(\d+)/).flatMap { Int($0.1) } ?? 0
    let end = start + (path.firstMatch(of: /limit=(\d+)/).flatMap { Int($0.1) } ?? .max)
    let isLatest = start == 0 && !path.contains("Exact") && !path.hasSuffix("limit=1")
    return [
      "metadata": [
        "resourceVersion": isLatest ? "101" : "100",
        "continue": .string(end < resource.items.count ? String(end) : ""),
      ], "items": .array(Array(resource.items.prefix(end).dropFirst(start))),
    ]
  }
}
