/// Why bytes are no transaction, or a transaction can't be taken.
public enum CodecError: Error, Sendable, Hashable, CustomStringConvertible {
  /// The first byte is a version that this program does not know.
  case unknownVersion(UInt8)
  /// The bytes end in the middle.
  case truncated(offset: Int)
  /// A field is not what the format allows.
  case malformed(offset: Int, reason: String)
  /// A bound of `TransactionLimits` is exceeded, a key is given twice, nothing is there to do.
  case invalid(String)

  public var description: String {
    switch self {
    case .unknownVersion(let version):
      "unsupported transaction format \(version); use the build that wrote it or a newer one"
    case .truncated(let offset): "the transaction is truncated at byte \(offset)"
    case .malformed(let offset, let reason):
      "the transaction is malformed at byte \(offset): \(reason)"
    case .invalid(let reason): reason
    }
  }
}

/// What one transaction may hold. API servers accept bodies of 3 MiB; the slack is for what
/// defaults and metadata add.
public enum TransactionLimits {
  public static let valueBytes = (3 << 20) + (256 << 10)
  public static let keyBytes = 4 << 10
  public static let textBytes = 16 << 10
  public static let mutations = 10_000
  public static let compares = 10_000
  public static let totalBytes = 32 << 20
  /// How many of the last transactions' ids are remembered.
  public static let rememberedRequests = 100_000
}

/// Transactions as bytes, as the log's payloads hold them.
///
/// Version 1: the byte 1; request id, time (8 bytes each, little endian); cause (varint); user,
/// impersonator, agent, verb, subresource (varint length, UTF-8); the number of compares, each a
/// key (varint length, bytes) and a revision (varint); the number of mutations, each a kind
/// (0 put, 1 put with revision offset, 2 delete), a key, for puts a value (varint length, bytes)
/// and for kind 1 an offset (varint). Varints are LEB128 of at most ten bytes.
public enum TransactionCodec {
  static let version: UInt8 = 1

  public static func encode(_ transaction: Transaction) -> [UInt8] {
    let provenance = transaction.provenance
    var writer = ByteWriter(reserving: encodedSizeEstimate(transaction))
    writer.byte(version)
    writer.fixed(transaction.requestID)
    writer.fixed(transaction.timeMilliseconds)
    writer.varint(provenance.cause)
    writer.text(provenance.user)
    writer.text(provenance.impersonator)
    writer.text(provenance.storedAgent)
    writer.text(provenance.verb)
    writer.text(provenance.subresource)
    writer.varint(UInt64(transaction.compares.count))
    for compare in transaction.compares {
      writer.block(compare.key.bytes)
      writer.varint(compare.revision)
    }
    writer.varint(UInt64(transaction.mutations.count))
    for mutation in transaction.mutations {
      switch mutation {
      case .put(let key, let value, let offset):
        writer.byte(offset == nil ? 0 : 1)
        writer.block(key.bytes)
        writer.block(value)
        if let offset { writer.varint(UInt64(max(0, offset))) }
      case .delete(let key):
        writer.byte(2)
        writer.block(key.bytes)
      }
    }
    return writer.bytes
  }

  /// Reads what `encode` wrote, and refuses everything else, also what `validate` refuses.
  public static func decode(_ bytes: [UInt8]) throws(CodecError) -> Transaction {
    var decoder = TransactionDecoder()
    return try decoder.decode(bytes)
  }

  /// The request id in what `encode` wrote, without a look at the rest.
  public static func requestID(of bytes: [UInt8]) -> UInt64? {
    var reader = ByteReader(bytes)
    guard (try? reader.byte()) == version else { return nil }
    return try? reader.fixed()
  }

  private static func encodedSizeEstimate(_ transaction: Transaction) -> Int {
    var size = 256
    for compare in transaction.compares { size += compare.key.bytes.count + 12 }
    for mutation in transaction.mutations {
      size += mutation.key.bytes.count + 16
      if case .put(_, let value, _) = mutation { size += value.count }
    }
    return size
  }
}

extension TransactionCodec {
  /// Checks a transaction before it is proposed: what passes here can be decoded by every
  /// replica.
  public static func validate(_ transaction: Transaction) throws(CodecError) {
    var valueBytes = 0
    for case .put(let key, let value, let offset) in transaction.mutations {
      valueBytes += value.count
      if value.count > TransactionLimits.valueBytes {
        throw .invalid(
          "the value of \(key) has \(value.count) bytes; "
            + "at most \(TransactionLimits.valueBytes) are allowed")
      }
      if let offset, offset < 0 || offset > value.count {
        throw .invalid("the revision offset is outside the value of \(key)")
      }
    }
    try validate(transaction, valueBytes: valueBytes)
  }

  /// All but the values, which have so many bytes together as they are encoded.
  static func validate(_ transaction: Transaction, valueBytes: Int) throws(CodecError) {
    if transaction.mutations.isEmpty && transaction.compares.isEmpty {
      throw .invalid("a transaction needs a mutation or a compare")
    }
    if transaction.mutations.count > TransactionLimits.mutations {
      throw .invalid("a transaction may have at most \(TransactionLimits.mutations) mutations")
    }
    if transaction.compares.count > TransactionLimits.compares {
      throw .invalid("a transaction may have at most \(TransactionLimits.compares) compares")
    }
    var total = 256 + valueBytes
    for compare in transaction.compares {
      try validate(compare.key)
      total += compare.key.bytes.count + 12
    }
    var keys = Set<Key>()
    let isSingle = transaction.mutations.count == 1
    for mutation in transaction.mutations {
      try validate(mutation.key)
      total += mutation.key.bytes.count + 16
      guard isSingle || keys.insert(mutation.key).inserted else {
        throw .invalid("a transaction changes key \(mutation.key) twice")
      }
    }
    let provenance = transaction.provenance
    let agent = provenance.reason.isEmpty ? provenance.agent : provenance.storedAgent
    let texts = (
      provenance.user.utf8.count, provenance.impersonator.utf8.count, agent.utf8.count,
      provenance.verb.utf8.count, provenance.subresource.utf8.count
    )
    let longest = max(texts.0, texts.1, texts.2, texts.3, texts.4)
    guard longest <= TransactionLimits.textBytes else {
      throw .invalid("user, agent and verb may have at most \(TransactionLimits.textBytes) bytes")
    }
    total += texts.0 + texts.1 + texts.2 + texts.3 + texts.4 + 20
    if total > TransactionLimits.totalBytes {
      throw .invalid("a transaction may have at most \(TransactionLimits.totalBytes) bytes")
    }
  }

  private static func validate(_ key: Key) throws(CodecError) {
    if key.bytes.isEmpty { throw .invalid("a key must not be empty") }
    if key.bytes.count > TransactionLimits.keyBytes {
      throw .invalid("a key may have at most \(TransactionLimits.keyBytes) bytes")
    }
  }
}
