import HTTPServing
import Keyspace
import NIOCore
import Synchronization

/// Writes a list in gzip, as segments that are encoded in parallel.
///
/// With a cache, it reuses the segments whose items have not changed. The layout must then encode
/// an item from its stored value and `format` alone.
struct CompressedList: Sendable {
  /// The stored bytes at which a segment may end and must end. Longer segments compress better, but
  /// a changed item costs more.
  private static let segmentBytes: ClosedRange<Int> = (48 << 10)...(192 << 10)
  /// The mean stored bytes between two boundary items.
  private static let boundaryDistance: UInt64 = 48 << 10

  /// The items of one segment.
  private struct Run: Sendable {
    var entries: [Entry]
    var id: SegmentID
  }

  private let layout: ListLayout
  private let format: Representation.Format
  private let cache: SegmentCache?
  private var items: ListCursor
  /// The segments before `items` that are not sent yet; at most `listParallelism`.
  private var ready: ArraySlice<Result<DeflateSegment, any Error>> = []
  private var member: GzipMember = GzipMember()
  private var isFirst: Bool = true
  private var isEnded: Bool = false

  init(_ items: ListCursor, layout: ListLayout, format: Representation.Format, cache: SegmentCache?)
  {
    (self.items, self.layout, self.format, self.cache) = (items, layout, format, cache)
  }

  /// Returns a body that compresses the items as the client reads them, and holds `seat` meanwhile.
  func body(share: ListPieces.Share, seat: Compressions.Share) -> ResponsePieces {
    let state = Mutex(self)
    return ResponsePieces {
      // Several lists keep the cores busy already.
      state.withLock { $0.nextChunk(bytes: share.bytes, width: seat.isAlone ? listParallelism : 1) }
    }
  }

  private mutating func nextChunk(bytes: Int, width: Int) -> ByteBuffer? {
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
      while let segment = try nextSegment(width: width) {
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

  private mutating func nextSegment(width: Int) throws -> DeflateSegment? {
    if ready.isEmpty {
      var missing: [Run] = []
      var cached: DeflateSegment?
      while cached == nil, missing.count < width, let run = nextRun() {
        cached = cache?.segment(of: run.entries, id: run.id)
        if cached == nil { missing.append(run) }
      }
      ready = missing.parallelMap { [self] in try compress($0) }[...]
      if let cached { ready.append(.success(cached)) }
    }
    return try ready.popFirst()?.get()
  }

  private mutating func nextRun() -> Run? {
    var (entries, size): ([Entry], Int) = ([], 0)
    while size < Self.segmentBytes.upperBound, let entry = items.current {
      entries.append(entry)
      size += entry.valueCount
      items.advance()
      if size >= Self.segmentBytes.lowerBound, Self.isBoundary(entry) { break }
    }
    guard !entries.isEmpty else { return nil }
    defer { isFirst = false }
    return Run(
      entries: entries, id: SegmentID(keys: entries.map(\.key), format: format, isFirst: isFirst))
  }

  private func compress(_ run: Run) throws -> DeflateSegment {
    var data = ByteBuffer()
    data.reserveCapacity(run.entries.reduce(0) { $0 + $1.valueCount })
    for (index, entry) in run.entries.enumerated() {
      if let separator = layout.separator, index > 0 || !run.id.isFirst {
        data.writeInteger(separator)
      }
      try layout.write(entry, &data)
    }
    let segment = DeflateSegment(data)
    cache?.store(segment, of: run.entries, id: run.id)
    return segment
  }

  /// Content-defined chunking: an item's position has no effect, so the segments after a created or
  /// deleted item stay the same.
  private static func isBoundary(_ entry: Entry) -> Bool {
    let fibonacciHash = (UInt64(entry.createRevision) &* 0x9e37_79b9_7f4a_7c15) >> 32
    return (fibonacciHash * boundaryDistance) >> 32 < entry.valueCount
  }
}
