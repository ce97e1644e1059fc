import JSONDocument
import TestSupport
import Testing

@testable import KubernetesSchema

/// Who owns what after writes other than apply.
struct OwnershipTests {
  /// An object in which elements of lists have their keys.
  static func withKeys(_ value: JSONValue, _ id: ApplySchema.ID, _ schema: ApplySchema)
    -> JSONValue
  {
    switch (schema.kind(id), value) {
    case (.object, .object(let members)):
      return .object(
        JSONObject(members.map { ($0.0, withKeys($0.1, schema.member($0.0, of: id), schema)) }))
    case (.keyed(let keys, let element), .array(let items)):
      return .array(
        items.enumerated().map { index, item in
          var item = withKeys(item, element, schema)
          if let key = keys.first, schema.element(item, at: index, of: id) == .index(index) {
            item[key.name] = .string("key\(index)")
          }
          return item
        })
    default: return value
    }
  }

  /// The short way of creations comes to what a comparison with an empty object comes to.
  @Test func creationsOwnWhatTheyGive() throws {
    var random = SplitMix64(seed: 3)
    for type in Catalogue.shared.types {
      guard let kind = type.kinds.first else { continue }
      let manager = try ApplyTests.manager(type.name, kind.kind, kind.apiVersion)
      for _ in 0..<4 {
        var generator = ObjectGenerator(random: random)
        var object = generator.object(type, kind)
        random = generator.random
        object.set(nil, at: "metadata", "managedFields")
        object = Self.withKeys(object, manager.schema.root, manager.schema)
        let comparison = manager.schema.compare(manager.empty, object)
          .subtractingTrees(manager.ignored)
        let owned = comparison.added.union(comparison.modified).subtracting(FieldManager.unowned)
        let fields = JSONValue.object(manager.fieldsOfCreation(object))
        #expect(fields.text == owned.encoded.text, "\(type.name)")
      }
    }
  }

