import HTTPRelay
import NIOCore
import Synchronization

/// Connections whose last response has ended, kept for the next request on the same route.
final class IdleConnections<Route: Hashable & Sendable>: Sendable {
  private struct Idle {
    var exchange: BackendExchange
    var expiry: Scheduled<Void>
  }

  /// More than client-go's 25, because the writes of one commit return together, and so do the next
  /// calls of their clients.
  private static var maximumPerRoute: Int { 100 }
  /// As in client-go.
  private static var lifetime: TimeAmount { .seconds(90) }
  private static var maximumRoutes: Int { 256 }

  private let idle: Mutex<[Route: [Idle]]> = Mutex([:])

  /// Returns the open connection that was used last, so that the others can expire.
  func take(_ route: Route) -> BackendExchange? {
    while let last = remove(from: route, { $0.popLast() }) {
      last.expiry.cancel()
      if last.exchange.isConnected { return last.exchange }
    }
    return nil
  }

  /// Keeps or closes the connection of an exchange whose whole body has been read.
  func keep(_ exchange: BackendExchange, for route: Route) {
    guard exchange.head.isKeepAlive else { return exchange.cancel() }
    let expiry = exchange.eventLoop.scheduleTask(in: Self.lifetime) { [self] in
      let expired = remove(from: route) { all in
        all.firstIndex { $0.exchange === exchange }.map { all.remove(at: $0) }
      }
      expired?.exchange.cancel()
    }
    let isKept = idle.withLock { idle in
      let hasSeat =
        idle[route].map { $0.count < Self.maximumPerRoute } ?? (idle.count < Self.maximumRoutes)
      if hasSeat { idle[route, default: []].append(Idle(exchange: exchange, expiry: expiry)) }
      return hasSeat
    }
    guard !isKept else { return }
    expiry.cancel()
    exchange.cancel()
  }

  func closeAll(of route: Route) {
    while let exchange = take(route) { exchange.cancel() }
  }

  private func remove(from route: Route, _ choose: (inout [Idle]) -> Idle?) -> Idle? {
    idle.withLock { idle in
      guard var all = idle.removeValue(forKey: route) else { return nil }
      let chosen = choose(&all)
      if !all.isEmpty { idle[route] = all }
      return chosen
    }
  }
}
