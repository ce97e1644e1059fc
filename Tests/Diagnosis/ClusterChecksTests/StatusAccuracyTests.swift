import ClusterChecks
import Foundation
import JSONDocument
import KubernetesCore
import Testing
import YAMLDocument

/// Measures the status rules on the labelled objects of Argo CD's `resource_customizations`.
struct StatusAccuracyTests {
  private static let directory: String? = ProcessInfo.processInfo.environment[
    "TAFFRAIL_TEST_ARGO_HEALTH"]

  private func read(_ path: String) -> JSONValue? {
    try? YAMLReader.read(String(contentsOfFile: path, encoding: .utf8).utf8).value
  }

  /// Checks an object alone, long after its last transition. Its references are absent, so only
  /// the findings about statuses count.
  private func findings(of original: JSONValue) -> [Finding] {
    var object = original
    let header = CoreV1.Pod(object)
    let group = String(header.apiVersion.prefix { $0 != "/" })
    (object.meta.namespace, object.meta.name) = ("shop", "sample")
    var definition: JSONValue = [
      "apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
      "spec": ["group": .string(group), "names": ["kind": .string(header.kind)]],
    ]
    definition.meta.name = "samples.\(group)"
    let time = Timestamp(milliseconds: 1_800_000_000_000)
    return Checks.findings(in: ClusterState(objects: [definition, object], time: time))
      .filter { $0.kind == .statusFailed || $0.isSymptom }
  }

  @Test(.enabled(if: directory != nil)) func printsTheRates() throws {
    let root = try #require(Self.directory)
    let index = "health_test.yaml"
    var counts: [String: Int] = [:]
    for path in try FileManager.default.subpathsOfDirectory(atPath: root).sorted()
    where path.hasSuffix(index) {
      let half = ("a"..<"l").contains(path) ? "a to k" : "others"
      for test in read("\(root)/\(path)")?["tests"]?.arrayValue ?? [] {
        let label = test.at("healthStatus", "status")?.stringValue ?? ""
        guard ["Degraded", "Healthy", "Suspended"].contains(label),
          let input = test["inputPath"]?.stringValue
        else { continue }
        let file = path.dropLast(index.count) + input
        let found = read("\(root)/\(file)").map(findings)
        let outcome = found.map { $0.first?.severity.rawValue ?? "silent" } ?? "unreadable"
        counts["\(half), \(label), \(outcome)", default: 0] += 1
        if found == nil || (label == "Degraded") == (outcome == "silent") {
          print(label, outcome, file, found?.first?.message.prefix(80) ?? "")
        }
      }
    }
    for (name, count) in counts.sorted(by: <) { print("\(name): \(count)") }
    #expect(!counts.isEmpty)
  }
}
