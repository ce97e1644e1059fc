import Testing

@testable import JSONDocument

/// Objects that this module wrote are read when somebody looks at them, which nobody may notice.
@Suite struct UnreadObjectTests {
  private static func document(_ number: Int) -> String {
    let containers = (0..<5).map { place in
      let text = String(repeating: "x{\\\"[", count: 12 + number)
      return
        #"{"name":"c\#(place)","command":["\#(text)"],"env":[{"name":"é","value":"\#(number)"}]}"#
    }
    return #"{"kind":"Pod","metadata":{"name":"p\#(number)"},"spec":{"containers":["#
      + containers.joined(separator: ",") + #"],"nodeName":"n","last":{}},"status":{"a":[1,{}]}}"#
  }

  private let cache = SubtreeCache([SubtreeCache.Place("spec", depth: 1)], seed: 1)

  private func written(_ text: String) throws -> JSONValue {
    try JSONValue(written: Array(text.utf8), sharing: cache)
  }

  @Test func theyAreWhatTheirTextSays() throws {
    for number in 0..<40 {
      let text = Self.document(number % 10)
      let (value, read) = (try written(text), try JSONValue(parsing: text))
      #expect(value["spec"]?.isUnread == true && value["status"]?.isUnread == false)
      // Written again unread, and after somebody looked at it.
      #expect(value.text == text)
      #expect(value == read && read == value)
      #expect(value.hashValue == read.hashValue)
      #expect(value.at("spec", "nodeName") == "n")
      #expect(value["spec"]?.objectValue?.count == 3)
      #expect(value["spec"]?.objectValue?.isEmpty == false)
      #expect(value["spec"]?["containers"]?[4]?["env"]?[0]?["name"] == "é")
      #expect(value.text == text)
    }
  }

  @Test func editsLeaveOthersAlone() throws {
    let text = Self.document(1)
    for _ in 0..<4 {
      var (value, read) = (try written(text), try JSONValue(parsing: text))
      let before = value
      for path in [
        ["spec", "nodeName"], ["spec", "new"], ["spec", "last", "x"], ["status", "a"],
      ] {
        value.set("changed", path: path[...])
        read.set("changed", path: path[...])
      }
      value.set(nil, at: "spec", "containers")
      read.set(nil, at: "spec", "containers")
      #expect(value.text == read.text)
      #expect(before.text == text)
    }
  }

  @Test func whatStaysUnreadIsTheSame() throws {
    let earlier = try written(Self.document(2))
    var later = earlier
    later.set("x", at: "metadata", "name")
    let (before, after) = (try #require(earlier["spec"]), try #require(later["spec"]))
    #expect(after.isIdentical(to: before) && after.isUnread)
    // What others have as well comes from one text from the third time on.
    let all = try (0..<4).map { _ in try #require(written(Self.document(2))["spec"]) }
    #expect(all[3].isIdentical(to: all[2]))
    #expect(try JSONValue(parsing: Array(Self.document(2).utf8), sharing: cache)["spec"] == all[3])
  }

  @Test func manyMayReadOneAtATime() async throws {
    for number in 0..<50 {
      let value = try written(Self.document(number))
      let names = await withTaskGroup(of: JSONValue?.self) { group in
        for _ in 0..<8 { group.addTask { value.at("spec", "containers")?[3]?["name"] } }
        return await group.reduce(into: []) { $0.append($1) }
      }
      #expect(names == Array(repeating: "c3", count: 8))
    }
  }
}
