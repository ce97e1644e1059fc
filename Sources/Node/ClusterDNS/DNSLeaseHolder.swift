import NIOCore
import PodNetwork

/// Renews the `DNSLease` of a server while it can respond.
///
/// Renewals run on the event loop of the server's socket, so they stop if that loop hangs.
struct DNSLeaseHolder: Sendable {
  private let channel: any Channel
  private let renewals: RepeatedTask

  /// - Parameter isReady: Whether the server has all Services and EndpointSlices.
  init(channel: any Channel, isReady: @escaping @Sendable () -> Bool) {
    self.channel = channel
    renewals = channel.eventLoop.scheduleRepeatedTask(
      initialDelay: .zero, delay: .milliseconds(DNSLease.renewalMilliseconds)
    ) { _ in
      if isReady() { _ = Self.send(.renew, on: channel) }
    }
  }

  /// Ends the lease. If the message cannot be sent, the lease expires instead.
  func release() async {
    let cancelled = channel.eventLoop.makePromise(of: Void.self)
    renewals.cancel(promise: cancelled)
    try? await cancelled.futureResult.get()
    try? await Self.send(.release, on: channel).get()
  }

  private static func send(_ message: DNSLease.Message, on channel: any Channel)
    -> EventLoopFuture<Void>
  {
    guard let address = channel.localAddress else {
      return channel.eventLoop.makeSucceededVoidFuture()
    }
    let payload = ByteBuffer(repeating: 0, count: message.rawValue)
    return channel.writeAndFlush(AddressedEnvelope(remoteAddress: address, data: payload))
  }
}
