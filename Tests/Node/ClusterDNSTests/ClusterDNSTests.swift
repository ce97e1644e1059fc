import JSONDocument
import KubernetesCore
import NIOCore
import NIOPosix
import Synchronization
import Testing

@testable import ClusterDNS

/// Servers on this machine that ask each other, over UDP and TCP.
struct ClusterDNSTests {
  static let group = MultiThreadedEventLoopGroup.singleton
  /// Other tests may take all of the machine for a while.
  static let patience = TimeAmount.minutes(5)

  /// Runs a server of `zone` while `body` asks it.
  func serve<Result>(
    _ zone: ClusterZone, resolvers: [SocketAddress] = [], isReady: Bool = true,
    _ body: (SocketAddress) async throws -> Result
  ) async throws -> Result {
    let responder = DNSResponder(
      zone: zone,
      forwarder: DNSForwarder(
        resolvers: { _ in resolvers }, group: Self.group, timeout: Self.patience),
      isReady: { isReady }, waitUntilReady: {})
    let server = try await ClusterDNS.listen(
      "127.0.0.1", port: 0, responder, on: Self.group, idleTimeout: Self.patience)
    do {
      let result = try await body(
        try SocketAddress(ipAddress: "127.0.0.1", port: server.boundPort))
      await server.shutDown()
      return result
    } catch {
      await server.shutDown()
      throw error
    }
  }

  func ask(
    _ name: String, _ type: DNSRecordType = .a, of server: SocketAddress,
    takesTruncated: Bool = false
  ) async throws -> DNSAnswer {
    let question = DNSQuestion(name: try #require(DNSName(name)), type: type)
    let client = DNSForwarder(
      resolvers: { _ in [server] }, group: Self.group, timeout: Self.patience)
    return try #require(
      await client.ask(question, edns: nil, takesTruncated: takesTruncated))
  }

  /// A zone that knows one alias, into the other's.
  func otherZone() throws -> ClusterZone {
    let alias = try KnownServices.service(
      "alias", #"{"type":"ExternalName","externalName":"web.demo.svc.cluster.local"}"#)
    return ClusterZone(
      domain: try #require(DNSName("other.local")), directory: KnownServices(services: [alias]),
      serverAddress: "", podRange: "")
  }

  @Test func answersAndAsksOthers() async throws {
    try await serve(try KnownServices.zone()) { first in
      #expect(
        try await ask("web.demo.svc.cluster.local", of: first).records.map(\.shown)
          == ["A 10.96.0.20"])
      try await serve(try otherZone(), resolvers: [first]) { second in
        // The other server's word, as it is.
        let forwarded = try await ask("web.demo.svc.cluster.local", of: second)
        #expect(forwarded.records.map(\.shown) == ["A 10.96.0.20"])
        #expect(try await ask("no.demo.svc.cluster.local", of: second).code == 3)
        let followed = try await ask("alias.demo.svc.other.local", of: second)
        #expect(
          followed.records.map(\.shown) == ["CNAME web.demo.svc.cluster.local.", "A 10.96.0.20"])
      }
    }
  }

  @Test func sendsOverTCPWhatADatagramCantHold() async throws {
    let endpoints = (1...200).map { #"{"addresses":["10.244.1.\#($0)"]}"# }
    let known = KnownServices(
      services: [try KnownServices.service("big", #"{"clusterIP":"None"}"#)],
      slices: [try KnownServices.slice(of: "big", endpoints.joined(separator: ","))])
    let zone = ClusterZone(
      domain: try #require(DNSName("cluster.local")), directory: known, serverAddress: "",
      podRange: "")
    try await serve(zone) { first in
      let name = "big.demo.svc.cluster.local"
      let cut = try await ask(name, of: first, takesTruncated: true)
      #expect(cut.isTruncated && cut.bytes.count <= 512 && cut.records.count == 29)
      #expect(try await ask(name, of: first).records.count == 200)
      // Also through a server that has to ask.
      try await serve(try otherZone(), resolvers: [first]) { second in
        let whole = try await ask(name, of: second)
        #expect(whole.records.count == 200)
        // Over UDP, a response of about 3,300 bytes arrives whole or has the TC flag.
        let client = DNSForwarder(resolvers: { _ in [second] }, group: Self.group, timeout: Self.patience)
        for (payload, isWhole) in [(UInt16(4_096), true), (65_535, true), (3_000, false)] {
          let answer = await client.ask(
            DNSQuestion(name: try #require(DNSName(name)), type: .a),
            edns: .init(payloadBytes: payload, version: 0, wantsSignatures: false),
            takesTruncated: true)
          #expect(answer?.isTruncated == !isWhole && (answer?.records.count == 200) == isWhole)
        }
      }
    }
  }

  @Test func aCachedResponseOutlivesItsResolverAndFitsTheClient() async throws {
    let asked = DNSQuestion(name: try #require(DNSName("big.example")), type: .a)
    let addresses = (1...200).map { IPAddress(ipv4Value: 0xC000_0200 + $0) }
    let zone = ClusterZone(
      domain: try #require(DNSName("cluster.local")), directory: KnownServices(), serverAddress: "",
      podRange: "", hosts: ["big.example": addresses])
    try await serve(zone) { first in
      // Only the first query finds a resolver.
      let resolvers = Mutex([first])
      let forwarder = DNSForwarder(
        resolvers: { _ in resolvers.withLock { known in known.popLast().map { [$0] } ?? [] } },
        group: Self.group, timeout: Self.patience)
      let responder = DNSResponder(
        zone: try otherZone(), forwarder: forwarder, isReady: { true }, waitUntilReady: {},
        now: { 0 })
      var answers: [DNSAnswer] = []
      for transport in [DNSResponder.Transport.tcp, .tcp, .udp] {
        let bytes = await withCheckedContinuation { continuation in
          responder.respond(to: ByteBuffer(bytes: asked.query(id: 9, edns: nil)), over: transport) {
            continuation.resume(returning: $0)
          }
        }
        answers.append(try #require(DNSAnswer(bytes, id: 9, question: asked)))
      }
      #expect(answers.map(\.records.count) == [200, 200, 0])
      #expect(answers.map(\.isTruncated) == [false, false, true])
    }
  }

  @Test func anOversizedResponseBecomesATruncatedOne() throws {
    let question = DNSQuestion(name: try #require(DNSName("example.com")), type: .a)
    var bytes = question.query(id: 7, edns: nil) + [UInt8](repeating: 0, count: 600)
    (bytes[2], bytes[7]) = (0x80, 40)
    let cut = try #require(DNSAnswer(bytes, id: 7, question: question)).truncated(to: question)
    #expect(cut.isTruncated && cut.bytes.count == 29 && cut.bytes[7] == 0)
    #expect(DNSAnswer(cut.bytes, id: 7, question: question) == cut)
  }

  @Test func saysThatItDoesNotKnow() async throws {
    // Nobody listens on the port of a server that has ended.
    let gone = try await serve(try otherZone()) { $0 }
    for resolvers in [[], [gone]] {
      try await serve(try otherZone(), resolvers: resolvers) { server in
        let answer = try await ask("example.com", of: server)
        #expect(answer.code == 2)
      }
    }
    // One that has not heard of the services yet must not say that there are none.
    try await serve(try KnownServices.zone(), isReady: false) { server in
      let answer = try await ask("no.demo.svc.cluster.local", of: server)
      #expect(answer.code == 2)
    }
  }
}
