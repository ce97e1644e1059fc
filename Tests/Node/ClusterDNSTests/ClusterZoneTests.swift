import Testing

@testable import ClusterDNS

struct ClusterZoneTests {
  /// What is decided about a question, in short.
  func answer(_ name: String, _ type: DNSRecordType) throws -> String {
    let name = try #require(DNSName(name))
    let message = DNSQuestion(name: name, type: type).query(id: 0, edns: nil)
    let query = try #require(DNSQuery(message))
    func shown(_ response: DNSResponse) -> String {
      let records = response.answers.map(\.shown).joined(separator: "; ")
      if response.code != .noError { return "\(response.code) \(records)" }
      return records.isEmpty ? "no data" : records
    }
    switch DNSDecision(query, zone: try KnownServices.zone()) {
    case .answer(let response):
      // Whatever is not there comes with how long that may be remembered.
      let isMissing = response.answers.isEmpty || response.code == .nameError
      #expect(response.authorities.isEmpty != isMissing || response.code == .serverFailure)
      return shown(response)
    case .forward: return "forward"
    case .follow(let response, let question): return shown(response) + "; ask \(question.name)"
    }
  }

  @Test(
    arguments: [
      ("web.demo.svc.cluster.local", .a, "A 10.96.0.20"),
      ("WEB.Demo.svc.CLUSTER.local.", .a, "A 10.96.0.20"),
      ("web.demo.svc.cluster.local", .aaaa, "no data"),
      ("web.demo.svc.cluster.local", .txt, "no data"),
      ("none.demo.svc.cluster.local", .a, "nameError "),
      ("db.demo.svc.cluster.local", .a, "A 10.244.1.2; A 10.244.2.3"),
      ("db.demo.svc.cluster.local", .aaaa, "no data"),
      ("db-0.db.demo.svc.cluster.local", .a, "A 10.244.1.2"),
      ("10-244-2-3.db.demo.svc.cluster.local", .a, "A 10.244.2.3"),
      ("db-2.db.demo.svc.cluster.local", .a, "nameError "),
      ("empty.demo.svc.cluster.local", .a, "nameError "),
      ("empty.demo.svc.cluster.local", .srv, "nameError "),
      ("demo.svc.cluster.local", .a, "no data"),
      ("nobody.svc.cluster.local", .a, "nameError "),
      ("svc.cluster.local", .a, "no data"),
      ("a.b.c.web.demo.svc.cluster.local", .a, "nameError "),
      ("example.com.cluster.local", .a, "nameError "),
      ("example.com", .a, "forward"),
      // A full name, with the machine's search domain behind it.
      ("web.demo.svc.cluster.local.corp.example", .a, "nameError "),
      ("web.demo.svc.corp.example", .a, "forward"),
    ] as [(String, DNSRecordType, String)])
  func findsServices(name: String, type: DNSRecordType, expected: String) throws {
    #expect(try answer(name, type) == expected)
  }

  @Test(arguments: [
    ("_http._tcp.web.demo.svc.cluster.local", "SRV 0 100 80 web.demo.svc.cluster.local."),
    ("_dns._udp.web.demo.svc.cluster.local", "SRV 0 100 53 web.demo.svc.cluster.local."),
    ("_http._udp.web.demo.svc.cluster.local", "nameError "),
    ("_tcp.web.demo.svc.cluster.local", "no data"),
    (
      "_http._tcp.db.demo.svc.cluster.local",
      "SRV 0 50 8080 db-0.db.demo.svc.cluster.local.; "
        + "SRV 0 50 8080 10-244-2-3.db.demo.svc.cluster.local."
    ),
  ])
  func findsPorts(name: String, expected: String) throws {
    #expect(try answer(name, .srv) == expected)
  }

  @Test(
    arguments: [
      ("shop.demo.svc.cluster.local", .cname, "CNAME shop.example.com."),
      ("shop.demo.svc.cluster.local", .a, "CNAME shop.example.com.; ask shop.example.com."),
      ("inner.demo.svc.cluster.local", .a, "CNAME web.demo.svc.cluster.local.; A 10.96.0.20"),
      ("loop.demo.svc.cluster.local", .a, "serverFailure "),
      ("number.demo.svc.cluster.local", .a, "nameError "),
      ("1-2-3-4.demo.pod.cluster.local", .a, "A 1.2.3.4"),
      ("1-2-3.demo.pod.cluster.local", .a, "nameError "),
      ("20.0.96.10.in-addr.arpa", .ptr, "PTR web.demo.svc.cluster.local."),
      ("2.1.244.10.in-addr.arpa", .ptr, "PTR db-0.db.demo.svc.cluster.local."),
      ("3.2.244.10.in-addr.arpa", .ptr, "PTR 10-244-2-3.db.demo.svc.cluster.local."),
      ("4.2.244.10.in-addr.arpa", .ptr, "nameError "),
      ("1.2.0.192.in-addr.arpa", .ptr, "forward"),
      ("dns-version.cluster.local", .txt, "TXT 1.1.0"),
      ("cluster.local", .soa, "SOA ns.dns.cluster.local. 5"),
      ("cluster.local", .ns, "NS ns.dns.cluster.local."),
      ("ns.dns.cluster.local", .a, "A 10.96.0.10"),
    ] as [(String, DNSRecordType, String)])
  func findsTheRest(name: String, type: DNSRecordType, expected: String) throws {
    #expect(try answer(name, type) == expected)
  }

  @Test func turnsEndpointsSoThatEachComesFirst() throws {
    let name = try #require(DNSName("db.demo.svc.cluster.local"))
    let first = try (0..<2).map { id in
      let query = try #require(
        DNSQuery(DNSQuestion(name: name, type: .a).query(id: UInt16(id), edns: nil)))
      guard case .answer(let response) = DNSDecision(query, zone: try KnownServices.zone()) else {
        return ""
      }
      return response.answers.first?.shown ?? ""
    }
    #expect(Set(first) == ["A 10.244.1.2", "A 10.244.2.3"])
  }
}
