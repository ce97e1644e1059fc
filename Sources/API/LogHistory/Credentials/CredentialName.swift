/// Recognizes the name of a field, variable or flag whose value is a credential. Pure.
struct CredentialName {
  /// The ends of words, as in `PGPASSWORD`.
  private static let passwordEnds: [String] = ["password", "passwd", "passphrase"]
  private static let otherEnds: [String] = [
    "secret", "token", "credential", "apikey", "accesskey", "privatekey", "requirepass", "dbpass",
  ]
  private static let wholeWords: Set<String> = [
    "pass", "pat", "pwd", "pw", "auth", "authorization", "cookie", "creds", "dsn", "salt", "sig",
    "signature",
  ]
  /// Last words that describe a credential or tell where it is, as in `secretName`.
  private static let descriptions: Set<String> = [
    "dir", "enabled", "file", "host", "image", "kind", "method", "mode", "name", "namespace",
    "path", "port", "ref", "seconds", "ttl", "type", "url",
  ]
  private static let maximumBytes: Int = 128

  /// In lowercase, divided at punctuation and at capitals.
  private var words: [String] = []

  init(_ name: some Collection<UInt8>) {
    var word: [UInt8] = []
    var previous: UInt8 = 0
    for byte in Array(name.suffix(Self.maximumBytes)) + [0] {
      if !byte.isLetter || byte.isUppercase && previous.isLowercase, !word.isEmpty {
        words.append(String(decoding: exchange(&word, with: []), as: UTF8.self))
      }
      if byte.isLetter { word.append(byte | 0x20) }
      previous = byte
    }
  }

  var isDescription: Bool {
    words == ["key"] || Self.descriptions.contains(words.last ?? "")
      || words.suffix(2) == ["max", "tokens"]
  }
  var isPassword: Bool { !isDescription && has(Self.passwordEnds) }

  var isCredential: Bool {
    guard !isDescription else { return false }
    return isPassword || has(Self.otherEnds) || words.contains(where: Self.wholeWords.contains)
      || words.last == "key" && words != ["topology", "key"] || words == ["binary", "data"]
  }

  private func has(_ ends: [String]) -> Bool {
    words.contains { word in
      let singular = word.dropLast(word.hasSuffix("s") && !word.hasSuffix("ss") ? 1 : 0)
      return ends.contains { singular.hasSuffix($0) }
    }
  }
}

extension UInt8 {
  var isUppercase: Bool { (0x41...0x5A).contains(self) }
  var isLowercase: Bool { (0x61...0x7A).contains(self) }
  var isLetter: Bool { isUppercase || isLowercase }
  var isDigit: Bool { (0x30...0x39).contains(self) }

  func isOne(of characters: String) -> Bool { characters.utf8.contains(self) }
}
