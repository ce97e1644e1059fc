/// Finds the credentials in free text, such as a command, a URL or a file. Pure.
struct CredentialScanner {
  /// Bounds the search for the `@` after a URL's user.
  private static let maximumUserBytes: Int = 256
  /// A longer text is cut, so that no value makes a query of the history slow.
  static let maximumBytes: Int = 4_096
  /// The path of a URL at these hosts is the permission to post.
  private static let webhookHosts: [String] = [
    "hooks.slack.com", "discord.com", "webhook.office.com",
  ]

  private let bytes: [UInt8]

  /// Returns `text` with `SecretRedaction.marker` in place of each credential.
  static func masked(_ text: String) -> String {
    guard text.utf8.count <= maximumBytes else {
      // A credential that the cut divides might not be recognized.
      let start = masked(String(decoding: text.utf8.prefix(maximumBytes - 4), as: UTF8.self))
      let kept = max(start.utf8.count - maximumUserBytes, 0)
      return String(decoding: start.utf8.prefix(kept), as: UTF8.self) + "…"
    }
    let scanner = CredentialScanner(bytes: Array(text.utf8))
    var (output, copied): ([UInt8], Int) = ([], 0)
    var (position, previous) = (0, 0..<0)
    while let word = scanner.word(from: position) {
      position = word.upperBound
      if let found = scanner.credential(at: word, after: previous), !found.isEmpty {
        output += scanner.bytes[copied..<found.lowerBound]
        output += SecretRedaction.marker.utf8
        (copied, position) = (found.upperBound, found.upperBound)
      }
      previous = word
    }
    return copied == 0 ? text : String(decoding: output + scanner.bytes[copied...], as: UTF8.self)
  }

  private func word(from position: Int) -> Range<Int>? {
    func isPart(_ byte: UInt8) -> Bool {
      byte.isLetter || byte.isDigit || byte == 0x2D || byte == 0x2E || byte == 0x5F
    }
    let start = end(from: position) { !isPart($0) }
    return start < bytes.count ? start..<end(from: start, while: isPart) : nil
  }

  /// Returns the credential that a word is or introduces.
  private func credential(at word: Range<Int>, after previous: Range<Int>) -> Range<Int>? {
    let (text, next) = (bytes[word], word.upperBound)
    if has("://", at: next) { return userInformation(from: next + 3, isURL: true) }
    if has("PRIVATE KEY-----", at: word.lowerBound) { return word.lowerBound..<bytes.count }
    if Self.isRandom(text) { return word.lowerBound..<value(from: word.lowerBound).upperBound }
    if has("Bearer ", at: word.lowerBound) || has("Basic ", at: word.lowerBound) {
      return value(from: next + 1)
    }
    if has("/", at: next),
      Self.webhookHosts.contains(where: { text.suffix($0.utf8.count).elementsEqual($0.utf8) })
    {
      return value(from: next + 1)
    }
    if has("-p", at: word.lowerBound), !has("-password", at: word.lowerBound),
      followsMySQLClient(word.lowerBound)
    {
      return value(from: word.lowerBound + 2)
    }
    if has(">", at: next), word.lowerBound > 0, has("<", at: word.lowerBound - 1) {
      return CredentialName(text).isCredential ? next + 1..<end(from: next) { $0 != 0x3C } : nil
    }
    if has(":", at: next),
      ["-u", "--user"].contains(where: { bytes[previous].elementsEqual($0.utf8) })
    {
      return value(from: next + 1)
    }
    let separator = end(from: next) { $0.isOne(of: "\"'\\ \t") }
    let isAssigned = has("=", at: separator) || has(":", at: separator)
    let indentation = indentation(before: word.lowerBound)
    guard isAssigned || text.first == 0x2D || indentation != nil else { return nil }
    // A variable in a manifest has its name in the member before.
    let name = CredentialName(text.elementsEqual("value".utf8) ? bytes[previous] : text)
    guard name.isCredential else {
      let isPair = has(":", at: next) && !has(" ", at: next + 1)
      return isPair ? userInformation(from: word.lowerBound, isURL: false) : nil
    }
    guard isAssigned else {
      if text.first == 0x2D { return flagValue(from: next) }
      // A directive, as in redis.conf, is alone on its line with its value.
      let found = value(from: end(from: next) { $0 == 0x20 })
      let endsLine = found.upperBound == bytes.count || has("\n", at: found.upperBound)
      return found.lowerBound > next && endsLine ? found : nil
    }
    let start = end(from: separator + 1) { $0 == 0x20 }
    if let indentation { return start..<endOfBlock(from: start, indentation: indentation) }
    // Messages have colons too, as in "cannot fetch token: timeout".
    let before = bytes[..<word.lowerBound].last { $0 != 0x20 } ?? 0
    let isMember = before.isOne(of: "\"'{,") || name.isPassword && before != 0x2F
    guard has("=", at: separator) || isMember else { return nil }
    let scheme = ["Bearer ", "Basic ", "token "].first { has($0, at: start) }
    return value(from: start + (scheme?.utf8.count ?? 0))
  }

