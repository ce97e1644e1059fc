import Crypto
import Foundation
import NIOCore
import SwiftASN1
import TestSupport
import Testing
import X509

@testable import Outbound

/// Mutates valid input of the parsers that read a server's bytes. `TAFFRAIL_FUZZ_ROUNDS` runs more.
struct ParserFuzzTests {
  private static let rounds: Int =
    ProcessInfo.processInfo.environment["TAFFRAIL_FUZZ_ROUNDS"].flatMap { Int($0) } ?? 3_000
  private static let tokens: [[UInt8]] =
    [[0], [0xFF], [0x80], [0x30, 0], [0x84, 0xFF, 0xFF, 0xFF, 0xFF]]
    + ["\r\n", "\n", ":", " ", ".", "*", "-", "7fffffffffffffff", "9223372036854775807"]
    .map { Array($0.utf8) }

  private static func mutated(_ input: [UInt8], _ random: inout SplitMix64) -> [UInt8] {
    var bytes = input
    for _ in 0...random.next(below: 3) {
      let start = random.next(below: bytes.count + 1)
      let end = min(bytes.count, start + random.pick([0, 1, 1, 4, 1_000]))
      let copy = Array(input.dropFirst(random.next(below: input.count)).prefix(20))
      let options = [[], [UInt8(truncatingIfNeeded: random.next())], random.pick(tokens), copy]
      bytes.replaceSubrange(start..<end, with: random.pick(options))
    }
    return bytes
  }

  /// Changes one element and corrects the lengths around it, so that the parser reaches it.
  private static func mutated(_ node: ASN1Node, _ random: inout SplitMix64) -> [UInt8] {
    var content: [UInt8]
    switch node.content {
    case .primitive(let bytes):
      content =
        (try? DER.parse(bytes)).map { mutated($0, &random) } ?? mutated(Array(bytes), &random)
    case .constructed(let collection):
      let children = Array(collection)
      var parts = children.map { Array($0.encodedBytes) }
      // By size, so that the many small extensions get their share.
      let index = random.pick(
        [0] + parts.indices.flatMap { Array(repeating: $0, count: parts[$0].count) })
      if index < parts.count {
        parts[index] =
          random.next(below: 12) == 0
          ? random.pick([[], parts[index] + parts[index]]) : mutated(children[index], &random)
      }
      content = Array(parts.joined())
    }
    let (high, low) = (UInt8(content.count >> 8), UInt8(content.count & 0xFF))
    let length: [UInt8] = high > 0 ? [0x82, high, low] : low > 0x7F ? [0x81, low] : [low]
    return Array(node.encodedBytes.prefix(1)) + length + content
  }

  private static func certificates() throws -> (authority: [UInt8], leaf: [UInt8]) {
    let key = Certificate.PrivateKey(
      try Curve25519.Signing.PrivateKey(rawRepresentation: Array(1...32) as [UInt8]))
    func make(_ name: String, _ extensions: Certificate.Extensions) throws -> [UInt8] {
      try Certificate(
        version: .v3, serialNumber: .init(1), publicKey: key.publicKey,
        notValidBefore: Date(timeIntervalSince1970: 0),
        notValidAfter: Date(timeIntervalSince1970: 3e9),
        issuer: DistinguishedName { CommonName("ca") },
        subject: DistinguishedName { CommonName(name) }, extensions: extensions,
        issuerPrivateKey: key
      ).serializeAsPEM().derBytes
    }
    let authority = try Certificate.Extensions {
      BasicConstraints.isCertificateAuthority(maxPathLength: 1)
      KeyUsage(keyCertSign: true)
      X509.NameConstraints(
        permittedDNSDomains: ["svc"], excludedDNSDomains: ["other.svc"],
        permittedIPRanges: [ASN1OctetString(contentBytes: [10, 0, 0, 0, 255, 0, 0, 0])],
        permittedEmailAddresses: ["svc"], permittedURIDomains: [".svc"])
    }
    let leaf = try Certificate.Extensions {
      try ExtendedKeyUsage([.serverAuth])
      AuthorityKeyIdentifier(keyIdentifier: [1])
      SubjectAlternativeNames([
        .dnsName("a.svc"), .ipAddress(ASN1OctetString(contentBytes: [10, 0, 0, 1])),
        .rfc822Name("a@svc"), .uniformResourceIdentifier("spiffe://a.svc/b"),
      ])
    }
    return (try make("ca", authority), try make("leaf", leaf))
  }

  @Test func noCertificateCrashesAndNoForgedOneIsTrusted() throws {
    func isTrusted(_ leaf: [UInt8], by authority: [UInt8]) -> Bool {
      guard let anchor = try? ParsedCertificate(der: authority[...]) else { return false }
      var anchors = CertificatePool()
      anchors.add(anchor)
      return (try? ChainVerifier.verify([leaf], name: "a.svc", anchors: anchors, now: 1_000)) != nil
    }
    let (authority, leaf) = try Self.certificates()
    try #require(isTrusted(leaf, by: authority))
    let signed = try DER.parse(leaf).children()[0].encodedBytes
    var random = SplitMix64(seed: 1)
    var verdicts: Set<Bool> = []
    for round in 0..<Self.rounds {
      let forged =
        round % 4 == 0 ? Self.mutated(leaf, &random) : Self.mutated(try DER.parse(leaf), &random)
      #expect(!isTrusted(forged, by: authority) || forged.contains(signed), "round \(round)")
      // No signature guards an anchor, so its changed constraints are evaluated.
      verdicts.insert(isTrusted(leaf, by: Self.mutated(try DER.parse(authority), &random)))
    }
    #expect(verdicts == [true, false])
  }

  @Test func noResponseCrashesOrDependsOnTheReads() {
    /// Returns nil for a rejected response.
    func parse(_ input: [UInt8], size: Int) -> [UInt8]? {
      var (parser, buffer, result) = (ResponseParser(), ByteBuffer(), [UInt8]())
      parser.expect(.GET)
      do {
        for start in stride(from: 0, to: input.count, by: size) {
          buffer.writeBytes(input[start...].prefix(size))
          while let part = try parser.next(from: &buffer) {
            switch part {
            case .head(let head): result += head.description.utf8
            case .body(let bytes): result += bytes.readableBytesView
            case .end: return result
            }
          }
        }
        return try parser.finish(hasBytes: buffer.readableBytes > 0) ? result : nil
      } catch { return nil }
    }
    let responses = [
      "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200 OK\r\nContent-Length: 4\r\nA: b\r\n c\r\n\r\nbody",
      "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2;x\r\nab\r\n1\r\nc\r\n0\r\nT: v\r\n\r\n",
      "HTTP/1.0 500\nConnection: close\n\nbody",
    ]
    var random = SplitMix64(seed: 1)
    var verdicts: Set<Bool> = []
    for round in 0..<Self.rounds {
      let input = Self.mutated(Array(random.pick(responses).utf8), &random)
      let whole = parse(input, size: 10_000)
      #expect(whole == parse(input, size: 1 + round % 7), "round \(round)")
      verdicts.insert(whole == nil)
    }
    #expect(verdicts == [true, false])
  }
}
