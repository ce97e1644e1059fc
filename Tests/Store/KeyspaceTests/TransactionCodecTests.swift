import TestSupport
import Testing

@testable import Keyspace

@Suite struct TransactionCodecTests {
  static let sample = Transaction(
    compares: [Compare(key: Key("a"), revision: 300), Compare(key: Key("b"), revision: 0)],
    mutations: [put("a", "{}", at: 1), put("b", "größer"), delete("c")],
    provenance: Provenance(
      user: "anna", impersonator: "root", agent: "kubectl/v1.33", verb: "patch",
      subresource: "status", cause: .max, reason: "no heartbeat for 40 s"),
    requestID: .max, timeMilliseconds: 1_700_000_000_000)

  @Test func roundTrip() throws {
    let bytes = TransactionCodec.encode(Self.sample)
    #expect(try TransactionCodec.decode(bytes) == Self.sample)
    let large = transaction([
      .put(key: Key("k"), value: [UInt8](repeating: 7, count: 3 << 20), revisionOffset: 3 << 20)
    ])
    #expect(try TransactionCodec.decode(TransactionCodec.encode(large)) == large)
  }

  /// The bytes equal those of an earlier build that was given the stored string as the user agent.
  @Test func aReasonIsStoredInTheUserAgentOfVersionOne() throws {
    func encoded(_ agent: String, _ reason: String) -> [UInt8] {
      var transaction = Self.sample
      transaction.provenance = Provenance(user: "u", agent: agent, verb: "v", reason: reason)
      return TransactionCodec.encode(transaction)
    }
    #expect(encoded("a", "why").dropFirst(18).starts(with: "\u{1}u\0\u{5}a\0why\u{1}v\0".utf8))
    let longest = String(repeating: "a", count: TransactionLimits.textBytes)
    for (agent, reason, expected) in [
      ("a\0forged", "", ["a forged", ""]), ("", "\u{301}x", ["", "\u{301}x"]),
      ("a", String(repeating: "€", count: 100), ["a", String(repeating: "€", count: 85)]),
      (longest, "why", [longest, ""]),
    ] {
      let provenance = try TransactionCodec.decode(encoded(agent, reason)).provenance
      #expect([provenance.agent, provenance.reason] == expected)
    }
  }

  @Test func everyPrefixIsRefused() {
    let bytes = TransactionCodec.encode(Self.sample)
    for count in 0..<bytes.count {
      #expect(throws: CodecError.self) { try TransactionCodec.decode(Array(bytes[..<count])) }
    }
    #expect(throws: CodecError.self) { try TransactionCodec.decode(bytes + [0]) }
  }

  @Test func hostileBytesNeverTrap() {
    var random = SplitMix64(seed: 5)
    let bytes = TransactionCodec.encode(Self.sample)
    for _ in 0..<20_000 {
      var changed = bytes
      for _ in 0..<Int.random(in: 1...4, using: &random) {
        changed[Int.random(in: 0..<changed.count, using: &random)] = .random(
          in: 0...255, using: &random)
      }
      if let decoded = try? TransactionCodec.decode(changed) {
        #expect((try? TransactionCodec.decode(TransactionCodec.encode(decoded))) == decoded)
      }
    }
  }

