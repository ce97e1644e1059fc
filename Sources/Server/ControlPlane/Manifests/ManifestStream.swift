import YAMLDocument

/// Splits the text of a manifest file into documents, as kubectl does. Pure.
enum ManifestStream {
  /// Returns the JSON objects at the start of `text`, and then the YAML documents that follow.
  static func documents(in text: String) throws(ManifestError) -> [YAMLReader.Document] {
    var rest = Array(text.utf8)[...]
    var documents: [YAMLReader.Document] = []
    var line = 1
    while let end = endOfJSON(in: rest, allowsNull: !documents.isEmpty),
      let document = YAMLReader.readJSON(
        rest[..<end], firstLine: line + rest.prefix(while: isSpace).count { $0 == lineFeed })
    {
      documents.append(document)
      line += rest[..<end].count { $0 == lineFeed }
      rest = rest[end...]
    }
    guard !rest.allSatisfy(isSpace) else { return documents }
    // kubectl ends the last line, which a block scalar keeps. It also splits a file at `---#`.
    if rest.last != lineFeed { rest.append(lineFeed) }
    let lines = rest.split(separator: lineFeed, omittingEmptySubsequences: false).map {
      $0.starts(with: "---#".utf8) ? $0.prefix(3) : $0
    }
    let yaml = Array(lines.joined(separator: [lineFeed]))
    do { return documents + (try YAMLReader.readStream(yaml, firstLine: line)) } catch {
      throw ManifestError(error.description)
    }
  }

  private static let lineFeed: UInt8 = UInt8(ascii: "\n")

  private static func isSpace(_ byte: UInt8) -> Bool { byte == 0x20 || (9...13).contains(byte) }

  /// Returns the index after a leading object, judging by its braces alone.
  private static func endOfJSON(in bytes: ArraySlice<UInt8>, allowsNull: Bool) -> Int? {
    let bytes = bytes.drop(while: isSpace)
    if allowsNull, bytes.starts(with: "null".utf8) { return bytes.startIndex + 4 }
    guard bytes.first == UInt8(ascii: "{") else { return nil }
    var (depth, isInString, isEscaped) = (0, false, false)
    for index in bytes.indices {
      switch bytes[index] {
      case _ where isEscaped: isEscaped = false
      case UInt8(ascii: "\\"): isEscaped = true
      case UInt8(ascii: "\""): isInString.toggle()
      case UInt8(ascii: "{") where !isInString: depth += 1
      case UInt8(ascii: "}") where !isInString:
        depth -= 1
        if depth == 0 { return index + 1 }
      default: break
      }
    }
    return nil
  }
}
