import Keyspace

/// A position among the items of a list. A copy reads the same items again.
struct ListCursor: Sendable {
  private var batch: [Entry] = []
  private var index: Int = 0
  /// The keys after `batch`.
  private var rest: (reader: any KeyspaceReader, start: Key, end: Key?)?

  init(_ objects: [StoredObject]) { batch = objects.map(\.entry) }

  /// Reads the keys with `prefix` from a snapshot, a batch at a time.
  init(prefix: Key, in reader: any KeyspaceReader) {
    rest = (reader, prefix, prefix.prefixEnd)
    refill()
  }

  /// Nil at the end.
  var current: Entry? { index < batch.count ? batch[index] : nil }

  mutating func advance() {
    index += 1
    if index == batch.count { refill() }
  }

  private mutating func refill() {
    guard let (reader, start, end) = rest.take() else { return }
    (batch, index) = (reader.range(from: start, to: end, limit: ListPieces.objects), 0)
    if batch.count == ListPieces.objects, let last = batch.last {
      rest = (reader, Key(bytes: last.key.bytes + [0]), end)
    }
  }
}
