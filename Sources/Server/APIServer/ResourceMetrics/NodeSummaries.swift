import HTTPRelay
import JSONDocument
import KubernetesCore
import NIOHTTP1

/// What nodes' agents say of the resources that are in use, kept for a moment so that many who ask
/// make one request.
actor NodeSummaries {
  private struct Entry {
    var time: ContinuousClock.Instant
    var summary: Task<JSONValue?, Never>
  }

  /// Well below the period at which autoscalers look.
  static let lifetime = Duration.seconds(5)
  private static let maximumBytes = 16 << 20

  private var entries: [String: Entry] = [:]

  /// Nil where the node can't be reached or does not tell.
  func summary(
    of name: String, _ fetch: @escaping @Sendable () async throws -> JSONValue
  ) async -> JSONValue? {
    let now = ContinuousClock.now
    if let known = entries[name], now - known.time < Self.lifetime {
      return await known.summary.value
    }
    entries = entries.filter { now - $0.value.time < Self.lifetime }
    let summary = Task { try? await fetch() }
    entries[name] = Entry(time: now, summary: summary)
    return await summary.value
  }

  static func fetch(from kubelet: Backend, on registry: Registry) async throws -> JSONValue {
    let exchange = try await BackendExchange.begin(
      HTTPRequestHead(
        version: .http1_1, method: .GET, uri: "/stats/summary",
        headers: ["Host": kubelet.authority, "User-Agent": "taffrail-apiserver"]),
      to: kubelet, on: registry.loops.next(), timeout: .seconds(5))
    let body = try await exchange.collect(limit: maximumBytes)
    guard exchange.head.status == .ok else {
      throw APIStatus.internalError("\(kubelet.authority) returned \(exchange.head.status.code)")
    }
    return try JSONValue(parsing: Array(body.readableBytesView))
  }
}
