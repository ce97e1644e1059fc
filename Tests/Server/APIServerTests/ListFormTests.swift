import JSONDocument
import Testing

@testable import APIRegistry
@testable import APIServer

@Suite struct ListFormTests {
  @Test(arguments: [
    (limit: 2, version: "0", match: "", continues: false, settled: (0, "")),
    (2, "0", "NotOlderThan", false, (0, "NotOlderThan")), (2, "7", "", false, (2, "Exact")),
    (2, "7", "NotOlderThan", false, (2, "NotOlderThan")), (2, "", "", false, (2, "")),
    (2, "0", "", true, (0, "")), (0, "7", "", false, (0, "")),
  ])
  func whatAPageIsOf(
    limit: Int, version: String, match: String, continues: Bool, settled: (Int, String)
  ) {
    var selection = ListSelection(
      limit: limit, continueToken: continues ? "token" : "", resourceVersion: version,
      resourceVersionMatch: match)
    ListOptions.settle(&selection)
    #expect(selection.limit == settled.0)
    #expect(selection.resourceVersionMatch == settled.1)
  }

  @Test func pagesAndWhatIsSaidOfThem() async throws {
    try await TestServer.run { server in
      let admin = server.admin
      var version = ""
      for name in ["a", "b", "c"] {
        let created = try await admin.send(.POST, ObjectTests.path, ObjectTests.configMap(name))
        if name == "b" { version = created.json.resourceVersion }
      }
      func names(_ query: String) async throws -> [String] {
        let list = try await admin.get(
          "\(ObjectTests.path)?fieldSelector=metadata.name!=x&\(query)")
        #expect(list.status == 200, "\(query): \(list.text)")
        return (list.json["items"]?.arrayValue ?? []).map(\.name).filter { $0.utf8.count == 1 }
      }
      #expect(try await names("limit=1") == ["a"])
      #expect(try await names("limit=1&resourceVersion=0") == ["a", "b", "c"])
      #expect(try await names("limit=9&resourceVersion=\(version)") == ["a", "b"])
      #expect(
        try await names("limit=9&resourceVersion=\(version)&resourceVersionMatch=NotOlderThan")
          == ["a", "b", "c"])
      for (query, message) in [
        ("continue=bad", "invalid continue token: "),
        ("continue=bad&resourceVersion=7", "invalid continue token: "),
        ("resourceVersion=%2B5", "invalid resource version: "),
      ] {
        let refused = try await admin.get(ObjectTests.path + "?" + query)
        #expect(refused.status == 400 && refused.message.hasPrefix(message), "\(refused.text)")
      }
    }
  }
}
