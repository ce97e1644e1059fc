import NIOCore
import Testing

@testable import ClusterDNS

struct DNSCacheTests {
  private static let second: Int64 = 1_000_000_000

  private func question(_ name: String, _ type: DNSRecordType = .a) throws -> DNSQuestion {
    DNSQuestion(name: try #require(DNSName(name)), type: type)
  }

  /// Builds an upstream response with one A record per TTL, and an SOA record if `soa` is set.
  private func response(
    to question: DNSQuestion, code: DNSResponseCode = .noError, ttls: [UInt32] = [],
    soa: (ttl: UInt32, minimum: UInt32)? = nil, limit: Int = 65_535
  ) throws -> DNSAnswer {
    var response = DNSResponse(code: code)
    response.answers = ttls.map {
      DNSRecord(name: question.name, ttlSeconds: $0, value: .address([192, 0, 2, 1]))
    }
    if let soa {
      let authority = DNSAuthority(
        primary: .root, mailbox: .root, serial: 1, refreshSeconds: 1, retrySeconds: 1,
        expireSeconds: 1, minimumSeconds: soa.minimum)
      response.authorities = [
        DNSRecord(name: .root, ttlSeconds: soa.ttl, value: .authority(authority))
      ]
    }
    let query = try #require(DNSQuery(question.query(id: 1, edns: nil)))
    return try #require(
      DNSAnswer(response.bytes(to: query, limit: limit), id: 1, question: question))
  }

  @Test func theLifetimeFollowsTheRecords() throws {
    let asked = try question("a.example")
    let cases: [(DNSAnswer, UInt32?)] = [
      (try response(to: asked, ttls: [300, 20]), 20),
      (try response(to: asked, ttls: [86_400]), 3_600),
      (try response(to: asked, ttls: [0]), nil),
      (try response(to: asked, ttls: [0x8000_0001]), nil),
      (try response(to: asked, code: .nameError, soa: (900, 7)), 7),
      (try response(to: asked, code: .nameError, soa: (9, 900)), 9),
      (try response(to: asked, soa: (900, 900)), 30),
      (try response(to: asked, code: .nameError), nil),
      (try response(to: asked), nil),
      (try response(to: asked, code: .serverFailure, soa: (900, 900)), nil),
      (try response(to: asked, ttls: Array(repeating: 60, count: 50), limit: 512), nil),
    ]
    for (index, (answer, seconds)) in cases.enumerated() {
      #expect(CacheableResponse(answer, to: asked)?.lifetimeSeconds == seconds, "case \(index)")
    }
  }

  @Test func aHitCountsDownAndRepeatsTheLetterCase() throws {
    var cache = DNSCache()
    let (asked, mixed) = (try question("a.example"), try question("A.eXample"))
    cache.store(try response(to: asked, ttls: [300, 20]), to: asked, edns: nil, now: 0)
    let found = cache.response(to: mixed, edns: nil, now: 19 * Self.second)
    #expect(found?.records.map(\.ttlSeconds) == [281, 1])
    #expect(found?.records.first?.name.description == "A.eXample.")
    #expect(cache.response(to: asked, edns: nil, now: 20 * Self.second) == nil)
    #expect(cache.response(to: try question("a.example", .aaaa), edns: nil, now: 0) == nil)
    let signed = DNSQuery.Extension(payloadBytes: 1_232, version: 0, wantsSignatures: true)
    #expect(cache.response(to: asked, edns: signed, now: 0) == nil)
  }

  @Test func aFloodOfNamesStaysWithinTheBoundAndKeepsWhatIsInUse() throws {
    var cache = DNSCache(capacityBytes: 32 << 10)
    let (busy, idle) = (try question("busy.example"), try question("idle.example"))
    for asked in [busy, idle] {
      cache.store(try response(to: asked, ttls: [60]), to: asked, edns: nil, now: 0)
    }
    for number in 0..<1_000 {
      let asked = try question("n\(number).example")
      cache.store(try response(to: asked, ttls: [60]), to: asked, edns: nil, now: 0)
      #expect(cache.response(to: busy, edns: nil, now: 0) != nil)
      #expect(cache.usedBytes <= 32 << 10)
    }
    #expect(cache.response(to: idle, edns: nil, now: 0) == nil)
  }

  @Test func aCorruptResponseIsRejectedOrAgesSafely() throws {
    let asked = try question("a.example")
    let whole = try response(to: asked, ttls: [300, 20], soa: (60, 60))
    for index in whole.bytes.indices {
      var cut = whole
      cut.bytes.removeLast(index + 1)
      #expect(CacheableResponse(cut, to: asked) == nil)
      for byte: UInt8 in [0, 1, 0xC0, 0xFF] {
        var changed = whole
        changed.bytes[index] = byte
        guard let stored = CacheableResponse(changed, to: asked) else { continue }
        let aged = stored.aged(by: stored.lifetimeSeconds - 1, for: asked)
        #expect(aged.bytes.count == whole.bytes.count)
      }
    }
  }
}
