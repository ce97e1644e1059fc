import Foundation
import JSONDocument
import TestSupport
import Testing

@testable import ClusterHarness

extension Trait where Self == ConditionTrait {
  static var needsPrometheus: ConditionTrait {
    .enabled(
      if: ["prometheus", "promtool", "curl"].allSatisfy(Command.exists),
      "needs prometheus, promtool and curl; tools/test installs them")
  }
}

/// Prometheus on loopback.
struct PrometheusServer: Sendable {
  struct Sample: Sendable {
    var labels: JSONValue
    var value: Double
  }

  let process: ServerProcess
  private let port: Int

  /// - Parameter directory: Holds the configuration file and the database.
  init(configuration: JSONValue, directory: String) async throws {
    let file = "\(directory)/prometheus.yaml"
    try configuration.text.write(toFile: file, atomically: true, encoding: .utf8)
    port = try FreePorts.find(1)[0]
    process = try ServerProcess(command: [
      "prometheus", "--config.file=\(file)", "--storage.tsdb.path=\(directory)/prometheus",
      "--web.listen-address=127.0.0.1:\(port)",
    ])
    try await process.printed("Server is ready to receive web requests")
  }

  /// Returns the `data` of a successful API response.
  func get(_ path: String, query: String = "") async throws -> JSONValue {
    let end = try await ServerProcess(command: [
      "curl", "--disable", "--silent", "--noproxy", "*", "--get", "--data-urlencode",
      "query=\(query)", "http://127.0.0.1:\(port)/api/v1/\(path)",
    ]).ended()
    let response = try? JSONValue(parsing: end.output)
    return try #require(response?["data"], "\(path) \(query): \(end)")
  }

  /// Evaluates an instant query, and omits results that are not a number.
  func samples(_ query: String) async throws -> [Sample] {
    let results = try await get("query", query: query)["result"]?.arrayValue ?? []
    return results.compactMap { result in
      guard let value = result["value"]?[1]?.stringValue.flatMap({ Double($0) }), !value.isNaN
      else { return nil }
      return Sample(labels: result["metric"] ?? [:], value: value)
    }
  }

  /// Waits until a query has a result.
  func waitFor(_ query: String, file: String = #fileID, line: Int = #line) async throws {
    try await eventually(query, file: file, line: line) { try await !samples(query).isEmpty }
  }
}
