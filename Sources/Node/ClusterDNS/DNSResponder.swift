import NIOCore
import Synchronization

/// Answers queries: at once from what is known, or in a task of its own where others are asked.
final class DNSResponder: Sendable {
  enum Transport: Sendable { case udp, tcp }

  private let zone: ClusterZone
  private let forwarder: DNSForwarder
  let isReady: @Sendable () -> Bool
  private let waitUntilReady: @Sendable () async -> Void
  private let waiting = Atomic(0)

  /// Queries that wait for others at one time. What comes on top gets SERVFAIL.
  static let maximumWaiting = 1_000

  /// - Parameters:
  ///   - isReady: whether all services are known.
  ///   - waitUntilReady: returns then, or when it has lasted too long.
  init(
    zone: ClusterZone, forwarder: DNSForwarder, isReady: @escaping @Sendable () -> Bool,
    waitUntilReady: @escaping @Sendable () async -> Void
  ) {
    self.zone = zone
    self.forwarder = forwarder
    self.isReady = isReady
    self.waitUntilReady = waitUntilReady
  }

  /// Whether a query waits for another resolver or for the informers.
  var hasQueriesInFlight: Bool { waiting.load(ordering: .relaxed) > 0 }

  /// - Parameter reply: gets the answer, on any thread; not called for what deserves none.
  func respond(
    to message: ByteBuffer, over transport: Transport,
    reply: @escaping @Sendable ([UInt8]) -> Void
  ) {
    guard let query = DNSQuery(Array(message.readableBytesView)) else { return }
    let limit = transport == .udp ? query.maximumDatagramBytes : Int(UInt16.max)
    let isReady = isReady()
    if isReady, case .answer(let response) = DNSDecision(query, zone: zone) {
      return reply(response.bytes(to: query, limit: limit))
    }
    let before = waiting.add(1, ordering: .relaxed).oldValue
    guard before < Self.maximumWaiting else {
      waiting.subtract(1, ordering: .relaxed)
      return reply(DNSResponse(code: .serverFailure).bytes(to: query, limit: limit))
    }
    Task {
      if !isReady { await waitUntilReady() }
      reply(await answer(query, over: transport, limit: limit))
      waiting.subtract(1, ordering: .relaxed)
    }
  }

  private func answer(_ query: DNSQuery, over transport: Transport, limit: Int) async -> [UInt8] {
    let failure = DNSResponse(code: .serverFailure)
    switch DNSDecision(query, zone: zone) {
    case .answer(let response):
      // "There is no such name" must not be said by who knows nothing yet.
      return (isReady() ? response : failure).bytes(to: query, limit: limit)
    case .forward(let question):
      let answer = await forwarder.ask(
        question, edns: query.edns, takesTruncated: transport == .udp)
      return answer?.bytes(id: query.id) ?? failure.bytes(to: query, limit: limit)
    case .follow(var response, let question):
      let answer = await forwarder.ask(question, edns: query.edns, takesTruncated: false)
      response.answers += answer?.records ?? []
      // The rest is another's word.
      response.isAuthoritative = false
      return response.bytes(to: query, limit: limit)
    }
  }
}
