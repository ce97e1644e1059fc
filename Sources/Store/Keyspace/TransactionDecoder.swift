/// Reads transactions, one after the other.
///
/// Few write most of what there is: whoever wrote one of the last is not read again, and his name and
/// program are in memory once for all of it.
public struct TransactionDecoder: Sendable {
  private struct Writer: Sendable {
    /// What said so.
    var bytes: [UInt8]
    /// Without a cause.
    var provenance: Provenance
  }

  /// What a decoded transaction has of the values that it puts.
  public enum Values: Sendable {
    case asWritten
    /// With the revision already where it belongs: for who applies the transaction at once, and would
    /// otherwise copy each value twice.
    case stamped(Revision)
    /// Nothing: for who only wants to know whether it can be read, and what it changes.
    case leftOut
  }

  private static let rememberedWriters = 8
  /// Longer ones are rare, and not worth their memory.
  private static let rememberedBytes = 1 << 10

  private var writers: [Writer] = []
  /// Which goes next.
  private var oldest = 0

  public init() {}

  /// Reads what `TransactionCodec.encode` wrote, and refuses everything else, also what `validate`
  /// refuses.
  public mutating func decode(
    _ bytes: [UInt8], values: Values = .asWritten
  ) throws(CodecError) -> Transaction {
    if bytes.count > TransactionLimits.totalBytes {
      throw .invalid("a transaction of \(bytes.count) bytes is too large")
    }
    var reader = ByteReader(bytes)
    let version = try reader.byte()
    guard version == TransactionCodec.version else { throw .unknownVersion(version) }
    let requestID = try reader.fixed()
    let time = try reader.fixed()
    let cause = try reader.varint()
    var provenance = try writer(&reader)
    provenance.cause = cause
    var compares: [Compare] = []
    for _ in 0..<(try reader.count(limit: TransactionLimits.compares, of: "compares")) {
      let key = Key(bytes: try reader.block(limit: TransactionLimits.keyBytes))
      compares.append(Compare(key: key, revision: try reader.varint()))
    }
    var mutations: [Mutation] = []
    let count = try reader.count(limit: TransactionLimits.mutations, of: "mutations")
    mutations.reserveCapacity(min(count, 8))
    var valueBytes = 0
    for _ in 0..<count {
      mutations.append(try Self.mutation(from: &reader, values, counting: &valueBytes))
    }
    try reader.end()
    let transaction = Transaction(
      compares: compares, mutations: mutations, provenance: provenance, requestID: requestID,
      timeMilliseconds: time)
    try TransactionCodec.validate(transaction, valueBytes: valueBytes)
    return transaction
  }

  private mutating func writer(_ reader: inout ByteReader) throws(CodecError) -> Provenance {
    let range = try reader.texts(5)
    for writer in writers where reader.has(writer.bytes, in: range) { return writer.provenance }
    reader.goBack(to: range.lowerBound)
    let provenance = Provenance(
      user: try reader.text(), impersonator: try reader.text(), storedAgent: try reader.text(),
      verb: try reader.text(), subresource: try reader.text())
    guard range.count <= Self.rememberedBytes else { return provenance }
    let writer = Writer(bytes: reader.bytes(in: range), provenance: provenance)
    if writers.count < Self.rememberedWriters {
      writers.append(writer)
    } else {
      writers[oldest] = writer
      oldest = (oldest + 1) % Self.rememberedWriters
    }
    return provenance
  }

  private static func mutation(
    from reader: inout ByteReader, _ values: Values, counting valueBytes: inout Int
  ) throws(CodecError) -> Mutation {
    let start = reader.offset
    let kind = try reader.byte()
    guard kind <= 2 else {
      throw .malformed(offset: start, reason: "unknown mutation kind \(kind)")
    }
    let key = Key(bytes: try reader.block(limit: TransactionLimits.keyBytes))
    if kind == 2 { return .delete(key: key) }
    let place = try reader.place(limit: TransactionLimits.valueBytes)
    valueBytes += place.count
    var revisionOffset: Int?
    if kind == 1 {
      let offsetStart = reader.offset
      let offset = try reader.varint()
      guard offset <= UInt64(place.count) else {
        throw .malformed(
          offset: offsetStart, reason: "the revision offset is outside the value")
      }
      revisionOffset = Int(offset)
    }
    switch (values, revisionOffset) {
    case (.leftOut, _): return .put(key: key, value: [], revisionOffset: nil)
    case (.stamped(let revision), let offset?):
      let value = reader.bytes(in: place, stamped: revision, at: offset)
      return .put(key: key, value: value, revisionOffset: nil)
    default:
      return .put(key: key, value: reader.bytes(in: place), revisionOffset: revisionOffset)
    }
  }
}
