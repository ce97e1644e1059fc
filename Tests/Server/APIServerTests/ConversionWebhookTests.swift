import Foundation
import JSONDocument
import NIOHTTP1
import Synchronization
import Testing

@testable import APIRegistry
@testable import APIServer

/// Definitions whose versions differ, and a webhook that knows how.
@Suite struct ConversionWebhookTests {
  private static func path(_ version: String) -> String {
    "/apis/example.com/\(version)/namespaces/default/widgets"
  }

  /// The field that `v1` calls `color` is `hue` in `v2`.
  private static func convert(_ request: JSONValue) -> JSONValue {
    let version = request["desiredAPIVersion"] ?? .null
    let objects = (request["objects"]?.arrayValue ?? []).map { object -> JSONValue in
      var object = object
      object["apiVersion"] = version
      let (from, to) = version == "example.com/v1" ? ("hue", "color") : ("color", "hue")
      object.set(object.at("spec", from), at: "spec", to)
      object.set(nil, at: "spec", from)
      return object
    }
    return ["result": ["status": "Success"], "convertedObjects": .array(objects)]
  }

  private static func run(
    _ answer: @escaping TestWebhook.Answer = convert,
    body: (TestClient, TestWebhook) async throws -> Void
  ) async throws {
    try await TestServer.run { server in
      try await TestWebhook.run(on: server, answer) { webhook in
        let authority = try Data(contentsOf: URL(fileURLWithPath: server.keys.authority))
        let text: JSONValue = ["type": "string"]
        var second = CustomResourceTests.version("v2", storage: false, ["hue": text])
        second["selectableFields"] = [["jsonPath": ".spec.hue"]]
        second["additionalPrinterColumns"] = nil
        var definition = CustomResourceTests.definition(versions: [
          CustomResourceTests.version("v1", storage: true, ["color": text]), second,
        ])
        definition.set(
          [
            "strategy": "Webhook",
            "webhook": [
              "conversionReviewVersions": ["v1"],
              "clientConfig": [
                "url": .string("https://127.0.0.1:\(webhook.port)/convert"),
                "caBundle": .string(authority.base64EncodedString()),
              ],
            ],
          ], at: "spec", "conversion")
        try await CustomResourceTests.define(server.admin, definition)
        try await body(server.admin, webhook)
      }
    }
  }

  private static func add(_ admin: TestClient, _ names: String..., color: String = "red")
    async throws
  {
    for name in names {
      let widget = CustomResourceTests.widget(name, spec: ["color": .string(color)])
      let created = try await admin.send(.POST, path("v1"), widget)
      try #require(created.status == 201, "\(created.text)")
    }
  }

  @Test func objectsAreReadAndWrittenInEitherVersion() async throws {
    try await Self.run { admin, webhook in
      try await Self.add(admin, "a")
      #expect(try await admin.get(Self.path("v1") + "/a").json["spec"] == ["color": "red"])
      #expect(webhook.requests.isEmpty)
      let read = try await admin.get(Self.path("v2") + "/a")
      #expect(read.json["spec"] == ["hue": "red"], "\(read.text)")
      #expect(read.json["apiVersion"] == "example.com/v2")

      let written = try await admin.send(
        .POST, Self.path("v2"),
        CustomResourceTests.widget("b", spec: ["hue": "blue"], version: "v2"))
      #expect(written.status == 201)
      #expect(written.json["spec"] == ["hue": "blue"])
      let patched = try await admin.send(
        .PATCH, Self.path("v2") + "/a", ["spec": ["hue": "green"]],
        contentType: "application/merge-patch+json")
      #expect(patched.json["spec"] == ["hue": "green"], "\(patched.text)")
      for (name, color) in [("a", "green"), ("b", "blue")] {
        let stored = try await admin.get(Self.path("v1") + "/" + name)
        #expect(stored.json["spec"] == ["color": .string(color)])
      }
      #expect(try await admin.send(.DELETE, Self.path("v2") + "/a").status == 200)
    }
  }

  @Test func listsConvertManyAtOnceAndSelectAfterwards() async throws {
    try await Self.run { admin, webhook in
      try await Self.add(admin, "a", "b", "c")
      try await Self.add(admin, "d", color: "blue")
      func names(_ query: String) async throws -> [String] {
        let list = try await admin.get(Self.path("v2") + query).json
        return (list["items"]?.arrayValue ?? []).map(\.name)
      }
      #expect(try await names("") == ["a", "b", "c", "d"])
      #expect(webhook.requests.count == 1)
      #expect(try await names("?fieldSelector=spec.hue%3Dblue") == ["d"])
      let first = try await admin.get(Self.path("v2") + "?limit=3").json
      let token = try #require(first.at("metadata", "continue")?.stringValue)
      #expect(first.at("metadata", "remainingItemCount") == 1)
      #expect(try await names("?limit=3&continue=\(token)") == ["d"])
    }
  }

