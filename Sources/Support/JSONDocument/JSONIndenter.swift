/// Spreads JSON that stands on one line over many, as people read it.
///
/// Takes the text in pieces of any size, so that a long document need not be held whole.
public struct JSONIndenter: Sendable {
  private var depth = 0
  private var isInString = false
  private var isEscaped = false
  /// A bracket was opened, and it is not known yet whether anything is in it.
  private var isOpened = false

  public init() {}

  public static func lines(of text: some Sequence<UInt8>) -> [UInt8] {
    var indenter = JSONIndenter()
    var output: [UInt8] = []
    indenter.append(text, to: &output)
    return output
  }

  public mutating func append(_ text: some Sequence<UInt8>, to output: inout [UInt8]) {
    // Callers in other modules get no specialization, and a generic iterator allocates per byte.
    for byte in Array(text) {
      if isInString {
        output.append(byte)
        if isEscaped {
          isEscaped = false
        } else if byte == UInt8(ascii: "\\") {
          isEscaped = true
        } else if byte == UInt8(ascii: "\"") {
          isInString = false
        }
      } else if !" \t\r\n".utf8.contains(byte) {
        appendToken(byte, to: &output)
      }
    }
  }

  private mutating func appendToken(_ byte: UInt8, to output: inout [UInt8]) {
    let closes = byte == UInt8(ascii: "}") || byte == UInt8(ascii: "]")
    if closes, !isOpened {
      depth -= 1
      beginLine(&output)
    } else if isOpened, !closes {
      depth += 1
      beginLine(&output)
    }
    isOpened = false
    output.append(byte)
    switch byte {
    case UInt8(ascii: "\""): isInString = true
    case UInt8(ascii: "{"), UInt8(ascii: "["): isOpened = true
    case UInt8(ascii: ","): beginLine(&output)
    case UInt8(ascii: ":"): output.append(UInt8(ascii: " "))
    default: break
    }
  }

  private func beginLine(_ output: inout [UInt8]) {
    output.append(UInt8(ascii: "\n"))
    output.append(contentsOf: repeatElement(UInt8(ascii: " "), count: 2 * max(0, depth)))
  }
}
