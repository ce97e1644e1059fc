import Keyspace

/// Results of requests, in their order, as one row: a row for each would cost more than its bytes.
struct RequestBlock {
  private(set) var count = 0
  private var writer = ByteWriter(reserving: 0)

  var bytes: [UInt8] { writer.bytes }

  /// Those without an id can't be repeated, and are left out.
  mutating func add(_ id: UInt64, _ result: TransactionResult) {
    guard id != 0 else { return }
    count += 1
    writer.fixed(id)
    // The lowest bit tells whether a key follows.
    switch result {
    case .committed(let revision): writer.varint(revision << 1)
    case .conflict(let key, let actual):
      writer.varint(actual << 1 | 1)
      writer.block(key.bytes)
    }
  }

  /// - Throws: `damaged` where the bytes don't hold so many.
  static func read(
    _ bytes: [UInt8], count: Int64, into requests: inout [(UInt64, TransactionResult)]
  ) throws(ProjectionError) {
    var reader = ByteReader(bytes)
    let before = requests.count
    do {
      while reader.offset < bytes.count {
        let id = try reader.fixed()
        let number = try reader.varint()
        let result: TransactionResult =
          number & 1 == 0
          ? .committed(revision: number >> 1)
          : .conflict(
            key: Key(bytes: try reader.block(limit: bytes.count)), actual: number >> 1)
        requests.append((id, result))
      }
    } catch {
      throw .damaged("cannot read the request deduplication table: \(error)")
    }
    guard Int64(requests.count - before) == count else {
      throw .damaged("a request deduplication block has \(requests.count - before) requests, expected \(count)")
    }
  }
}
