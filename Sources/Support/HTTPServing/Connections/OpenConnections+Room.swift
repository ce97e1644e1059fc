import NIOCore
import Synchronization

// Room for new clients where there are nearly as many connections as there can be.
extension OpenConnections {
  /// One connection, as it is weighed against others.
  struct Member: Sendable {
    var channel: any Channel
    /// Grows with each connection: who came first goes first.
    var number: UInt64
  }

  /// Whether it is time to look for connections that can go.
  struct RoomSearch {
    /// Where the last one found too few, the next one waits so long: each looks at all connections.
    private static let pause = TimeAmount.milliseconds(250)

    private var isUnderWay = false
    private var next = NIODeadline.uptimeNanoseconds(0)

    mutating func begin() -> Bool {
      guard !isUnderWay, NIODeadline.now() >= next else { return false }
      isUnderWay = true
      return true
    }

    mutating func end(hasFoundEnough: Bool) {
      isUnderWay = false
      if !hasFoundEnough { next = .now() + Self.pause }
    }
  }

  /// Closes connections on which nothing is being answered, of whoever has most.
  func makeRoom(among members: [Member]) {
    let clients = members.map { ClientNetwork($0.channel.remoteAddress) }
    let counts = Dictionary(clients.map { ($0, 1) }, uniquingKeysWith: +)
    let surplus = Surplus(ConnectionSurplus(of: counts, wanted: max(1, reserve / 2)))
    // Those that came last have had no time yet to ask for anything.
    let newest = members.lazy.map(\.number).max() ?? 0
    var byLoop: [ObjectIdentifier: [(member: Member, client: ClientNetwork)]] = [:]
    for (member, client) in zip(members, clients)
    where member.number + UInt64(reserve) <= newest && surplus.includes(client) {
      byLoop[ObjectIdentifier(member.channel.eventLoop), default: []].append((member, client))
    }
    let searches = byLoop.values.compactMap { candidates in
      let inOrder = candidates.sorted { $0.member.number < $1.member.number }
      return inOrder.first?.member.channel.eventLoop.submit {
        for (member, client) in inOrder where surplus.includes(client) {
          if Self.closeUnused(member.channel) { surplus.give(client) }
        }
      }
    }
    guard let loop = members.first?.channel.eventLoop else {
      return endSearch(hasFoundEnough: false)
    }
    EventLoopFuture.andAllComplete(searches, on: loop).whenComplete { _ in
      // Two loops may both have closed the last one.
      self.endSearch(hasFoundEnough: surplus.left <= 0)
    }
  }

  /// To be called on the connection's event loop.
  ///
  /// - Returns: false where something is being answered on it, e.g. a watch, or the client has yet to take an
  ///   answer: it stays.
  private static func closeUnused(_ channel: any Channel) -> Bool {
    guard channel.isActive, channel.isWritable else { return false }
    let operations = channel.pipeline.syncOperations
    if let connection = try? operations.handler(type: HTTP2Connection.self) {
      guard !connection.isAnswering else { return false }
      (try? operations.handler(type: ConnectionLiveness.self))?.end()
    } else if let connection = try? operations.handler(type: HTTP1Connection.self) {
      guard !connection.isAnswering else { return false }
    } else if (try? operations.handler(type: HandshakeDeadline.self))?.isDone ?? false {
      // It speaks another protocol by now.
      return false
    }
    // Below TLS, which would wait for the client to say goodbye as well.
    (try? operations.context(handlerType: SentPages.self))?.close(promise: nil)
    return true
  }

  /// Shared by the event loops while they look through their connections.
  private final class Surplus: Sendable {
    private let state: Mutex<ConnectionSurplus>
    init(_ surplus: ConnectionSurplus) { state = Mutex(surplus) }
    var left: Int { state.withLock { $0.left } }
    func includes(_ client: ClientNetwork) -> Bool { state.withLock { $0.includes(client) } }
    func give(_ client: ClientNetwork) { state.withLock { $0.give(client) } }
  }
}
