import Keyspace

/// Holds the compressed segments of recent lists.
typealias SegmentCache = ListCache<SegmentID, (values: [ValueIdentity], segment: DeflateSegment)>

/// A run of list items. It omits their versions, so an update replaces the outdated segment.
struct SegmentID: Hashable {
  var keys: [Key]
  var format: Representation.Format
  /// Whether it begins the list, and so has no leading separator.
  var isFirst: Bool
}

extension SegmentCache {
  /// An item's two array elements and the allocator's headers.
  private static var entryOverhead: Int { 112 }

  /// Returns the cached segment if no entry has changed.
  func segment(of entries: [Entry], id: SegmentID) -> DeflateSegment? {
    value(for: id).flatMap { $0.values == entries.map(ValueIdentity.init) ? $0.segment : nil }
  }

  func store(_ segment: DeflateSegment, of entries: [Entry], id: SegmentID) {
    let values = entries.map(ValueIdentity.init)
    let retained = zip(id.keys, values).reduce(0) {
      $0 + $1.0.bytes.count + $1.1.retainedBytes + Self.entryOverhead
    }
    store((values, segment), for: id, bytes: retained + segment.bytes.count)
  }
}
