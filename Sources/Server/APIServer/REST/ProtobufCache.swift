import Keyspace

/// Holds the encoded items of recent protobuf lists.
typealias ProtobufCache = ListCache<ProtobufItemID, [UInt8]>

struct ProtobufItemID: Hashable {
  var value: ValueIdentity
  var isMetadata: Bool
}

extension ProtobufCache {
  /// Returns the cached item, or else the result of `encode`.
  func item<Failure>(_ entry: Entry, isMetadata: Bool, encode: () throws(Failure) -> [UInt8])
    throws(Failure) -> [UInt8]
  {
    let id = ProtobufItemID(value: ValueIdentity(entry), isMetadata: isMetadata)
    if let cached = value(for: id) { return cached }
    let item = try encode()
    store(item, for: id, bytes: id.value.retainedBytes + item.count)
    return item
  }
}
