import NIOCore
import NIOPosix
import PodNetwork
import Testing

@testable import ClusterDNS

@Suite struct DNSLeaseHolderTests {
  @Test(arguments: [true, false])
  func renewsOnlyWhileReadyAndReleasesLast(isReady: Bool) async throws {
    typealias Datagram = AddressedEnvelope<ByteBuffer>
    let socket = try await DatagramBootstrap(group: MultiThreadedEventLoopGroup.singleton)
      .bind(host: "127.0.0.1", port: 0) { channel in
        channel.eventLoop.makeCompletedFuture {
          try NIOAsyncChannel<Datagram, Datagram>(wrappingChannelSynchronously: channel)
        }
      }
    try await socket.executeThenClose { inbound, _ in
      let (checks, checked) = AsyncStream<Void>.makeStream(bufferingPolicy: .bufferingNewest(1))
      let holder = DNSLeaseHolder(channel: socket.channel) {
        checked.yield()
        return isReady
      }
      for await _ in checks.prefix(2) {}
      await holder.release()
      var renewals = 0
      for try await datagram in inbound {
        if datagram.data.readableBytes == DNSLease.Message.release.rawValue { break }
        #expect(datagram.data.readableBytes == DNSLease.Message.renew.rawValue)
        renewals += 1
      }
      #expect(isReady ? renewals >= 2 : renewals == 0)
    }
  }
}
