/// Rewrites the links in the tags of an HTML page while it passes, piece by piece. Pure.
///
/// Only a tag that has not come whole is kept back, up to a bound; text, comments and scripts pass
/// as they are.
public struct PageRewriter: Sendable {
  /// The attributes that hold links, by tag.
  private static let linking: [String: Set<String>] = [
    "a": ["href"], "applet": ["codebase"], "area": ["href"], "audio": ["src"], "base": ["href"],
    "blockquote": ["cite"], "body": ["background"], "button": ["formaction"], "command": ["icon"],
    "del": ["cite"], "embed": ["src"], "form": ["action"], "frame": ["longdesc", "src"],
    "head": ["profile"], "html": ["manifest"], "iframe": ["longdesc", "src"],
    "img": ["longdesc", "src", "usemap"], "input": ["src", "usemap", "formaction"],
    "ins": ["cite"], "link": ["href"], "object": ["classid", "codebase", "data", "usemap"],
    "q": ["cite"], "script": ["src"], "source": ["src"], "video": ["poster", "src"],
  ]
  /// Elements whose content is no markup.
  private static let opaque: Set<String> = ["script", "style", "textarea", "title"]
  /// A tag longer than this passes as it is.
  private static let maximumTagBytes = 64 * 1024

  private let links: ProxiedLinks
  private var pending: [UInt8] = []
  /// What ends the part that passes as it is, e.g. `-->` or `</script`.
  private var terminator: [UInt8]?

  public init(_ links: ProxiedLinks) { self.links = links }

  /// The next piece of the page, as far as it is decided.
  public mutating func rewrite(_ bytes: some Sequence<UInt8>) -> [UInt8] {
    pending.append(contentsOf: bytes)
    var output: [UInt8] = []
    output.reserveCapacity(pending.count)
    var position = 0
    while position < pending.count {
      if let terminator {
        guard let end = Self.find(terminator, in: pending, from: position) else {
          // The terminator may have come in part.
          let safe = max(position, pending.count - terminator.count + 1)
          output += pending[position..<safe]
          position = safe
          break
        }
        output += pending[position..<end]
        position = end
        self.terminator = nil
        continue
      }
      guard let open = pending[position...].firstIndex(of: UInt8(ascii: "<")) else {
        output += pending[position...]
        position = pending.count
        break
      }
      output += pending[position..<open]
      position = open
      if pending.count - open < 4, Array("<!--".utf8).starts(with: pending[open...]) { break }
      if pending[open...].starts(with: Array("<!--".utf8)) {
        output += pending[open..<(open + 4)]
        position = open + 4
        terminator = Array("-->".utf8)
        continue
      }
      guard let close = Self.endOfTag(pending, from: open) else {
        if pending.count - open > Self.maximumTagBytes {
          output += pending[open...]
          position = pending.count
        }
        break
      }
      let tag = Array(pending[open...close])
      output += rewrite(tag: tag)
      position = close + 1
    }
    pending.removeFirst(position)
    return output
  }

  /// What is left when the page ends.
  public mutating func finish() -> [UInt8] {
    defer { pending = [] }
    return pending
  }

  private mutating func rewrite(tag: [UInt8]) -> [UInt8] {
    var position = 1
    let name = Self.word(tag, &position)
    if Self.opaque.contains(name), tag.dropLast().last != UInt8(ascii: "/") {
      terminator = Array("</\(name)".utf8)
    }
    guard let attributes = Self.linking[name] else { return tag }
    var output = Array(tag[..<position])
    while position < tag.count {
      let start = position
      while position < tag.count, !Self.isWordByte(tag[position]) { position += 1 }
      let attribute = Self.word(tag, &position)
      while position < tag.count, Self.isSpace(tag[position]) { position += 1 }
      guard position < tag.count, tag[position] == UInt8(ascii: "=") else {
        output += tag[start..<position]
        if position == start { break }
        continue
      }
      position += 1
      while position < tag.count, Self.isSpace(tag[position]) { position += 1 }
      let value = Self.value(tag, from: position)
      output += tag[start..<value.lowerBound]
      let text = String(decoding: tag[value], as: UTF8.self)
      output += (attributes.contains(attribute) ? links.rewritten(text) : text).utf8
      position = value.upperBound
      // The closing quote.
      if position < tag.count, value.lowerBound > 0,
        tag[position] == tag[value.lowerBound - 1], Self.isQuote(tag[position])
      {
        output.append(tag[position])
        position += 1
      }
    }
    return output + tag[min(position, tag.count)...]
  }

  /// Where the text of an attribute's value stands, without its quotes.
  private static func value(_ tag: [UInt8], from start: Int) -> Range<Int> {
    guard start < tag.count else { return tag.count..<tag.count }
    if isQuote(tag[start]) {
      let end = tag[(start + 1)...].firstIndex(of: tag[start]) ?? tag.count
      return (start + 1)..<end
    }
    let end =
      tag[start...].firstIndex { isSpace($0) || $0 == UInt8(ascii: ">") } ?? tag.count
    return start..<end
  }

  /// The position of the `>` that ends a tag: not one within quotes.
  private static func endOfTag(_ bytes: [UInt8], from start: Int) -> Int? {
    var quote: UInt8?
    for position in start..<bytes.count {
      let byte = bytes[position]
      if let open = quote {
        if byte == open { quote = nil }
      } else if isQuote(byte), precededByEquals(bytes, position) {
        quote = byte
      } else if byte == UInt8(ascii: ">") {
        return position
      }
    }
    return nil
  }

  private static func precededByEquals(_ bytes: [UInt8], _ position: Int) -> Bool {
    bytes[..<position].last { !isSpace($0) } == UInt8(ascii: "=")
  }

  private static func find(_ text: [UInt8], in bytes: [UInt8], from start: Int) -> Int? {
    guard bytes.count - start >= text.count else { return nil }
    for position in start...(bytes.count - text.count)
    where bytes[position] == text[0]
      && zip(bytes[position...], text).allSatisfy({ lowercased($0) == $1 })
    {
      return position
    }
    return nil
  }

  /// The word that begins at `position`, in lower case; moves behind it.
  private static func word(_ bytes: [UInt8], _ position: inout Int) -> String {
    let start = position
    while position < bytes.count, isWordByte(bytes[position]) { position += 1 }
    return String(decoding: bytes[start..<position].map(lowercased), as: UTF8.self)
  }

  private static func lowercased(_ byte: UInt8) -> UInt8 {
    (UInt8(ascii: "A")...UInt8(ascii: "Z")).contains(byte) ? byte + 32 : byte
  }

  private static func isQuote(_ byte: UInt8) -> Bool {
    byte == UInt8(ascii: "\"") || byte == UInt8(ascii: "'")
  }

  private static func isSpace(_ byte: UInt8) -> Bool { byte == 32 || (9...13).contains(byte) }

  private static func isWordByte(_ byte: UInt8) -> Bool {
    !isSpace(byte) && !"=/>\"'<".utf8.contains(byte)
  }
}
