import Synchronization

/// The text of trees that are written again and again, such as the specification that the pods of one
/// template share.
///
/// A tree is known by its identity, and held while its text is kept, so that nothing else can have that
/// identity and nobody can change the tree. Only what comes a second time is kept.
public final class SerializedTrees: Sendable {
  private struct Kept {
    let tree: JSONObject
    let text: [UInt8]
  }

  /// By the hash of a tree's identity. A tree that came once may be gone, and its identity another's by now,
  /// which then is kept too soon, and no more.
  private let kept: Mutex<RecurringTable<Kept>>

  /// Below this it is as quickly written, and above it would take the room of many others.
  static let usefulBytes = 64...16_384

  /// - Parameter maximumBytes: of the texts that are kept; their trees take about ten times as much.
  public init(maximumBytes: Int = 128 * 1024) {
    kept = Mutex(RecurringTable(maximumBytes: maximumBytes))
  }

  /// Of the texts that are kept.
  var keptBytes: Int { kept.withLock { $0.bytes } }

  /// Appends the text of a value, and keeps it if it is an object that was written before.
  public func append(_ value: JSONValue, to output: inout JSONOutput) {
    guard case .object(let tree) = value, let identity = tree.identity, !value.isUnread else {
      return output.append(value)
    }
    let hash = Self.hash(identity)
    let known = kept.withLock { table in
      table[hash].flatMap { $0.tree.identity == identity ? $0.text : nil }
    }
    if let known { return output.append(known) }
    let start = output.count
    output.append(value)
    let byteCount = output.count - start
    guard Self.usefulBytes.contains(byteCount) else { return }
    _ = kept.withLock {
      $0.offer(
        hash, byteCount: byteCount, Kept(tree: tree, text: output.bytes(from: start)))
    }
  }

  /// The fractional part of the golden ratio, as in Knuth's multiplicative hashing; its high bits, on which
  /// all of an address has worked, go into the low ones too.
  private static func hash(_ identity: ObjectIdentifier) -> UInt64 {
    let product = UInt64(UInt(bitPattern: identity)) &* 0x9E37_79B9_7F4A_7C15
    return product ^ product >> 32
  }
}
