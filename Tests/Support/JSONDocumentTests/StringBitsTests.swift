import Testing

@testable import JSONDocument

@Suite struct StringBitsTests {
  /// Inline, literal and heap strings around the inline limit, and canonically equivalent pairs.
  private static func samples() -> [String] {
    let texts = [
      "", "a", "b", "a\0", "K", "\u{212A}", "\u{E9}", "e\u{301}", "123456789012345",
      "123456789012346", "1234567890123456", "1234567890123457",
    ]
    return texts.flatMap { text -> [String] in
      var onHeap = text
      onHeap.reserveCapacity(64)
      var shortened = text + "\u{E9}"
      shortened.unicodeScalars.removeLast()
      return [text, onHeap, shortened, String(decoding: Array(text.utf8), as: UTF8.self)]
    }
  }

  @Test func comparisonsAndLookupsGoByBytesInEveryRepresentation() {
    let samples = Self.samples()
    for left in samples {
      let object: JSONValue = [left: [left: [left: 1]]]
      for right in samples {
        let isSame = Array(left.utf8) == Array(right.utf8)
        #expect(left.isExactly(right) == isSame)
        #expect((object[right] != nil) == isSame)
        #expect((object.at(left, left, right) == 1) == isSame)
      }
    }
  }

  @Test(arguments: ["", "name", "a\"<\u{E9}", String(repeating: "x", count: 40)])
  func aPrefixedMemberIsWrittenLikeTheJoinedName(name: String) {
    var prefixed = JSONOutput(capacity: 1)
    prefixed.append(member: name, prefix: "f:")
    var joined = JSONOutput()
    joined.append(member: "f:" + name, isFirst: true)
    let (actual, expected) = (prefixed.text, joined.text)
    #expect(actual == expected)
  }
}
