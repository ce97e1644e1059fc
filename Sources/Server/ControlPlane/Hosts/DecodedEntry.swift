import JSONDocument
import Keyspace
import Synchronization

/// Decodes one of the hosts' ConfigMaps once per version.
final class DecodedEntry<Value: Sendable>: Sendable {
  private let key: Key
  private let decode: @Sendable (JSONValue?) -> Value
  private let last: Mutex<(version: ValueIdentity?, value: Value)?> = Mutex(nil)

  /// - Parameter decode: Gets nil if the object is absent.
  init(configMap name: String, decode: @escaping @Sendable (JSONValue?) -> Value) {
    key = Key(resource: "configmaps", group: "", namespace: HostObjects.namespace, name: name)
    self.decode = decode
  }

  func value(in reader: any KeyspaceReader) -> Value {
    let entry = reader.get(key)
    let version = entry.map(ValueIdentity.init)
    if let last = last.withLock({ $0 }), last.version == version { return last.value }
    let value = decode(entry.flatMap { try? JSONValue(parsing: $0.value) })
    last.withLock { $0 = (version, value) }
    return value
  }
}
