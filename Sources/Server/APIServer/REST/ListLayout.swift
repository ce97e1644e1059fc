import HTTPServing
import JSONDocument
import Keyspace
import KubernetesCore
import NIOCore
import Synchronization
import YAMLDocument

/// The bytes of a list in one representation: around its items, between them, and of each.
struct ListLayout: Sendable {
  typealias ItemWriter = @Sendable (Entry, inout ByteBuffer) throws -> Void

  /// Ends a list that fails after its status is sent. No format accepts a body that ends so.
  static let invalidTail: [UInt8] = [0]
  /// The time after which a chunk ends, so that the event loop can move on.
  static let chunkTime: TimeAmount = .milliseconds(1)

  var head: [UInt8]
  var separator: UInt8?
  var tail: [UInt8]
  var write: ItemWriter

  /// Creates the layout of a JSON document whose last member holds the items.
  static func json(_ document: JSONValue, itemsKey: String, write: @escaping ItemWriter) -> Self {
    var document = document
    document[itemsKey] = []
    return ListLayout(
      head: document.serialized().dropLast(2), separator: UInt8(ascii: ","),
      tail: Array("]}\n".utf8), write: write)
  }

  /// Creates the layout of a YAML document with at least one item. Its keys are sorted.
  static func yaml(
    _ document: JSONValue, itemsKey: String, item: @escaping @Sendable (Entry) throws -> JSONValue
  ) -> Self {
    func members(where isIncluded: (String) -> Bool) -> [UInt8] {
      let members = (document.objectValue ?? [:]).filter { isIncluded($0.key) }
      return members.isEmpty
        ? [] : YAMLText.bytes(of: .object(JSONObject(members.map { ($0.key, $0.value) })))
    }
    let line = Array("\(itemsKey):\n".utf8)
    return ListLayout(head: members { $0 < itemsKey } + line, tail: members { $0 > itemsKey }) {
      $1.writeBytes(YAMLText.bytes(of: [itemsKey: [try item($0)]]).dropFirst(line.count))
    }
  }

  /// Returns whether the items exceed `limit` bytes both as stored and as encoded.
  func exceeds(_ limit: Int, _ items: ListCursor) -> Bool {
    func sumExceeds(_ size: (Entry) -> Int?) -> Bool {
      var (items, total) = (items, 0)
      while total <= limit, let bytes = items.current.flatMap(size) {
        total += bytes
        items.advance()
      }
      return total > limit
    }
    guard sumExceeds(\.valueCount) else { return false }
    var item = ByteBuffer()
    return sumExceeds { entry in
      item.clear()
      // The body meets the same error, and reports it.
      return (try? write(entry, &item)).map { item.readableBytes }
    }
  }

  /// Returns a body that encodes the items as the client reads them.
  ///
  /// A chunk ends by the bytes read, or after a millisecond, because YAML is slow to write.
  func body(_ items: ListCursor, share: ListPieces.Share) -> ResponsePieces {
    let state = Mutex((items: items, isFirst: true, isEnded: false))
    return ResponsePieces {
      state.withLock { state in
        guard !state.isEnded else { return nil }
        var output = ByteBuffer()
        output.reserveCapacity(share.bytes)
        if state.isFirst { output.writeBytes(head) }
        var read = 0
        let deadline = NIODeadline.now() + Self.chunkTime
        while let entry = state.items.current {
          let size = entry.valueCount
          if share.isFull(read, objectBytes: size) || read > 0 && .now() >= deadline {
            return output
          }
          if let separator, !state.isFirst { output.writeInteger(separator) }
          do { try write(entry, &output) } catch {
            state.isEnded = true
            return ByteBuffer(bytes: Self.invalidTail)
          }
          (read, state.isFirst) = (read + size, false)
          state.items.advance()
        }
        output.writeBytes(tail)
        state.isEnded = true
        return output
      }
    }
  }
}