  @Test(arguments: [
    (
      "ValidatingAdmissionPolicyBinding", #"{"validationActions":["Deny"]}"#,
      #"{"f:spec":{"f:validationActions":{".":{},"v:\"Deny\"":{}}}}"#
    ),
    (
      "ValidatingAdmissionPolicy", #"{"variables":[{"name":"a","expression":"1"}]}"#,
      #"{"f:spec":{"f:variables":{".":{},"k:{\"name\":\"a\"}":{}}}}"#
    ),
  ])
  func creationsOfPoliciesOwn(kind: String, spec: String, fields: String) throws {
    let manager = try ApplyTests.manager(
      "io.k8s.api.admissionregistration.v1.\(kind)", kind, "admissionregistration.k8s.io/v1")
    let object = try ApplyTests.json(#"{"metadata":{"name":"a"},"spec":\#(spec)}"#)
    #expect(JSONValue.object(manager.fieldsOfCreation(object)).text == fields)
  }

  /// Editing what is written of managers comes to what reading it and writing it again comes to.
  @Test(arguments: 1...6) func editedFieldsAreThoseThatAreReadAndWritten(seed: UInt64) throws {
    var random = SplitMix64(seed: seed)
    var edits = 0
    for type in Catalogue.shared.types {
      guard let kind = type.kinds.first else { continue }
      let manager = try ApplyTests.manager(type.name, kind.kind, kind.apiVersion)
      func generated() -> JSONValue {
        var generator = ObjectGenerator(random: random)
        var object = generator.object(type, kind)
        random = generator.random
        object.set(nil, at: "metadata", "managedFields")
        return Self.withKeys(object, manager.schema.root, manager.schema)
      }
      func write(_ round: Int) -> FieldManager.Write {
        FieldManager.Write(
          manager: ["ann", "bob", "cid"][random.next(below: 3)], apiVersion: kind.apiVersion,
          subresource: random.next(below: 3) == 0 ? "status" : "",
          time: "2026-11-24T00:00:0\(round)Z")
      }
      var object = generated()
      var fields = manager.update(from: nil, to: object, managedFields: nil, write(0))
      for round in 1...5 {
        var next = object
        // Parts of another object, and parts gone.
        let other = generated()
        for (name, value) in other.objectValue ?? [:] where random.next(below: 2) == 0 {
          next[name] = value
        }
        for (name, value) in next["spec"]?.objectValue ?? [:] {
          switch random.next(below: 4) {
          case 0: next.set(nil, at: "spec", name)
          case 1: next.set(other.at("spec", name) ?? value, at: "spec", name)
          default: break
          }
        }
        object.set(fields, at: "metadata", "managedFields")
        let write = write(round)
        let read = manager.updateByReading(from: object, to: next, managedFields: fields, write)
        if let before = fields, let edited = manager.edited(before, from: object, to: next, write) {
          #expect(edited.text == read?.text ?? "null", "\(type.name), seed \(seed)")
          edits += 1
        }
        (object, fields) = (next, read)
      }
    }
    #expect(edits > 300)
  }

  /// Variables of one name are allowed, and owned together.
  @Test func itemsUnderOneKeyAreOwnedAsAWhole() throws {
    let manager = try ApplyTests.manager("io.k8s.api.core.v1.Container", "Container", "v1")
    let element = #".env[name="A"]"#
    let whole = [element, element + ".name", element + ".value"]
    var live: JSONValue = [:]
    for (writer, values, owners) in [
      ("m1", ["1"], ["m1 Update .env " + whole.joined(separator: " ")]),
      ("m2", ["1", "2"], ["m1 Update .env", "m2 Update " + element]),
      ("m3", ["1"], ["m1 Update .env", "m3 Update " + whole.joined(separator: " ")]),
    ] {
      var new: JSONValue = [
        "metadata": ["name": "a"],
        "env": .array(values.map { ["name": "A", "value": .string($0)] }),
      ]
      let fields = live.at("metadata", "managedFields")
      new.set(
        manager.update(
          from: fields == nil ? nil : live, to: new, managedFields: fields,
          ApplyTests.write(writer)), at: "metadata", "managedFields")
      #expect(ApplyTests.owners(new) == owners)
      live = new
    }
  }

  /// Who owns an element that nothing tells apart from others can't be said, and so of nothing else either.
  @Test func elementsWithoutKeysLeaveAnObjectToNobody() throws {
    let manager = try ApplyTests.manager(
      "io.k8s.api.core.v1.ServiceAccount", "ServiceAccount", "v1")
    let old = try ApplyTests.json(#"{"metadata":{"name":"a","labels":{"b":"c"}}}"#)
    var new = old
    new["secrets"] = [["namespace": "x"]]
    let fields = try #require(
      manager.update(from: nil, to: old, managedFields: nil, ApplyTests.write("m")))
    #expect(manager.update(from: nil, to: new, managedFields: nil, ApplyTests.write("m")) == nil)
    var managed = old
    managed.set(fields, at: "metadata", "managedFields")
    for write in [ApplyTests.write("m"), ApplyTests.write("other")] {
      #expect(manager.update(from: managed, to: new, managedFields: fields, write) == nil)
      #expect(manager.updateByReading(from: managed, to: new, managedFields: fields, write) == nil)
    }
    #expect(manager.problem(ofUnmanaged: old) == nil)
    #expect(manager.problem(ofUnmanaged: new)?.hasPrefix(".secrets: element 0: ") == true)
  }

  @Test func updatesTakeOverWhatTheyChange() throws {
    let manager = try ApplyTests.manager("io.k8s.api.core.v1.ConfigMap", "ConfigMap", "v1")
    let live = try #require(
      try manager.apply(
        try ApplyTests.configMap(#"{"a":"1","b":"2","c":"3"}"#), to: manager.empty, force: false,
        isCreation: true, ApplyTests.write("alpha")))
    var new = live
    new["data"] = try ApplyTests.json(#"{"a":"1","b":"9","d":"4"}"#)
    new.set(
      manager.update(
        from: live, to: new, managedFields: live.at("metadata", "managedFields"),
        ApplyTests.write("kubectl-edit", time: "2026-11-24T00:00:05Z")), at: "metadata",
      "managedFields")
    #expect(
      ApplyTests.owners(new) == ["alpha Apply .data.a", "kubectl-edit Update .data.b .data.d"])
    // What changes nothing keeps all as it is.
    #expect(
      manager.update(
        from: new, to: new, managedFields: new.at("metadata", "managedFields"),
        ApplyTests.write("other")) == new.at("metadata", "managedFields"))
  }

