/// A cache key for a value in the store's memory, compared by address.
///
/// It retains that memory, so equal identities always have equal values, also if a restored store
/// reuses a revision.
package struct ValueIdentity: Hashable, Sendable {
  private let payload: [UInt8]

  package init(_ entry: Entry) { payload = entry.stored.payload }

  package var retainedBytes: Int { payload.count }

  private var address: Int { payload.withUnsafeBytes { Int(bitPattern: $0.baseAddress) } }

  package static func == (left: Self, right: Self) -> Bool { left.address == right.address }

  package func hash(into hasher: inout Hasher) { hasher.combine(address) }
}
