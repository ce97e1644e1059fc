import CLZ4

/// Turns what one append writes into blocks.
struct BlockBuilder {
  struct Built {
    /// From the first byte that the builder made.
    var offset: Int
    var size: Int
    /// The entries in it, if any.
    var entries: ClosedRange<UInt64>?
  }

  private(set) var bytes: [UInt8] = []
  private(set) var blocks: [Built] = []
  private(set) var chain: UInt64
  private let syncedLength: Int
  private let options: LogOptions
  private var content: [UInt8] = []
  private var contentChain: UInt64
  private var entries: ClosedRange<UInt64>?

  /// - Parameters:
  ///   - contentBytes: about as many will be added.
  ///   - room: of an earlier builder, which is taken: new memory costs as much as what is put there.
  init(
    chain: UInt64, syncedLength: Int, options: LogOptions, contentBytes: Int = 0,
    room: consuming [UInt8] = []
  ) {
    self.chain = chain
    content = consume room
    content.reserveCapacity(min(contentBytes, options.blockBytes))
    contentChain = chain
    self.syncedLength = syncedLength
    self.options = options
  }

  mutating func add(_ vote: LogVote) {
    var payload: [UInt8] = []
    payload.appendInteger(vote.vote)
    payload.appendInteger(vote.commit)
    StoredRecord.append(
      type: .vote, term: vote.term, index: 0, payload: payload, to: &content, chain: &chain)
  }

  mutating func addEnd(_ position: LogPosition) {
    StoredRecord.append(
      type: .end, term: position.term, index: position.index, payload: [], to: &content,
      chain: &chain)
  }

  mutating func add(_ record: LogRecord) {
    if !content.isEmpty, content.count + record.payload.count > options.blockBytes { flush() }
    StoredRecord.append(
      type: .entry, kind: record.kind, term: record.term, index: record.index,
      payload: record.payload, to: &content, chain: &chain)
    entries = (entries?.lowerBound ?? record.index)...record.index
  }

  /// What the next builder can use: nothing where that is much.
  consuming func takeRoom() -> [UInt8] {
    content.capacity <= Self.maximumRoomBytes && content.isEmpty ? content : []
  }

  /// Ends the block that is being filled.
  mutating func flush() {
    guard !content.isEmpty else { return }
    let offset = bytes.count
    let block = sealed()
    if bytes.isEmpty { bytes = block } else { bytes += block }
    blocks.append(Built(offset: offset, size: block.count, entries: entries))
    content.removeAll(keepingCapacity: true)
    contentChain = chain
    entries = nil
  }

  private static let maximumRoomBytes = 1 << 20

  /// Of LZ4's trade of size for speed: objects of a cluster take half the time, and a twentieth more
  /// bytes.
  private static let acceleration: Int32 = 8

  /// The block: its header, and behind it the content, compressed where that saves an eighth.
  private func sealed() -> [UInt8] {
    let length = content.count
    return content.withUnsafeBytes { source in
      [UInt8](unsafeUninitializedCapacity: BlockHeader.size + length) { block, count in
        let block = UnsafeMutableRawBufferPointer(block)
        let body = UnsafeMutableRawBufferPointer(rebasing: block[BlockHeader.size...])
        let compressed = length >= options.compressFromBytes ? compress(source, into: body) : 0
        if compressed == 0 { body.copyMemory(from: source) }
        let stored = compressed == 0 ? length : compressed
        let header = BlockHeader(
          storedLength: stored, contentLength: length, isCompressed: compressed > 0,
          chain: contentChain, syncedLength: syncedLength,
          checksum: CRC32C.checksum(UnsafeRawBufferPointer(rebasing: body[..<stored])))
        block.copyBytes(from: header.encoded())
        count = BlockHeader.size + stored
      }
    }
  }

  /// The length of the compressed content; 0 where it would save less than an eighth.
  private func compress(
    _ content: UnsafeRawBufferPointer, into target: UnsafeMutableRawBufferPointer
  ) -> Int {
    let size = LZ4_compress_fast(
      content.baseAddress?.assumingMemoryBound(to: CChar.self),
      target.baseAddress?.assumingMemoryBound(to: CChar.self),
      Int32(content.count), Int32(content.count - content.count / 8), Self.acceleration)
    return max(0, Int(size))
  }
}
