import PodNetwork
import TestSupport
import Testing

@testable import ClusterDNS

struct DNSMessageTests {
  let question = DNSQuestion(name: DNSName("Web.demo.svc.cluster.local") ?? .root, type: .a)

  func record(_ number: Int) -> DNSRecord {
    DNSRecord(name: question.name, ttlSeconds: 5, value: .address([10, 0, 0, UInt8(number % 256)]))
  }

  @Test func answersAsTheMessageFormatHasIt() throws {
    let query = try #require(DNSQuery(question.query(id: 0x1234, edns: nil)))
    let bytes = DNSResponse(isAuthoritative: true, answers: [record(1)]).bytes(
      to: query, limit: 512)
    #expect(bytes.prefix(12) == [0x12, 0x34, 0x85, 0x80, 0, 1, 0, 1, 0, 0, 0, 0])
    // The name is written once, as it was asked for; the record points back to it.
    let name = "\u{3}Web\u{4}demo\u{3}svc\u{7}cluster\u{5}local\0"
    #expect(Array(bytes[12..<12 + name.utf8.count]) == Array(name.utf8))
    #expect(bytes.suffix(16) == [0xC0, 12, 0, 1, 0, 1, 0, 0, 0, 5, 0, 4, 10, 0, 0, 1])
    #expect(DNSAnswer(bytes, id: 0x1234, question: question)?.records == [record(1)])
    #expect(DNSAnswer(bytes, id: 0x1235, question: question) == nil)
    var other = question
    other.type = .aaaa
    #expect(DNSAnswer(bytes, id: 0x1234, question: other) == nil)
  }

  @Test func tellsTheClientToUseTCPWhereThereIsNoRoom() throws {
    let response = DNSResponse(answers: (0..<100).map(record))
    for (payload, count) in [(nil, 29), (512, 28), (1232, 73), (4096, 100)] as [(UInt16?, Int)] {
      let edns = payload.map {
        DNSQuery.Extension(payloadBytes: $0, version: 0, wantsSignatures: false)
      }
      let query = try #require(DNSQuery(question.query(id: 7, edns: edns)))
      let limit = query.maximumDatagramBytes
      let bytes = response.bytes(to: query, limit: limit)
      #expect(bytes.count <= limit)
      let answer = try #require(DNSAnswer(bytes, id: 7, question: question))
      #expect(answer.records.count == count && answer.isTruncated == (count < 100))
      #expect(bytes[11] == (edns == nil ? 0 : 1))
    }
  }

  @Test func refusesWhatItDoesNotUnderstand() throws {
    func code(_ bytes: [UInt8]) -> DNSResponseCode? { DNSQuery(bytes)?.problem }
    let good = question.query(id: 1, edns: nil)
    #expect(code(good) == .noError)
    #expect(code(Array(good.prefix(11))) == nil)
    #expect(code(Array(good.dropLast())) == .formatError)
    var bytes = good
    bytes[2] |= 0x80
    #expect(code(bytes) == nil, "an answer is not answered")
    bytes = good
    bytes[2] |= 0x28
    #expect(code(bytes) == .notImplemented)
    bytes = good
    bytes[5] = 2
    #expect(code(bytes) == .formatError)
    let edns = DNSQuery.Extension(payloadBytes: 1232, version: 0, wantsSignatures: true)
    bytes = question.query(id: 1, edns: edns)
    let version = bytes.count - 5
    bytes[version] = 1
    let query = try #require(DNSQuery(bytes))
    #expect(query.problem == .badVersion && query.edns?.wantsSignatures == true)
    // The code's upper bits stand in the OPT record.
    let answer = DNSResponse(code: .badVersion).bytes(to: query, limit: 512)
    #expect(answer[3] & 0xF == 0 && answer[answer.count - 6] == 1)
  }

  @Test func readsNoNameThatLeadsInCircles() {
    for bytes in [
      [0xC0, 0], [1, 97, 0xC0, 0], [0xC0, 2, 0xC0, 0], [0x40, 0], [3, 97], [0xC0],
    ] as [[UInt8]] {
      var reader = DNSReader(bytes)
      #expect(throws: DNSReader.Malformed.self) { try reader.name() }
    }
    // 255 bytes are the bound, however short the labels.
    let long = [UInt8]((0..<128).flatMap { _ in [1, 97] as [UInt8] } + [0])
    var reader = DNSReader(long)
    #expect(throws: DNSReader.Malformed.self) { try reader.name() }
  }

  /// Whatever comes over the network, the server neither stops nor answers at greater length than
  /// the client can take.
  @Test func survivesHostileMessages() throws {
    let zone = try KnownServices.zone()
    let edns = DNSQuery.Extension(payloadBytes: 512, version: 0, wantsSignatures: false)
    let seeds = [
      question.query(id: 1, edns: edns),
      DNSResponse(answers: (0..<5).map(record)).bytes(
        to: try #require(DNSQuery(question.query(id: 1, edns: edns))), limit: 512),
    ]
    var random = SplitMix64(seed: 1)
    for round in 0..<20_000 {
      var bytes = seeds[round % 2]
      for _ in 0..<Int.random(in: 1...6, using: &random) {
        bytes[Int.random(in: 0..<bytes.count, using: &random)] = .random(
          in: 0...255, using: &random)
      }
      if round % 5 == 0 { bytes.removeLast(.random(in: 0..<bytes.count, using: &random)) }
      if let answer = DNSAnswer(bytes, id: 1, question: question) { _ = answer.records }
      guard let query = DNSQuery(bytes) else { continue }
      guard case .answer(let response) = DNSDecision(query, zone: zone) else { continue }
      let answer = response.bytes(to: query, limit: 512)
      #expect(answer.count <= 512, "\(bytes)")
    }
  }

  @Test(arguments: [
    ("nameserver 10.0.0.2\nsearch a b\n# x\noptions ndots:2 edns0", ["10.0.0.2"], ["a", "b"]),
    ("domain old\n search new\nnameserver\t::1 \nnameserver 9.9.9.9", ["::1", "9.9.9.9"], ["new"]),
    ("", [], []),
  ])
  func readsTheMachinesConfiguration(text: String, servers: [String], domains: [String]) {
    let configuration = ResolverConfiguration(parsing: text)
    #expect(configuration.nameServers == servers && configuration.searchDomains == domains)
  }
}
