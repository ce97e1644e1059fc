import JSONDocument
import Testing

@testable import KubernetesSchema

/// Configurations that are laid over objects.
struct ApplyTests {
  static func manager(_ type: String, _ kind: String, _ apiVersion: String) throws -> FieldManager {
    FieldManager(
      schema: try #require(Catalogue.shared.applySchema(ofType: type)), kind: kind,
      apiVersion: apiVersion, versions: [apiVersion], ignoredFields: [["status"]])
  }

  static func write(_ name: String, time: String = "2026-11-24T00:00:00Z") -> FieldManager.Write {
    FieldManager.Write(manager: name, apiVersion: "v1", subresource: "", time: time)
  }

  static func json(_ text: String) throws -> JSONValue { try JSONValue(parsing: text) }

  /// Who owns what, a line each: `alpha Apply .data.a .data.b`.
  static func owners(_ object: JSONValue) -> [String] {
    (object.at("metadata", "managedFields")?.arrayValue ?? []).map { entry in
      let fields = FieldSet(encoded: entry["fieldsV1"] ?? [:]) ?? FieldSet()
      let paths = fields.paths.map { $0.map(\.display).joined() }
      return ([entry["manager"]?.stringValue ?? "", entry["operation"]?.stringValue ?? ""] + paths)
        .joined(separator: " ")
    }
  }

  static func configMap(_ data: String) throws -> JSONValue {
    try json(#"{"kind":"ConfigMap","apiVersion":"v1","metadata":{"name":"a"},"data":\#(data)}"#)
  }

  @Test func fieldsNoLongerAppliedGoUnlessOthersOwnThem() throws {
    let manager = try Self.manager("io.k8s.api.core.v1.ConfigMap", "ConfigMap", "v1")
    let first = try #require(
      try manager.apply(
        try Self.configMap(#"{"a":"1","b":"2"}"#), to: manager.empty, force: false,
        isCreation: true, Self.write("alpha")))
    #expect(Self.owners(first) == ["alpha Apply .data.a .data.b"])
    // Another one shares b, with the same value.
    let shared = try #require(
      try manager.apply(
        try Self.configMap(#"{"b":"2","c":"3"}"#), to: first, force: false, isCreation: false,
        Self.write("beta", time: "2026-11-24T00:00:01Z")))
    #expect(
      Self.owners(shared) == ["alpha Apply .data.a .data.b", "beta Apply .data.b .data.c"])
    // The first gives up both; only a goes.
    let left = try #require(
      try manager.apply(
        try Self.configMap(#"{"d":"4"}"#), to: shared, force: false, isCreation: false,
        Self.write("alpha", time: "2026-11-24T00:00:02Z")))
    #expect(left["data"] == (try Self.json(#"{"b":"2","c":"3","d":"4"}"#)))
    #expect(Self.owners(left) == ["beta Apply .data.b .data.c", "alpha Apply .data.d"])
  }

