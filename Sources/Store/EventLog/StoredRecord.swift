/// A record as a block's content holds it: a header of 36 bytes, then the payload.
struct StoredRecord: Sendable, Hashable {
  enum Kind: UInt8, Sendable {
    case entry = 1
    /// `term` is the replica's, the payload its vote and commit hint.
    case vote = 2
    /// The log ends at `index`, whose entry has `term`: what was after it is replaced.
    case end = 3
  }

  static let headerSize = 36

  var type: Kind
  var kind: UInt8
  var term: UInt64
  var index: UInt64
  /// Where the payload lies in the content.
  var payload: Range<Int>

  /// Appends a record to `content` and moves `chain` on.
  static func append(
    type: Kind, kind: UInt8 = 0, term: UInt64, index: UInt64, payload: [UInt8],
    to content: inout [UInt8], chain: inout UInt64
  ) {
    payload.withUnsafeBytes { payload in
      chain = ChainHash.next(
        after: chain, type: type.rawValue, kind: kind, term: term, index: index, payload: payload)
      // All of the header but the checksum, which covers it.
      let header = (
        (UInt64(payload.count) | UInt64(type.rawValue) << 32 | UInt64(kind) << 40).littleEndian,
        term.littleEndian, index.littleEndian, chain.littleEndian
      )
      withUnsafeBytes(of: header) { header in
        content.appendInteger(
          CRC32C.checksum(payload, continuing: CRC32C.checksum(header)))
        content.append(contentsOf: header)
      }
      content.append(contentsOf: payload)
    }
  }

  /// Reads the record at `offset` and moves both on; throws what is wrong with it.
  static func next(
    in content: [UInt8], at offset: inout Int, chain: inout UInt64
  ) throws(FormatProblem) -> StoredRecord {
    guard content.count - offset >= headerSize else {
      throw FormatProblem(offset: offset, reason: "truncated record header")
    }
    let length = Int(content.integer(at: offset + 4, as: UInt32.self))
    guard length <= content.count - offset - headerSize else {
      throw FormatProblem(offset: offset, reason: "truncated record")
    }
    let payload = (offset + headerSize)..<(offset + headerSize + length)
    guard
      CRC32C.checksum(content, in: (offset + 4)..<payload.upperBound)
        == content.integer(at: offset, as: UInt32.self)
    else { throw FormatProblem(offset: offset, reason: "record checksum mismatch") }
    guard let type = Kind(rawValue: content[offset + 8]) else {
      throw FormatProblem(offset: offset, reason: "a record has an unknown type")
    }
    let record = StoredRecord(
      type: type, kind: content[offset + 9], term: content.integer(at: offset + 12),
      index: content.integer(at: offset + 20), payload: payload)
    let expected = content.withUnsafeBytes {
      ChainHash.next(
        after: chain, type: type.rawValue, kind: record.kind, term: record.term,
        index: record.index, payload: UnsafeRawBufferPointer(rebasing: $0[payload]))
    }
    guard expected == content.integer(at: offset + 28) else {
      throw FormatProblem(
        offset: offset, reason: "a record breaks the checksum chain")
    }
    if type == .vote, length != 16 {
      throw FormatProblem(offset: offset, reason: "a vote record has an invalid length")
    }
    chain = expected
    offset = payload.upperBound
    return record
  }

  /// The vote of a record of that type.
  func vote(in content: [UInt8]) -> LogVote {
    LogVote(
      term: term, vote: content.integer(at: payload.lowerBound),
      commit: content.integer(at: payload.lowerBound + 8))
  }
}

/// What is wrong, and at which byte.
struct FormatProblem: Error, Sendable, Hashable {
  var offset: Int
  var reason: String
}
