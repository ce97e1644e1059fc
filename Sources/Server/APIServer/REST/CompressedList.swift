import HTTPServing
import Keyspace
import NIOCore
import Synchronization

/// Writes a list in gzip, and reuses the segments whose items have not changed.
///
/// The layout must encode an item from its stored value and `format` alone.
struct CompressedList: Sendable {
  /// The stored bytes at which a segment may end and must end. Longer segments compress better, but
  /// a changed item costs more.
  private static let segmentBytes: ClosedRange<Int> = (48 << 10)...(192 << 10)
  /// The mean stored bytes between two boundary items.
  private static let boundaryDistance: UInt64 = 48 << 10

  private let layout: ListLayout
  private let format: Representation.Format
  private let cache: SegmentCache
  private var items: ListCursor
  private var member: GzipMember = GzipMember()
  private var isFirst: Bool = true
  private var isEnded: Bool = false

  init(_ items: ListCursor, layout: ListLayout, format: Representation.Format, cache: SegmentCache)
  {
    (self.items, self.layout, self.format, self.cache) = (items, layout, format, cache)
  }

  /// Returns a body that compresses the items as the client reads them, and holds `seat` meanwhile.
  func body(share: ListPieces.Share, seat: Compressions.Share) -> ResponsePieces {
    let state = Mutex(self)
    return ResponsePieces {
      withExtendedLifetime(seat) { state.withLock { $0.nextChunk(bytes: share.bytes) } }
    }
  }

  private mutating func nextChunk(bytes: Int) -> ByteBuffer? {
    guard !isEnded else { return nil }
    var output = ByteBuffer()
    output.reserveCapacity(bytes)
    if isFirst {
      output.writeBytes(GzipMember.header)
      member.append(DeflateSegment(ByteBuffer(bytes: layout.head)), to: &output)
    }
    let deadline = NIODeadline.now() + ListLayout.chunkTime
    var tail = layout.tail
    do {
      while items.current != nil {
        let segment = try nextSegment()
        member.append(segment, to: &output)
        // Another segment of this size would outgrow the buffer.
        if output.readableBytes + segment.bytes.count > bytes || .now() >= deadline {
          return output
        }
      }
    } catch {
      tail = ListLayout.invalidTail
    }
    member.append(DeflateSegment(ByteBuffer(bytes: tail)), to: &output)
    member.finish(to: &output)
    isEnded = true
    return output
  }

  private mutating func nextSegment() throws -> DeflateSegment {
    var (entries, size): ([Entry], Int) = ([], 0)
    while size < Self.segmentBytes.upperBound, let entry = items.current {
      entries.append(entry)
      size += entry.valueCount
      items.advance()
      if size >= Self.segmentBytes.lowerBound, Self.isBoundary(entry) { break }
    }
    defer { isFirst = false }
    return try cache.segment(of: entries, format: format, isFirst: isFirst) {
      var data = ByteBuffer()
      data.reserveCapacity(size)
      for (index, entry) in entries.enumerated() {
        if let separator = layout.separator, index > 0 || !isFirst { data.writeInteger(separator) }
        try layout.write(entry, &data)
      }
      return data
    }
  }

  /// Content-defined chunking: an item's position has no effect, so the segments after a created or
  /// deleted item stay the same.
  private static func isBoundary(_ entry: Entry) -> Bool {
    let fibonacciHash = (UInt64(entry.createRevision) &* 0x9e37_79b9_7f4a_7c15) >> 32
    return (fibonacciHash * boundaryDistance) >> 32 < entry.valueCount
  }
}
