import MetricFamilies
import NIOCore
import NIOPosix
import Testing

@testable import ClusterDNS

@Suite struct DNSMetricsTests {
  @Test func countsQueriesUnderCoreDNSLabels() async throws {
    let responder = DNSResponder(
      zone: try KnownServices.zone(),
      forwarder: DNSForwarder(resolvers: { _ in [] }, group: MultiThreadedEventLoopGroup.singleton),
      isReady: { true }, waitUntilReady: {})
    func ask(_ name: String, type: UInt16, over transport: DNSResponder.Transport) async throws
      -> (query: Int, response: Int)
    {
      let question = DNSQuestion(name: try #require(DNSName(name)), type: .init(rawValue: type))
      let query = ByteBuffer(bytes: question.query(id: 1, edns: nil))
      let response: [UInt8] = await withCheckedContinuation { continuation in
        responder.respond(to: query, over: transport) { continuation.resume(returning: $0) }
      }
      return (query.readableBytes, response.count)
    }
    let sizes = try await ask("web.demo.svc.cluster.local", type: 1, over: .tcp)
    for type: UInt16 in 1_000..<1_010 {
      _ = try await ask("no.demo.svc.cluster.local", type: type, over: .udp)
    }
    _ = try await ask("example.com", type: 28, over: .udp)
    let text = MetricFamily.text(responder.statistics.withLock { $0 }.families)
    let server = #"server="dns://:53",view="",zone=".""#
    for line in [
      #"requests_total{\#(server),family="1",proto="tcp",type="A"} 1"#,
      #"requests_total{\#(server),family="1",proto="udp",type="AAAA"} 1"#,
      #"requests_total{\#(server),family="1",proto="udp",type="other"} 10"#,
      #"responses_total{\#(server),plugin="kubernetes",rcode="NOERROR"} 1"#,
      #"responses_total{\#(server),plugin="kubernetes",rcode="NXDOMAIN"} 10"#,
      #"responses_total{\#(server),plugin="forward",rcode="SERVFAIL"} 1"#,
      #"request_size_bytes_sum{\#(server),proto="tcp"} \#(sizes.query)"#,
      #"response_size_bytes_sum{\#(server),proto="tcp"} \#(sizes.response)"#,
      #"request_duration_seconds_count{\#(server)} 12"#,
    ] {
      #expect(text.contains("\ncoredns_dns_\(line)\n"), "\(line)")
    }
  }
}
