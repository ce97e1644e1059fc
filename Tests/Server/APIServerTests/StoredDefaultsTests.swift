import JSONDocument
import Testing

/// A custom object is read with the defaults of the version in which it is stored.
@Suite struct StoredDefaultsTests {
  @Test func readsHaveTheDefaultsOfTheStorageVersionAndNoOthers() async throws {
    try await TestServer.run { server in
      let admin = server.admin
      let (text, red): (JSONValue, JSONValue) = (
        ["type": "string"], ["type": "string", "default": "red"]
      )
      var other = CustomResourceTests.version("v2", storage: false, ["color": text, "tail": red])
      other["selectableFields"] = nil
      try await CustomResourceTests.define(
        admin,
        CustomResourceTests.definition(versions: [
          CustomResourceTests.version("v1", storage: true, ["color": red, "tail": text]),
          other,
        ]))
      func path(_ version: String) -> String {
        "/apis/example.com/\(version)/namespaces/default/widgets"
      }
      let expected: [String: JSONValue] = [
        "v1": ["color": "red"], "v2": ["color": "red", "tail": "red"],
      ]
      for (written, spec) in expected {
        let widget = CustomResourceTests.widget(written, spec: [:], version: written)
        #expect(try await admin.create(path(written), widget)["spec"] == spec)
        for version in ["v1", "v2"] {
          let selected = path(version) + "?fieldSelector=metadata.name%3D\(written)"
          let watch = try await admin.open(.GET, selected + "&watch=1")
          defer { watch.close() }
          #expect(try await watch.event()?.object["spec"] == spec)
          #expect(try await admin.get(selected).json["items"]?[0]?["spec"] == spec)
          #expect(try await admin.get("\(path(version))/\(written)").json["spec"] == spec)
        }
      }
      let selected = try await admin.get(path("v1") + "?fieldSelector=spec.color%3Dred")
      #expect(selected.json["items"]?.arrayValue?.count == 2)

      // An apply that changes no value adds no default, whatever its version.
      for version in ["v1", "v2", "v2"] {
        let widget = CustomResourceTests.widget(
          "applied", spec: ["color": "blue"], version: version)
        let applied = try await admin.apply("\(path(version))/applied", widget).json
        #expect(applied["spec"] == ["color": "blue"] && applied.meta.generation == 1)
      }
    }
  }
}
