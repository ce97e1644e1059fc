import Keyspace

extension Key {
  private static let slash: UInt8 = UInt8(ascii: "/")
  private static let namespaces: Key = Key("namespaces//")

  /// The storage name at the start of the key, such as `deployments.apps`.
  package var resourceName: String {
    String(decoding: bytes.prefix { $0 != Self.slash }, as: UTF8.self)
  }

  /// Whether the key names an object in `namespace`, or that Namespace itself.
  package func belongs(to namespace: String) -> Bool {
    if hasPrefix(Self.namespaces) {
      return bytes.dropFirst(Self.namespaces.bytes.count).elementsEqual(namespace.utf8)
    }
    let rest = bytes.drop { $0 != Self.slash }.dropFirst()
    return rest.starts(with: namespace.utf8)
      && rest.dropFirst(namespace.utf8.count).first == Self.slash
  }

  /// The first key that sorts after this one.
  var successor: Key { Key(bytes: bytes + [0]) }
}
