import Keyspace
import KubernetesCore

extension ResourceInfo {
  /// Whether the store decrypts this resource on reads, and so may return an `UnreadableValue`.
  package var isEncryptedAtRest: Bool { group.isEmpty && resource == "secrets" }
}

extension APIStatus {
  /// Checks every value under `prefix` without keeping the values in memory.
  package static func requireReadable(prefix: Key, in reader: any KeyspaceReader) throws(APIStatus)
  {
    var unreadable: Entry?
    reader.forEach(from: prefix, to: prefix.prefixEnd) { entry in
      if UnreadableValue(value: entry.value) != nil { unreadable = entry }
      return unreadable == nil
    }
    if let unreadable { try requireReadable(unreadable.value, key: unreadable.key) }
  }

  /// Rejects the placeholder for a value that the store cannot decode.
  ///
  /// - Throws: 410 if the value was erased, 503 if this server lacks its key, 500 if it is corrupt.
  package static func requireReadable(_ value: [UInt8], key: Key) throws(APIStatus) {
    guard let unreadable = UnreadableValue(value: value) else { return }
    let message = "\(key) cannot be read: \(unreadable.message)"
    switch unreadable.cause {
    case .erased: throw .expired(message)
    case .unavailable: throw APIStatus(StoreError.unavailable(message))
    case .corrupt: throw .internalError(message)
    }
  }
}