  @Test func conflictsNameManagersAndFields() throws {
    let manager = try Self.manager("io.k8s.api.core.v1.ConfigMap", "ConfigMap", "v1")
    var live = try Self.configMap(#"{"a":"1"}"#)
    live.set(
      manager.update(from: nil, to: live, managedFields: nil, Self.write("kubectl-create")),
      at: "metadata", "managedFields")
    #expect(Self.owners(live) == ["kubectl-create Update .data .data.a"])
    let wanted = try Self.configMap(#"{"a":"2"}"#)
    let error = #expect(throws: FieldManager.Conflicts.self) {
      try manager.apply(
        wanted, to: live, force: false, isCreation: false, Self.write("alpha"))
    }
    #expect(
      error?.conflicts == [.init(manager: #""kubectl-create" using v1"#, path: ".data.a")])
    let forced = try #require(
      try manager.apply(wanted, to: live, force: true, isCreation: false, Self.write("alpha")))
    #expect(Self.owners(forced) == ["alpha Apply .data.a", "kubectl-create Update .data"])
    // The same again changes nothing.
    #expect(
      try manager.apply(wanted, to: forced, force: false, isCreation: false, Self.write("alpha"))
        == nil)
  }

  /// Who applied with kubectl alone goes over to the server without a conflict with himself.
  @Test(arguments: [
    (#"{"a":"1","b":"2"}"#, "kubectl", []),
    (#"{"a":"1","b":"2"}"#, "alpha", [".data.a", ".data.b"]),
    // What the object has by now is another's, and so is what was never applied.
    (#"{"a":"0","b":"2"}"#, "kubectl", [".data.a"]), (#"{"b":"2"}"#, "kubectl", [".data.a"]),
  ])
  func whatKubectlAppliedByItselfIsItsOwn(last: String, name: String, conflicts: [String])
    throws
  {
    let annotation = "kubectl.kubernetes.io/last-applied-configuration"
    let manager = try Self.manager("io.k8s.api.core.v1.ConfigMap", "ConfigMap", "v1")
    var live = try Self.configMap(#"{"a":"1","b":"2"}"#)
    live.set(
      .string(try Self.configMap(last).text), at: "metadata", "annotations", annotation)
    live.set(
      manager.update(
        from: nil, to: live, managedFields: nil, Self.write("kubectl-client-side-apply")),
      at: "metadata", "managedFields")
    let wanted = try Self.configMap(#"{"b":"<","a":"8"}"#)
    func apply(force: Bool) throws(FieldManager.Conflicts) -> JSONValue? {
      try manager.applyForClient(
        wanted, sent: wanted, to: live, force: force, isCreation: false, Self.write(name))
    }
    do throws(FieldManager.Conflicts) {
      _ = try apply(force: false)
      #expect(conflicts.isEmpty)
    } catch {
      #expect(error.conflicts.map(\.path) == conflicts)
    }
    let applied = try #require(try apply(force: true))
    let noted = applied.at("metadata", "annotations", annotation)?.stringValue ?? ""
    #expect(noted.contains(#""data":{"a":"8","b":"\u003c"}"#) == (name == "kubectl"))
  }

  /// What a manager applies without content is its own, though it gives up what was in it.
  @Test func whatIsEmptiedStaysOwned() throws {
    let manager = try Self.manager("io.k8s.api.core.v1.ConfigMap", "ConfigMap", "v1")
    func labelled(_ labels: JSONValue) throws -> JSONValue {
      var object = try Self.configMap("{}")
      object["data"] = nil
      object.set(labels, at: "metadata", "labels")
      return object
    }
    let first = try #require(
      try manager.apply(
        try labelled(["a": "1"]), to: manager.empty, force: false, isCreation: true,
        Self.write("alpha")))
    let emptied = try #require(
      try manager.apply(
        try labelled([:]), to: first, force: false, isCreation: false, Self.write("alpha")))
    #expect(emptied.at("metadata", "labels") == [:])
    #expect(Self.owners(emptied) == ["alpha Apply .metadata.labels"])
  }

  @Test func theOrderOfAListMayBeAllThatChanges() throws {
    let manager = try Self.manager("io.k8s.api.core.v1.ConfigMap", "ConfigMap", "v1")
    func held(_ finalizers: JSONValue) throws -> JSONValue {
      var object = try Self.configMap("{}")
      object.set(finalizers, at: "metadata", "finalizers")
      return object
    }
    let first = try #require(
      try manager.apply(
        try held(["a/a", "b/b"]), to: manager.empty, force: false, isCreation: true,
        Self.write("alpha")))
    let second = try manager.apply(
      try held(["b/b", "a/a"]), to: first, force: false, isCreation: false, Self.write("alpha"))
    #expect(second?.at("metadata", "finalizers") == ["b/b", "a/a"])
  }

  /// A value that was something else altogether changes hands itself, not only what is in it.
  @Test func valuesWithoutASchemaMayChangeTheirKind() throws {
    let manager = FieldManager(
      schema: ApplySchema(custom: nil), kind: "K", apiVersion: "v1", versions: ["v1"])
    func object(_ value: JSONValue) -> JSONValue {
      ["kind": "K", "apiVersion": "v1", "spec": ["a": value]]
    }
    func changed(_ old: JSONValue, _ value: JSONValue, by name: String) -> JSONValue {
      var new = object(value)
      new.set(
        manager.update(
          from: old, to: new, managedFields: old.at("metadata", "managedFields"),
          Self.write(name)), at: "metadata", "managedFields")
      return new
    }
    var live = object([1])
    live.set(
      manager.update(from: nil, to: live, managedFields: nil, Self.write("one")), at: "metadata",
      "managedFields")
    live = changed(live, ["b": 1], by: "two")
    #expect(Self.owners(live) == ["one Update .spec", "two Update .spec.a .spec.a.b"])
    live = changed(live, 5, by: "three")
    #expect(Self.owners(live) == ["one Update .spec", "three Update .spec.a"])
  }

  @Test func conflictsNameTheNearestFieldsFirst() throws {
    let manager = FieldManager(
      schema: ApplySchema(custom: nil), kind: "K", apiVersion: "v1", versions: ["v1"])
    func spec(_ number: Int64) -> JSONValue {
      [
        "kind": "K", "apiVersion": "v1",
        "spec": ["a": ["b": .int(number)], "c": .int(number)],
      ]
    }
    let live = try #require(
      try manager.apply(
        spec(1), to: manager.empty, force: false, isCreation: true, Self.write("alpha")))
    let error = #expect(throws: FieldManager.Conflicts.self) {
      try manager.apply(spec(2), to: live, force: false, isCreation: false, Self.write("beta"))
    }
    #expect(error?.conflicts.map(\.path) == [".spec.c", ".spec.a.b"])
  }

  /// Who wants none where he had some keeps others from giving any.
  @Test func thatThereIsToBeNoneIsOwned() throws {
    let manager = try Self.manager("io.k8s.api.core.v1.Pod", "Pod", "v1")
    func pod(_ variables: String) throws -> JSONValue {
      try Self.json(
        #"{"kind":"Pod","apiVersion":"v1","spec":{"containers":[{"name":"a","env":\#(variables)}]}}"#
      )
    }
    var live = manager.empty
    for (variables, isCreation) in [(#"[{"name":"x","value":"1"}]"#, true), ("null", false)] {
      live = try #require(
        try manager.apply(
          try pod(variables), to: live, force: false, isCreation: isCreation, Self.write("alpha")))
    }
    let owned = Self.owners(live).first?.split(separator: " ") ?? []
    #expect(owned.contains { $0.hasSuffix(".env") }, "\(owned)")
    #expect(throws: FieldManager.Conflicts.self) {
      try manager.apply(
        try pod(#"[{"name":"x"}]"#), to: live, force: false, isCreation: false, Self.write("beta"))
    }
  }

  @Test func elementsOfListsAreOwnedByKey() throws {
    let manager = try Self.manager("io.k8s.api.core.v1.Pod", "Pod", "v1")
    func pod(_ containers: String) throws -> JSONValue {
      try Self.json(
        #"{"kind":"Pod","apiVersion":"v1","metadata":{"name":"a"},"spec":{"containers":\#(containers)}}"#
      )
    }
    let first = try #require(
      try manager.apply(
        try pod(#"[{"name":"a","image":"x"},{"name":"b","image":"y"}]"#), to: manager.empty,
        force: false, isCreation: true, Self.write("alpha")))
    let second = try #require(
      try manager.apply(
        try pod(#"[{"name":"c","image":"z"},{"name":"a","image":"x"}]"#), to: first, force: false,
        isCreation: false, Self.write("beta")))
    let names = second.at("spec", "containers")?.arrayValue?.compactMap { $0["name"]?.stringValue }
    #expect(names == ["c", "a", "b"])
    // Keys that are left out have their default.
    let ports = try manager.apply(
      try pod(#"[{"name":"a","ports":[{"containerPort":80}]}]"#), to: manager.empty, force: false,
      isCreation: true, Self.write("alpha"))
    #expect(
      Self.owners(try #require(ports)).first?.contains(
        #"[containerPort=80,protocol="TCP"]"#) == true)
  }

  @Test(arguments: [
    (
      #"{"data":{"a":[1,"b",null,{"c":true}]}}"#,
      ".data.a: expected string, got &value.valueUnstructured{Value:[]interface {}{1, \"b\", "
        + "interface {}(nil), map[string]interface {}{\"c\":true}}}"
    ),
    (#"{"data":["a"]}"#, ".data: expected map, got &{[a]}"),
    (#"{"immutable":"a"}"#, ".immutable: expected boolean, got &{a}"),
    (
      #"{"metadata":{"generation":{}}}"#,
      ".metadata.generation: expected numeric (int or float), got map[string]interface {}"
    ),
    (
      #"{"metadata":{"finalizers":["a",null]}}"#,
      ".metadata.finalizers: element 1: associative list without keys has an element that's an explicit "
        + "null"
    ),
    (
      #"{"metadata":{"ownerReferences":[5]}}"#,
      ".metadata.ownerReferences: element 0: associative list with keys may not have non-map elements"
    ),
    (#"{"bogus":1}"#, ".bogus: field not declared in schema"),
    (
      #"{"metadata":{"finalizers":["a","a"]}}"#,
      #".metadata.finalizers: duplicate entries for key [="a"]"#
    ),
    (
      #"{"metadata":{"finalizers":[5]}}"#,
      ".metadata.finalizers[=5]: expected string, got &value.valueUnstructured{Value:5}"
    ),
    (
      #"{"metadata":{"ownerReferences":[{"uid":"a","foo":1}]}}"#,
      #".metadata.ownerReferences[uid="a"].foo: field not declared in schema"#
    ),
    (
      #"{"metadata":{"creationTimestamp":[]}}"#,
      ".metadata.creationTimestamp: expected any scalar, got &{[]}"
    ),
    (
      #"{"immutable":"a","bogus":1}"#,
      "errors:\n  .bogus: field not declared in schema\n  .immutable: expected boolean, got &{a}"
    ),
  ])
  func configurationsMustFitTheSchema(text: String, message: String) throws {
    let manager = try Self.manager("io.k8s.api.core.v1.ConfigMap", "ConfigMap", "v1")
    let configuration = try Self.json(text)
    let error = #expect(throws: FieldMismatch.self) { try manager.check(configuration) }
    #expect(error?.description == message)
  }

  /// Also of what is owned as a whole.
  @Test(arguments: [
    (#"{"tolerations":[{"foo":1}]}"#, ".spec.tolerations[0].foo: field not declared in schema"),
    (
      #"{"affinity":{"nodeAffinity":{"requiredDuringSchedulingIgnoredDuringExecution":{"a":1}}}}"#,
      ".spec.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.a: field not "
        + "declared in schema"
    ),
    (
      #"{"containers":[{"name":"c","command":[5]}]}"#,
      #".spec.containers[name="c"].command[0]: expected string, got "#
        + "&value.valueUnstructured{Value:5}"
    ),
    (
      #"{"containers":[{"name":"c","resources":{"limits":{"cpu":{}}}}]}"#,
      #".spec.containers[name="c"].resources.limits.cpu: expected any scalar, got &{map[]}"#
    ),
  ])
  func partsOfAWholeMustFitTheSchema(spec: String, message: String) throws {
    let manager = try Self.manager("io.k8s.api.core.v1.Pod", "Pod", "v1")
    let configuration = try Self.json(#"{"spec":\#(spec)}"#)
    let error = #expect(throws: FieldMismatch.self) { try manager.check(configuration) }
    #expect(error?.description == message)
  }

  @Test func elementsHaveToBeFoundAgain() throws {
    let manager = try Self.manager("io.k8s.api.core.v1.ServiceAccount", "ServiceAccount", "v1")
    try manager.check(Self.json(#"{"secrets":[{"name":"a"}]}"#))
    let error = #expect(throws: FieldMismatch.self) {
      try manager.check(Self.json(#"{"secrets":[{"namespace":"n"}]}"#))
    }
    #expect(
      error?.description
        == ".secrets: element 0: associative list with keys has an element that omits all key fields "
        + "[\"name\"] (and doesn't have default values for any key fields)")
  }

  /// A message tells of as much as fits, however many values are wrong and however long their names are.
  @Test(.timeLimit(.minutes(1))) func whatDoesNotFitIsToldWithinABound() throws {
    let schema = try #require(Catalogue.shared.applySchema(ofType: "io.k8s.api.core.v1.Pod"))
    let arguments = JSONValue.array((0..<300_000).map { JSONValue($0) })
    let name = String(repeating: "n", count: 1_000_000)
    let pod: JSONValue = [
      "spec": ["containers": [["name": .string(name), "args": arguments, "command": arguments]]]
    ]
    let message = try #require(schema.mismatch(of: pod))
    #expect(message.contains("expected string"))
    #expect(message.utf8.count < 4 << 20)
  }
}
