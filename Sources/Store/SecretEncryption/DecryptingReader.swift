import Keyspace

/// A view of the keyspace that decrypts Secrets as they are read.
struct DecryptingReader<Base: KeyspaceReader>: KeyspaceReader {
  let base: Base
  let store: EncryptingStore

  var revision: Revision { base.revision }

  func get(_ key: Key) -> Entry? {
    key.hasPrefix(SecretCipher.prefix) ? base.get(key).map(decrypted) : base.get(key)
  }

  func range(from start: Key, to end: Key?, limit: Int) -> [Entry] {
    let entries = base.range(from: start, to: end, limit: limit)
    return Self.overlapsSecrets(start, end) ? entries.map(decrypted) : entries
  }

  func forEach(from start: Key, to end: Key?, _ body: (Entry) -> Bool) {
    guard Self.overlapsSecrets(start, end) else { return base.forEach(from: start, to: end, body) }
    base.forEach(from: start, to: end) { body(decrypted($0)) }
  }

  func count(from start: Key, to end: Key?) -> Int { base.count(from: start, to: end) }

  private static func overlapsSecrets(_ start: Key, _ end: Key?) -> Bool {
    guard start < SecretCipher.prefix else { return start.hasPrefix(SecretCipher.prefix) }
    return end.map { SecretCipher.prefix < $0 } ?? true
  }

  private func decrypted(_ entry: Entry) -> Entry {
    guard entry.key.hasPrefix(SecretCipher.prefix) else { return entry }
    do { return try store.decrypt(entry) } catch {
      var unreadable = entry
      unreadable.value = error.value
      return unreadable
    }
  }
}
