import JSONDocument
import Testing

@testable import KubernetesSchema

/// Sets of fields, and how `managedFields` have them.
struct FieldSetTests {
  @Test(arguments: [
    #"{"f:metadata":{"f:labels":{".":{},"f:app":{}}}}"#,
    #"{"f:spec":{"f:containers":{"k:{\"name\":\"c\"}":{".":{},"f:image":{}}}}}"#,
    #"{"f:metadata":{"f:finalizers":{".":{},"v:\"a/b\"":{}}}}"#,
    #"{"f:spec":{"f:ports":{"k:{\"port\":80,\"protocol\":\"TCP\"}":{".":{}}}}}"#,
  ])
  func setsKeepTheirForm(text: String) throws {
    let set = try #require(FieldSet(encoded: try ApplyTests.json(text)))
    let encoded = set.encoded
    let again = try #require(FieldSet(encoded: encoded))
    #expect(again == set)
    if !text.contains(#"\"TCP\"}":{".""#) { #expect(encoded.text == text) }
  }

  /// 1 and 1.0 are two items, and written alike.
  @Test func itemsThatAreWrittenAlikeAreOneField() throws {
    var schema = ApplySchema()
    schema.kinds = [.object(fields: ["n": 1], element: nil), .set]
    let manager = FieldManager(schema: schema, kind: "K", apiVersion: "v1", versions: ["v1"])
    let numbers = (1...30).map { JSONValue.int($0) } + [.double(1)]
    let fields = manager.fieldsOfCreation(["n": .array(numbers)])
    let items = try #require(fields["f:n"]?.objectValue)
    #expect(items.count == 31)
    #expect(Set(items.keys).count == 31)
  }

  @Test func manyFieldsAreAddedAndRemovedAtOnce() throws {
    func set(_ numbers: some Sequence<Int>) -> FieldSet {
      var set = FieldSet()
      for number in numbers { set.insert([.field("f\(number)"), .value(.int(Int64(number)))]) }
      return set
    }
    let (even, odd) = (
      set(stride(from: 0, to: 100, by: 2)), set(stride(from: 1, to: 100, by: 2))
    )
    var object = try #require(even.encoded.objectValue)
    object.insertMembers(odd)
    #expect(JSONValue.object(object).text == even.union(odd).encoded.text)
    object.insertMembers(set(0..<100))
    #expect(JSONValue.object(object).text == even.union(odd).encoded.text)
    object.removeMembers(even)
    #expect(JSONValue.object(object).text == odd.encoded.text)
  }

  @Test(arguments: ["[]", #"{"x":{}}"#, #"{"f:a":1}"#, #"{"k:[]":{}}"#, #"{"i:x":{}}"#, "null"])
  func whatIsNoSetIsRefused(text: String) throws {
    #expect(FieldSet(encoded: try ApplyTests.json(text)) == nil)
  }
}