  /// As by a Scale that is set to nothing.
  @Test func fieldsThatNobodyOwnsAnyLonger() throws {
    let manager = try ApplyTests.manager("io.k8s.api.core.v1.ConfigMap", "ConfigMap", "v1")
    var object = try ApplyTests.configMap("{}")
    for (name, data) in [("one", #"{"a":"1","b":"2"}"#), ("two", #"{"a":"1"}"#)] {
      object = try #require(
        try manager.apply(
          try ApplyTests.configMap(data), to: object, force: false, isCreation: false,
          ApplyTests.write(name)))
    }
    let fields = object.at("metadata", "managedFields")
    #expect(FieldManager.isOwned(["data", "a"], in: fields))
    object.set(FieldManager.disowned(["data", "a"], in: fields), at: "metadata", "managedFields")
    #expect(!ApplyTests.owners(object).contains { $0.contains(".data.a") })
    #expect(ApplyTests.owners(object).contains("one Apply .data.b"))
    #expect(!ApplyTests.owners(object).contains { $0.hasPrefix("two") })
  }

  @Test func objectsFromBeforeTrackingStayUntrackedUntilApplied() throws {
    let manager = try ApplyTests.manager("io.k8s.api.core.v1.ConfigMap", "ConfigMap", "v1")
    let old = try ApplyTests.configMap(#"{"a":"1"}"#)
    let new = try ApplyTests.configMap(#"{"a":"2"}"#)
    #expect(manager.update(from: old, to: new, managedFields: nil, ApplyTests.write("x")) == nil)
    let applied = try #require(
      try manager.apply(
        try ApplyTests.configMap(#"{"b":"1"}"#), to: old, force: false, isCreation: false,
        ApplyTests.write("alpha")))
    #expect(
      ApplyTests.owners(applied) == [
        "alpha Apply .data.b", "before-first-apply Update .data .data.a",
      ])
    // Also where nothing is applied.
    var nothing = old
    nothing["data"] = nil
    let noted = try manager.apply(
      nothing, to: old, force: false, isCreation: false, ApplyTests.write("alpha"))
    #expect(noted.map(ApplyTests.owners) == ["before-first-apply Update .data .data.a"])
  }

  /// As that of an event through the other group that has events.
  @Test func whoWroteAVersionThatCannotBeToldIsForgotten() throws {
    let manager = try ApplyTests.manager("io.k8s.api.core.v1.ConfigMap", "ConfigMap", "v1")
    let old = try ApplyTests.configMap(#"{"a":"1"}"#)
    let new = try ApplyTests.configMap(#"{"a":"2"}"#)
    let fields: JSONValue = [
      [
        "manager": "other", "operation": "Update", "apiVersion": "other.example.com/v1",
        "time": "2026-11-24T00:00:00Z", "fieldsType": "FieldsV1",
        "fieldsV1": ["f:data": ["f:b": [:]]],
      ]
    ]
    var result = new
    result.set(
      manager.update(from: old, to: new, managedFields: fields, ApplyTests.write("x")),
      at: "metadata", "managedFields")
    #expect(ApplyTests.owners(result) == ["x Update .data.a"])
    // Nor does what was written so count as older than all managers.
    var live = old
    live.set(fields, at: "metadata", "managedFields")
    for (data, owner) in [(#"{"b":"1"}"#, "alpha Apply .data.b"), ("null", "alpha Apply .data")] {
      let applied = try manager.apply(
        try ApplyTests.configMap(data), to: live, force: false, isCreation: false,
        ApplyTests.write("alpha"))
      #expect(applied.map(ApplyTests.owners) == [owner])
    }
  }

  @Test func onlySoManyUpdateManagersAreKept() throws {
    let manager = try ApplyTests.manager("io.k8s.api.core.v1.ConfigMap", "ConfigMap", "v1")
    var live = try ApplyTests.configMap("{}")
    live.set(
      manager.update(
        from: nil, to: try ApplyTests.configMap(#"{"z":"0"}"#), managedFields: nil,
        ApplyTests.write("m")), at: "metadata", "managedFields")
    for number in 10..<30 {
      var new = live
      new.set(.string("1"), at: "data", "k\(number)")
      new.set(
        manager.update(
          from: live, to: new, managedFields: live.at("metadata", "managedFields"),
          ApplyTests.write("m\(number)", time: "2026-11-24T00:00:\(number)Z")), at: "metadata",
        "managedFields")
      live = new
    }
    let owners = ApplyTests.owners(live)
    #expect(owners.count == ManagedFields.maximumUpdateManagers)
    #expect(owners.first?.hasPrefix("ancient-changes Update") == true)
    #expect(owners.last == "m29 Update .data.k29")
  }
}
