import Testing

@testable import JSONDocument

@Suite struct JSONParserTests {
  static let numbers: [(String, JSONValue?)] = [
    ("0", 0), ("-0", 0), ("7", 7), ("-12", -12), ("999999999999999999", 999_999_999_999_999_999),
    ("1000000000000000000", 1_000_000_000_000_000_000), ("9223372036854775807", .int(.max)),
    ("-9223372036854775808", .int(.min)),
    ("9223372036854775808", .double(9_223_372_036_854_775_808)),
    ("1.5", 1.5), ("-0.25", -0.25), ("12e2", 1200.0), ("1E-2", 0.01), ("0.0", 0.0),
    ("01", nil), ("-01", nil), ("-", nil), ("1.", nil), ("1e", nil), ("+1", nil), ("00", nil),
    ("1e999", nil),
  ]

  @Test(arguments: numbers)
  func numbersAreExactAsFarAsTheyFit(text: String, value: JSONValue?) {
    #expect((try? JSONValue(parsing: text)) == value)
    #expect((try? JSONValue(parsing: "[\(text) ,\(text)]")) == value.map { [$0, $0] })
  }

  static let strings: [(String, String)] = [
    (#""""#, ""), (#""a\"b\\c\/d""#, #"a"b\c/d"#), (#""\b\f\n\r\t""#, "\u{8}\u{C}\n\r\t"),
    (#""\u0041\u00e9\u20ac x""#, "Aé€ x"), (#""\ud83d\ude00""#, "😀"), (#""\ud83dx""#, "\u{FFFD}x"),
    (#""é\\è""#, #"é\è"#),
    (
      #""{\"name\":\"a long text, which no small string holds\"}""#,
      #"{"name":"a long text, which no small string holds"}"#
    ),
  ]

  @Test(arguments: strings)
  func escapesAreRead(text: String, value: String) throws {
    #expect(try JSONValue(parsing: text) == .string(value))
    #expect(
      try JSONValue(parsing: "{\(text):[\(text),\(text)]}")[value] == [
        .string(value), .string(value),
      ])
  }

  /// Objects of few members are read in another way than those of many, and a name may come again anywhere.
  @Test func aNameThatComesAgainIsFoundAmongAnyNumberOfOthers() throws {
    for count in [1, 2, 7, 23, 24, 25, 26, 60] {
      for place in Set([0, count / 2, count - 1]) {
        let members =
          (0..<count).map { #""name\#($0)":\#($0)"# } + [#""name\#(place)":"again""#, #""z":1"#]
        let parsed = try JSONValue.parse(
          Array("{\(members.joined(separator: ","))}".utf8), findDuplicates: true)
        #expect(parsed.duplicates == ["name\(place)"])
        var expected = JSONObject((0..<count).map { ("name\($0)", .int(Int64($0))) })
        expected["name\(place)"] = "again"
        expected["z"] = 1
        #expect(parsed.value.text == JSONValue.object(expected).text)
        #expect(parsed.value["name\(place)"] == "again" && parsed.value["z"] == 1)
      }
    }
  }

  @Test func theOrderOfMembersDoesNotCount() throws {
    let value = try JSONValue(parsing: #"{"a":1,"b":{"c":[1,{"d":2,"e":3}]},"f":null}"#)
    #expect(try value == JSONValue(parsing: #"{"f":null,"b":{"c":[1,{"e":3,"d":2}]},"a":1}"#))
    for other in [
      #"{"a":1,"b":{"c":[1,{"d":2,"e":4}]},"f":null}"#, #"{"a":1,"b":{"c":[1,{"d":2,"e":3}]}}"#,
      #"{"a":1,"b":{"c":[1,{"d":2,"e":3}]},"g":null}"#, "{}",
    ] {
      #expect(try value != JSONValue(parsing: other))
    }
  }
}
