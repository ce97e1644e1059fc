import HTTPRelay
import JSONDocument
import KubernetesCore
import Logging
import NIOHTTP1

/// A kubelet's `/stats/summary`, indexed for lookup.
struct NodeSummary: Sendable {
  let node: JSONValue?
  /// By UID.
  let pods: [String: JSONValue]

  init(_ summary: JSONValue) {
    node = summary["node"]
    let pods = (summary["pods"]?.arrayValue ?? []).map {
      ($0.at("podRef", "uid")?.stringValue ?? "", $0)
    }
    self.pods = Dictionary(pods) { first, _ in first }
  }
}

/// What nodes' agents say of the resources that are in use, kept for a moment so that many who ask
/// make one request.
actor NodeSummaries {
  private struct Entry {
    var time: ContinuousClock.Instant
    var summary: Task<NodeSummary?, Never>
  }

  /// Well below the period at which autoscalers look.
  static let lifetime = Duration.seconds(5)
  private static let maximumBytes = 16 << 20
  /// The shortest time between two warnings about one node.
  private static let warningInterval: Duration = .seconds(300)

  private var entries: [String: Entry] = [:]
  private var warnings: [String: ContinuousClock.Instant] = [:]
  private var lastPruning: ContinuousClock.Instant = .now

  /// Nil where the node can't be reached or does not tell.
  func summary(
    of name: String, logger: Logger, _ fetch: @escaping @Sendable () async throws -> JSONValue
  ) async -> NodeSummary? {
    let now = ContinuousClock.now
    if let known = entries[name], now - known.time < Self.lifetime {
      return await known.summary.value
    }
    if now - lastPruning >= Self.lifetime {
      lastPruning = now
      entries = entries.filter { now - $0.value.time < Self.lifetime }
      warnings = warnings.filter { now - $0.value < Self.warningInterval }
    }
    let summary = Task { () -> NodeSummary? in
      do {
        return NodeSummary(try await fetch())
      } catch {
        warn(about: name, error, logger)
        return nil
      }
    }
    entries[name] = Entry(time: now, summary: summary)
    return await summary.value
  }

  private func warn(about node: String, _ error: any Error, _ logger: Logger) {
    guard warnings[node] == nil else { return }
    warnings[node] = .now
    let cause = (error as? APIStatus)?.message ?? "\(error)"
    logger.warning(
      "no resource metrics for node \(node): \(cause); check that its kubelet is running and reachable"
    )
  }

  static func fetch(from kubelet: Backend, on registry: Registry) async throws -> JSONValue {
    let exchange = try await BackendExchange.begin(
      HTTPRequestHead(
        version: .http1_1, method: .GET, uri: "/stats/summary?only_cpu_and_memory=true",
        headers: ["Host": kubelet.authority, "User-Agent": "taffrail-apiserver"]),
      to: kubelet, on: registry.loops.next(), timeout: .seconds(5))
    let body = try await exchange.collect(limit: maximumBytes)
    guard exchange.head.status == .ok else {
      let text = String(decoding: body.readableBytesView.prefix(200), as: UTF8.self)
      throw APIStatus.internalError(
        "\(kubelet.authority) returned \(exchange.head.status.code) \(text.debugDescription)")
    }
    return try JSONValue(parsing: Array(body.readableBytesView))
  }
}