  @Test func listsConvertWhatWasStoredBeforeTheStorageVersionChanged() async throws {
    try await Self.run { admin, _ in
      try await Self.add(admin, "a")
      let definition = CustomResourceTests.definitions + "/widgets.example.com"
      let changed = try await admin.send(
        .PATCH, definition,
        [
          ["op": "replace", "path": "/spec/versions/0/storage", "value": false],
          ["op": "replace", "path": "/spec/versions/1/storage", "value": true],
        ], contentType: "application/json-patch+json")
      try #require(changed.status == 200, "\(changed.text)")
      try await Self.add(admin, "b", color: "blue")
      for (version, field) in [("v1", "color"), ("v2", "hue")] {
        let list = try await admin.get(Self.path(version)).json
        let specs = (list["items"]?.arrayValue ?? []).compactMap { $0["spec"] }
        let expected: [JSONValue] = [[field: "red"], [field: "blue"]]
        #expect(specs == expected)
      }
    }
  }

  @Test func aWatchSelectsWhatWasConverted() async throws {
    try await Self.run { admin, _ in
      try await Self.add(admin, "a")
      let watch = try await admin.open(
        .GET, Self.path("v2") + "?watch=true&fieldSelector=spec.hue%3Dgreen")
      defer { watch.close() }
      #expect(try await watch.head().status == .ok)
      for color in ["green", "blue"] {
        _ = try await admin.send(
          .PATCH, Self.path("v1") + "/a", ["spec": ["color": .string(color)]],
          contentType: "application/merge-patch+json")
      }
      for type in ["ADDED", "DELETED"] {
        let event = try #require(try await watch.event())
        #expect(event.type == type)
        #expect(event.object["spec"] == ["hue": "green"])
        #expect(event.object["apiVersion"] == "example.com/v2")
      }
    }
  }

  @Test func watchesAndListsShareTheConversionOfEachWrite() async throws {
    try await Self.run { admin, webhook in
      let watches = [
        try await admin.open(.GET, Self.path("v2") + "?watch=true"),
        try await admin.open(.GET, Self.path("v2") + "?watch=true"),
        try await admin.open(.GET, Self.path("v2") + "?watch=true&labelSelector=!none"),
      ]
      defer { for watch in watches { watch.close() } }
      for watch in watches { #expect(try await watch.head().status == .ok) }
      func expect(_ type: String, _ hue: JSONValue) async throws -> String {
        var version = ""
        for watch in watches {
          let event = try #require(try await watch.event())
          #expect(event.type == type && event.object["spec"] == ["hue": hue])
          version = event.object.at("metadata", "resourceVersion")?.stringValue ?? ""
        }
        return version
      }
      try await Self.add(admin, "a")
      _ = try await expect("ADDED", "red")
      _ = try await admin.send(
        .PATCH, Self.path("v1") + "/a", ["spec": ["color": "blue"]],
        contentType: "application/merge-patch+json")
      let modified = try await expect("MODIFIED", "blue")
      #expect(try await admin.get(Self.path("v2")).json["items"]?.arrayValue?.count == 1)
      _ = try await admin.send(.DELETE, Self.path("v1") + "/a")
      let deleted = try await expect("DELETED", "blue")
      #expect(Int(deleted) ?? 0 > Int(modified) ?? .max)
      #expect(webhook.requests.count == 2)
    }
  }

  @Test func aFailedConversionIsTriedAgain() async throws {
    let calls = Mutex(0)
    let failsFirst: TestWebhook.Answer = { request in
      let isFirst = calls.withLock { count in
        count += 1
        return count == 1
      }
      return isFirst ? ["result": ["status": "Failure"]] : Self.convert(request)
    }
    try await Self.run(failsFirst) { admin, _ in
      try await Self.add(admin, "a")
      #expect(try await admin.get(Self.path("v2")).status == 500)
      #expect(try await admin.get(Self.path("v2")).status == 200)
    }
  }

  /// What a webhook answers, and what its clients hear.
  static let badAnswers: [(JSONValue, String)] = [
    (["result": ["status": "Failure", "message": "can't"]], "can't"),
    (
      ["result": ["status": "Success"], "convertedObjects": []],
      "webhook returned 0 objects, expected 1"
    ),
  ]

  @Test(arguments: badAnswers)
  func clientsHearWhatWentWrong(answer: JSONValue, message: String) async throws {
    let bad: TestWebhook.Answer = { _ in answer }
    try await Self.run(bad) { admin, _ in
      try await Self.add(admin, "a")
      let failed = try await admin.get(Self.path("v2") + "/a")
      #expect(failed.status == 500)
      #expect(
        failed.message.hasSuffix(
          "conversion webhook for example.com/v1, Kind=Widget failed: " + message),
        "\(failed.message)")
      // Nor does it go through that version.
      #expect(try await admin.send(.DELETE, Self.path("v2") + "/a").status == 500)
      #expect(try await admin.get(Self.path("v1") + "/a").status == 200)
    }
  }
}
