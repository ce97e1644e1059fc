import Testing

@testable import JSONDocument

@Suite struct PlainTextTests {
  /// Every byte at every place of what is looked at together, behind plain ones and before any others.
  @Test func theFirstByteThatIsNotPlainIsFound() {
    let markup = Array("&<>".utf8)
    var wrong: [String] = []
    for byte in UInt8.min...UInt8.max {
      let isPlain = (0x20..<0x80).contains(byte) && !Array("\"\\".utf8).contains(byte)
      for place in 0..<17 {
        var bytes = Array("abc~ }z0abc~ }z0a".utf8)
        bytes[place] = byte
        bytes.append(UInt8(ascii: "\""))
        let end = isPlain ? bytes.count - 1 : place
        let endWithoutMarkup = markup.contains(byte) ? place : end
        let found = bytes.withUnsafeBufferPointer {
          (PlainText.end(in: $0, from: 0), PlainText.endWithoutMarkup(in: $0, from: 0))
        }
        if found != (end, endWithoutMarkup) { wrong.append("\(byte) at \(place): \(found)") }
        // Texts of every length, of which all is copied or nothing counts.
        for length in (place + 1)...17 {
          var copy = [UInt8](repeating: 0, count: length)
          let isCopied = bytes[..<length].withUnsafeBufferPointer { source in
            copy.withUnsafeMutableBufferPointer { target in
              target.baseAddress.map { PlainText.copyWithoutMarkup(source, to: $0) } ?? false
            }
          }
          if isCopied != (endWithoutMarkup >= length) || isCopied && copy != Array(bytes[..<length])
          {
            wrong.append("copy of \(length) with \(byte) at \(place)")
          }
        }
      }
    }
    #expect(wrong.isEmpty)
  }

  @Test func aSearchMayBeginAtTheEnd() {
    let bytes = Array("abcdefgh".utf8)
    bytes.withUnsafeBufferPointer { bytes in
      for start in 0...8 { #expect(PlainText.end(in: bytes, from: start) == 8) }
    }
  }
}
