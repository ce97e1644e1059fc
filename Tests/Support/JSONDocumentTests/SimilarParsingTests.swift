import JSONDocument
import Testing

@Suite struct SimilarParsingTests {
  private static let documents: [String] = [
    #"{"a":1,"b":{"c":[1,2,{"d":"x"}]},"e":"text"}"#, #"{"a":1,"b":{"c":[1,2]},"e":"tex"}"#,
    #"{"a":1,"b":{"c":[1,2,{"d":"x"},{"d":"x"}]}}"#, #"{"e":"text","a":1}"#, #"{"a":1}"#,
    #"{"a":1,"a":2}"#, #"{"b":1,"a":2,"b":3}"#, #"{"a":1,"z":2,"b":{},"e":[]}"#, "{}", "[]",
    #" { "a" : 1 , "b" : { } , "e" : [ ] } "#, #"{"a":0.0}"#, #"{"a":-0.0}"#, #"{"a":1.0}"#,
    #"{"k:{\"a\"}":"\"","e":"a\\"}"#, #"{"k:{\"a\"}":"\\\"","e":"a\n"}"#, #"{"e":"a\\n"}"#,
    "{\"\u{E9}\":\"\u{E9}\"}", "{\"e\u{301}\":\"e\u{301}\"}", "[[1],[1],[2,null]]", "[[1]]", "null",
    "{" + (0..<30).map { "\"k\($0)\":\($0)" }.joined(separator: ",") + "}", #"{"k0":0,"k1":1}"#,
  ]

  @Test func equalsPlainParsingForEverySampleAndTruncation() throws {
    for sample in try Self.documents.map({ try JSONValue(parsing: $0) }) {
      for document in Self.documents {
        for length in 0...document.utf8.count {
          let bytes = Array(document.utf8.prefix(length))
          let plain = try? JSONValue(parsing: bytes)
          let similar = try? JSONValue(parsing: bytes, like: sample)
          #expect(similar?.serialized() == plain?.serialized(), "\(document) like \(sample.text)")
        }
      }
    }
  }

  @Test func sharesEqualSubtrees() throws {
    let sample = try JSONValue(parsing: #"{"a":1,"b":{"k:\"x\"":[{"c":"d"}]},"e":[{"f":1}]}"#)
    let text = #"{"a":2,"z":0,"b":{"k:\"x\"":[{"c":"d"}]},"e":[{"f":1},{"f":2}]}"#
    let value = try JSONValue(parsing: Array(text.utf8), like: sample)
    #expect(try #require(value["b"]).isIdentical(to: #require(sample["b"])))
    #expect(try #require(value["e"]?[0]).isIdentical(to: #require(sample["e"]?[0])))
    #expect(try JSONValue(parsing: sample.serialized(), like: sample).isIdentical(to: sample))
  }

  @Test(arguments: ["{}", #"{"a":{"b":[1]}}"#])
  func unreadObjectEqualsItsTree(text: String) throws {
    let unread = JSONValue(unreadObject: Array(text.utf8))
    #expect(unread == (try JSONValue(parsing: text)))
    #expect(unread.text == text)
  }
}
