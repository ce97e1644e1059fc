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

  /// Writes two objects in that layout, for a run without the directory.
  private func writeSample(to root: String) throws {
    try FileManager.default.createDirectory(atPath: root, withIntermediateDirectories: true)
    let labels = ["Healthy", "Degraded"]
    let tests = labels.map { "{healthStatus: {status: \($0)}, inputPath: \($0)}" }
    let files = labels.map { ($0, "{apiVersion: a.io/v1, kind: Part, status: {phase: \($0)}}") }
    for (name, text) in files + [("health_test.yaml", "tests: [\(tests.joined(separator: ","))]")] {
      try text.write(toFile: "\(root)/\(name)", atomically: true, encoding: .utf8)
    }
  }

  @Test func fewDegradedObjectsPassSilentlyAndFewHealthyOnesFail() throws {
    let sample = NSTemporaryDirectory() + "statuses-\(UUID())"
    defer { try? FileManager.default.removeItem(atPath: sample) }
    try writeSample(to: sample)
    let root = Self.directory ?? sample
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
    func rate(of outcome: String, isDegraded: Bool) -> Double {
      let rows = counts.filter { $0.key.contains("Degraded") == isDegraded }
      return Double(rows.filter { $0.key.hasSuffix(outcome) }.values.reduce(0, +))
        / Double(rows.values.reduce(0, +))
    }
    #expect(rate(of: "silent", isDegraded: true) < 0.2)
    #expect(rate(of: "harm", isDegraded: false) < 0.02)
  }
}