  /// Those clients take a password that is attached to `-p`.
  private func followsMySQLClient(_ position: Int) -> Bool {
    bytes[..<position].suffix(Self.maximumUserBytes).indices.contains {
      has("mysql", at: $0) || has("mariadb", at: $0)
    }
  }

  /// Returns the password of `user:password@host`, or a URL's user without one, which is a token.
  private func userInformation(from start: Int, isURL: Bool) -> Range<Int>? {
    let text = bytes[start...].prefix(Self.maximumUserBytes).prefix { $0 > 0x20 && $0 != 0x22 }
    // An image's digest follows an at sign too.
    guard let at = text.lastIndex(of: 0x40), !has("@sha", at: at) || !has(":", at: at + 7) else {
      return nil
    }
    let user = text[..<at].prefix { $0 != 0x3A }
    let afterPort = text[user.endIndex...].dropFirst().drop(while: \.isDigit)
    let hasPort = afterPort.first == 0x2F && afterPort.startIndex > user.endIndex + 2
    guard !user.contains(0x2F), !hasPort, !has("git@", at: start) else { return nil }
    return user.endIndex < at ? user.endIndex + 1..<at : isURL ? start..<at : nil
  }

  /// Returns the argument after a flag, in a command line or in a JSON or YAML list.
  private func flagValue(from position: Int) -> Range<Int>? {
    var start = end(from: position) { $0.isOne(of: "\"'\\") }
    start = end(from: start) { $0 <= 0x20 || $0.isOne(of: ",\\") }
    if has("- ", at: start) { start += 2 }
    return start == position || has("--", at: start) ? nil : value(from: start)
  }

  /// Returns a quoted string's content, or else the text up to the next space or parameter.
  private func value(from start: Int) -> Range<Int> {
    guard let quote = bytes[start...].first, quote.isOne(of: "\"'") else {
      return start..<end(from: start) { $0 > 0x20 && $0 != 0x26 }
    }
    var position = start + 1
    while position < bytes.count, bytes[position] != quote {
      position += bytes[position] == 0x5C ? 2 : 1
    }
    return start + 1..<min(position, bytes.count)
  }

  /// Returns the column of a word that starts its line or a YAML list element; otherwise nil.
  private func indentation(before position: Int) -> Int? {
    let near = bytes[..<position].suffix(64)
    guard let other = near.lastIndex(where: { $0 != 0x20 && $0 != 0x09 && $0 != 0x2D }) else {
      return near.count
    }
    return bytes[other] == 0x0A ? position - other - 1 : nil
  }

  /// Returns the end of a line, together with the lines that are indented below it.
  private func endOfBlock(from start: Int, indentation: Int) -> Int {
    var position = end(from: start) { $0 != 0x0A }
    while position < bytes.count,
      end(from: position + 1, while: { $0 == 0x20 }) - position - 1 > indentation
    {
      position = end(from: position + 1) { $0 != 0x0A }
    }
    return position
  }

  /// Whether a word looks like a generated key or base64. Digests and UIDs have only one case.
  private static func isRandom(_ word: ArraySlice<UInt8>) -> Bool {
    word.count >= 20
      && word.split { !$0.isLetter && !$0.isDigit }.contains { run in
        let capitals = run.count(where: \.isUppercase)
        return run.count >= 20 && run.count(where: \.isLowercase) >= 3
          && (capitals + run.count(where: \.isDigit)) * 3 > run.count && capitals >= 3
      }
  }

  private func has(_ text: String, at position: Int) -> Bool {
    position < bytes.count && bytes[position] == text.utf8.first
      && bytes[position...].starts(with: text.utf8)
  }

  private func end(from start: Int, while matches: (UInt8) -> Bool) -> Int {
    bytes[start...].firstIndex { !matches($0) } ?? bytes.count
  }
}