  /// Replicas that read a transaction in different ways must come to the same, whatever its bytes are.
  @Test func howValuesAreWantedChangesNothingElse() throws {
    var random = SplitMix64(seed: 6)
    let bytes = TransactionCodec.encode(Self.sample)
    let revisions: [Revision] = [0, 9, 10, 1_234_567, .max]
    var read = 0
    for step in 0..<20_000 {
      var changed = bytes
      if step > 0 {
        changed[Int.random(in: 0..<changed.count, using: &random)] = .random(
          in: 0...255, using: &random)
      }
      let revision = revisions[step % revisions.count]
      var decoder = TransactionDecoder()
      let written = try? decoder.decode(changed)
      let stamped = try? decoder.decode(changed, values: .stamped(revision))
      let leftOut = try? decoder.decode(changed, values: .leftOut)
      #expect((written == nil) == (stamped == nil) && (written == nil) == (leftOut == nil))
      guard let written, let stamped, let leftOut else { continue }
      read += 1
      #expect(leftOut.mutations.map(\.key) == written.mutations.map(\.key))
      for (mutation, other) in zip(written.mutations, stamped.mutations) {
        guard case .put(let key, let value, let offset) = mutation else {
          #expect(other == mutation)
          continue
        }
        let expected = KeyspaceState.splice(revision, into: value, at: offset)
        #expect(other == .put(key: key, value: expected, revisionOffset: nil))
      }
    }
    #expect(read > 1_000)
  }

  @Test func aStampIsTheRevisionInDecimal() {
    for (revision, text) in [(0, "0"), (10, "10"), (Revision.max, "18446744073709551615")] {
      for offset in 0...2 {
        var expected = "ab"
        expected.insert(
          contentsOf: text, at: expected.index(expected.startIndex, offsetBy: offset))
        let stamped = KeyspaceState.splice(Revision(revision), into: Array("ab".utf8), at: offset)
        #expect(stamped == Array(expected.utf8))
      }
    }
  }

  /// More writers than a decoder remembers, with texts that begin alike or are long, in turns.
  @Test func oneDecoderReadsManyWriters() throws {
    let agents = ["", "kubectl", "kubectl/v1.33", String(repeating: "ö", count: 900)]
    var provenances: [Provenance] = []
    for number in 0..<48 {
      var provenance = Provenance(user: "user-\(number % 3)", verb: "update")
      provenance.agent = agents[number % 4]
      if number % 4 == 0 { provenance.impersonator = "root" }
      if number % 5 == 0 { provenance.subresource = "status" }
      provenance.cause = Revision(number % 7)
      provenances.append(provenance)
    }
    var decoder = TransactionDecoder()
    for step in 0..<400 {
      var expected = Self.sample
      // Some come again soon, others after they were forgotten.
      let place = step % 3 == 0 ? step % 48 : step / 50
      expected.provenance = provenances[place]
      let bytes = TransactionCodec.encode(expected)
      #expect(try decoder.decode(bytes) == expected)
      let cut = Array(bytes[..<(18 + step % 40)])
      #expect(throws: CodecError.self) { try decoder.decode(cut) }
    }
  }

  @Test func versionsAreNamed() {
    #expect(throws: CodecError.unknownVersion(2)) { try TransactionCodec.decode([2, 0, 0]) }
    #expect(throws: CodecError.truncated(offset: 0)) { try TransactionCodec.decode([]) }
  }

  @Test func limits() {
    func refuses(_ transaction: Transaction, _ part: String) {
      let error = #expect(throws: CodecError.self) { try TransactionCodec.validate(transaction) }
      #expect(error?.description.contains(part) == true)
      #expect(throws: CodecError.self) {
        try TransactionCodec.decode(TransactionCodec.encode(transaction))
      }
    }
    refuses(transaction([]), "needs a mutation")
    refuses(transaction([put("a", "1"), delete("a")]), "changes key a twice")
    refuses(transaction([put("", "1")]), "must not be empty")
    refuses(transaction([put("a", "1", at: 2)]), "outside")
    refuses(transaction((0...10_000).map { delete("k\($0)") }), "10000 mutations")
    refuses(transaction([delete(String(repeating: "k", count: 5000))]), "a key may have at most")
    let huge = [UInt8](repeating: 0, count: 4 << 20)
    refuses(transaction([.put(key: Key("k"), value: huge, revisionOffset: nil)]), "4194304 bytes")
    var wordy = transaction([delete("a")])
    wordy.provenance.agent = String(repeating: "a", count: 20_000)
    refuses(wordy, "at most 16384")
  }
}
