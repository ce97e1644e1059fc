import JSONDocument
import KubernetesSchema
import Testing

@Suite struct StrategicMergePatchTests {
  struct Example: Sendable, CustomTestStringConvertible {
    var name: String
    var document: String
    var patch: String
    var result: String
    var testDescription: String { name }
  }

  static let podSpecs = [
    Example(
      name: "containers merge by name, new ones go first",
      document: #"{"containers":[{"name":"a","image":"1"},{"name":"b","image":"2"}]}"#,
      patch: #"{"containers":[{"name":"c","image":"3"},{"name":"b","image":"9"}]}"#,
      result: #"""
        {"containers":[{"name":"c","image":"3"},{"name":"a","image":"1"},{"name":"b","image":"9"}]}
        """#),
    Example(
      name: "delete an element",
      document: #"{"containers":[{"name":"a"},{"name":"b"}]}"#,
      patch: #"{"containers":[{"name":"a","$patch":"delete"}]}"#,
      result: #"{"containers":[{"name":"b"}]}"#),
    Example(
      name: "values go out of a list that is not merged",
      document: #"{"containers":[{"name":"a","args":["x","y","x"]}]}"#,
      patch: #"{"containers":[{"name":"a","$deleteFromPrimitiveList/args":["x"]}]}"#,
      result: #"{"containers":[{"name":"a","args":["y"]}]}"#),
    Example(
      name: "replace a list",
      document: #"{"containers":[{"name":"a"},{"name":"b"}]}"#,
      patch: #"{"containers":[{"$patch":"replace"},{"name":"z"}]}"#,
      result: #"{"containers":[{"name":"z"}]}"#),
    Example(
      name: "a replacing list keeps elements with the same key",
      document: #"{"hostAliases":[{"ip":"a"}]}"#,
      patch: #"{"hostAliases":[{"ip":"z","hostnames":["x"]},{"ip":"z"},{"$patch":"replace"}]}"#,
      result: #"{"hostAliases":[{"ip":"z","hostnames":["x"]},{"ip":"z"}]}"#),
    Example(
      name: "what stands beside the directive in an element is lost",
      document: #"{"containers":[{"name":"a"},{"name":"b"}]}"#,
      patch: #"{"containers":[{"name":"a","image":"x","$patch":"replace"},{"name":"z"}]}"#,
      result: #"{"containers":[{"name":"z"}]}"#),
    Example(
      name: "replace an object",
      document: #"{"nodeSelector":{"a":"b"}}"#,
      patch: #"{"nodeSelector":{"$patch":"replace","c":"d"}}"#,
      result: #"{"nodeSelector":{"c":"d"}}"#),
    Example(
      name: "retain keys of a volume",
      document: #"{"volumes":[{"name":"v","emptyDir":{}}]}"#,
      patch: #"""
        {"volumes":[{"name":"v","$retainKeys":["name","hostPath"],"hostPath":{"path":"/x"}}]}
        """#,
      result: #"{"volumes":[{"name":"v","hostPath":{"path":"/x"}}]}"#),
    Example(
      name: "set the order",
      document: #"{"containers":[{"name":"a"},{"name":"b"},{"name":"c"}]}"#,
      patch: #"{"$setElementOrder/containers":[{"name":"c"},{"name":"a"}]}"#,
      result: #"{"containers":[{"name":"b"},{"name":"c"},{"name":"a"}]}"#),
    Example(
      name: "atomic lists are replaced",
      document: #"{"tolerations":[{"key":"a"}]}"#, patch: #"{"tolerations":[{"key":"b"}]}"#,
      result: #"{"tolerations":[{"key":"b"}]}"#),
    Example(
      name: "null removes, also where nothing is",
      document: #"{"nodeName":"n","hostname":"h"}"#,
      patch: #"{"nodeName":null,"subdomain":null}"#, result: #"{"hostname":"h"}"#),
    Example(
      name: "nulls of new objects are dropped", document: "{}",
      patch: #"{"securityContext":{"runAsUser":1,"runAsGroup":null}}"#,
      result: #"{"securityContext":{"runAsUser":1}}"#),
    Example(
      name: "where nothing is, an object with a directive is not taken", document: "{}",
      patch: #"{"securityContext":{"$patch":"replace","runAsUser":1},"hostname":"h"}"#,
      result: #"{"hostname":"h"}"#),
  ]

  @Test(arguments: podSpecs) func podSpec(_ example: Example) throws {
    let result = try StrategicMergePatch.apply(
      JSONValue(parsing: example.patch), to: JSONValue(parsing: example.document),
      typeName: "io.k8s.api.core.v1.PodSpec")
    #expect(try result == JSONValue(parsing: example.result))
  }

  @Test func primitiveLists() throws {
    let document = try JSONValue(parsing: #"{"metadata":{"finalizers":["a","b"]}}"#)
    let added = try StrategicMergePatch.apply(
      ["metadata": ["finalizers": ["c", "a"]]], to: document,
      typeName: "io.k8s.api.core.v1.Pod")
    #expect(Set(added.at("metadata", "finalizers")?.arrayValue ?? []) == ["a", "b", "c"])
    let removed = try StrategicMergePatch.apply(
      JSONValue(
        parsing: #"""
          {"metadata":{"$deleteFromPrimitiveList/finalizers":["a"],"$setElementOrder/finalizers":["b"]}}
          """#), to: document, typeName: "io.k8s.api.core.v1.Pod")
    #expect(removed.at("metadata", "finalizers") == ["b"])
    // No order is none that elements would have to follow.
    let unordered = try StrategicMergePatch.apply(
      ["metadata": ["finalizers": ["c"], "$setElementOrder/finalizers": []]], to: document,
      typeName: "io.k8s.api.core.v1.Pod")
    #expect(Set(unordered.at("metadata", "finalizers")?.arrayValue ?? []) == ["a", "b", "c"])
  }

  @Test(arguments: [
    (
      #"{"containers":[{"name":"a","$patch":"bogus"}]}"#,
      "unknown patch type: bogus in map: map[$patch:bogus name:a]"
    ),
    (
      #"{"containers":[{"image":"x"}]}"#,
      "map: map[image:x] does not contain declared merge key: name"
    ),
    (
      #"{"$setElementOrder/containers":[{"name":"a"}],"containers":[{"name":"b","image":"z"}]}"#,
      "The order in patch list:\n[map[image:z name:b]]\n doesn't match $setElementOrder list:\n"
        + "[map[name:a]]\n"
    ),
    (
      #"{"$setElementOrder/containers":[{"name":"a"}],"containers":[{"name":"a"},{"$patch":"replace"}]}"#,
      "The order in patch list:\n[map[name:a] map[$patch:replace]]\n doesn't match "
        + "$setElementOrder list:\n[map[name:a]]\n"
    ),
    (
      #"{"$deleteFromPrimitiveList/tolerations":[{"key":"a"}]}"#,
      "cannot merge lists without merge key for struct"
    ),
    (
      #"{"volumes":[{"name":"v","$retainKeys":["name"],"emptyDir":{}}]}"#,
      "invalid patch format of retainKeys"
    ),
    (
      #"{"$setElementOrder/containers":"x"}"#,
      "expected a []interface {}, but received a string"
    ),
    (#"{"$setElementOrder/containers":["x"]}"#, "value for key 0 is not a map"),
    (
      #"{"$setElementOrder/containers":[{"image":"x"}]}"#,
      "map: map[image:x] does not contain declared merge key: name"
    ),
    (
      #"{"$setElementOrder/bogus":[]}"#,
      #"unable to find api field in struct PodSpec for the json field "bogus""#
    ),
    (
      #"{"containers":["x"]}"#,
      "list element types are not identical: [[map[name:a]] [x]]"
    ),
  ])
  func badDirectives(patch: String, message: String) throws {
    let document = try JSONValue(
      parsing:
        #"{"containers":[{"name":"a"}],"volumes":[{"name":"v"}],"tolerations":[{"key":"a"}]}"#)
    #expect {
      try StrategicMergePatch.apply(
        JSONValue(parsing: patch), to: document, typeName: "io.k8s.api.core.v1.PodSpec")
    } throws: { "\($0)" == message }
  }

  /// What a decoder says of a text, and what is said where the value is there as a tree.
  @Test(arguments: [
    ("string into Go struct field S.a of type int32", "unrecognized type: int32"),
    ("number 1.5 into Go struct field S.a of type int64", "cannot convert float64 to int64"),
    ("number into Go struct field S.a of type string", "cannot convert int64 to string"),
    ("object into Go struct field S.a of type []v1.Container", "cannot restore slice from map"),
    ("array into Go struct field S.a of type v1.PodSpec", "cannot restore struct from: slice"),
    (
      "bool into Go struct field S.a of type intstr.IntOrString",
      "json: cannot unmarshal bool into Go value of type int32"
    ),
  ])
  func treesAreJudgedInOtherWords(problem: String, message: String) {
    #expect(GoConversion.problem(ofReading: "json: cannot unmarshal \(problem)") == message)
  }

  @Test(.timeLimit(.minutes(1))) func longListsAreMergedInOneWalk() throws {
    func spec(_ image: JSONValue) -> JSONValue {
      let containers = (0..<100_000).map { number -> JSONValue in
        ["name": .string("\(number)"), "image": image]
      }
      return ["containers": .array(containers)]
    }
    let patched = try StrategicMergePatch.apply(
      spec("new"), to: spec("old"), typeName: "io.k8s.api.core.v1.PodSpec")
    #expect(patched == spec("new"))
  }

  /// Each element is looked for in the whole order.
  @Test(.timeLimit(.minutes(1))) func aLargeElementIsReadOnceToFindItsPlace() {
    let element = JSONValue.object(JSONObject((0..<10_000).map { ("k\($0)", 1) }))
    let order = (0..<100_000).map { JSONValue.string("\($0)") }
    let patch: JSONValue = [
      "metadata": [
        "finalizers": [element], "$setElementOrder/finalizers": .array(order),
      ]
    ]
    #expect {
      try StrategicMergePatch.apply(
        patch, to: ["metadata": [:]], typeName: "io.k8s.api.core.v1.Pod")
    } throws: { "\($0)".hasPrefix("The order in patch list:") }
  }
}
