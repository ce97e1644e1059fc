import APIServer
import Foundation
import JSONDocument
import KubernetesClient
import KubernetesCore
import Logging
import Synchronization
import TestSupport
import Testing

@testable import ControlPlane

@Suite struct ManifestTests {
  private static func configMap(_ name: String, _ value: String = "1", namespace: String = "")
    -> String
  {
    "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: \(name), namespace: '\(namespace)'}\n"
      + "data: {key: '\(value)'}\n"
  }

  @Test func streamsListsAndSavedFormsAreParsed() throws {
    let list =
      #"{"apiVersion":"v1","kind":"List","items":[{"apiVersion":"v1","kind":"Pod","metadata":{"name":"c","uid":"u"}}]}"#
    let text =
      "# comment\n---\n\(Self.configMap("a"))---\n---\n\(Self.configMap("b"))---\n\(list)\n"
    let utf16: [UInt8] =
      [0xFF, 0xFE]
      + text.replacing("\n", with: "\r\n").utf8.flatMap { byte -> [UInt8] in [byte, 0] }
    for bytes in [Array(text.utf8), [0xEF, 0xBB, 0xBF] + Array(text.utf8), utf16] {
      let manifests = try Manifest.parse(bytes)
      #expect(manifests.map(\.object.meta.name) == ["a", "b", "c"])
      #expect(manifests.last?.object.meta.uid == "")
    }
    #expect(try Manifest.parse([]).isEmpty)
  }

  private static func json(_ name: String) -> String {
    #"{"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "\#(name)"}, "x": "}\"\ud83d\ude00"}"#
  }

  private static let typedList: String =
    #"{"apiVersion": "v1", "kind": "PodList", "items": [{"metadata": {"name": "t"}}]}"#

  private static let forms: [(String, [String])] = [
    (json("a") + json("b") + "\nnull\n" + json("c") + "\n", ["Pod a", "Pod b", "Pod c"]),
    (json("a") + "\n---\n" + configMap("b"), ["Pod a", "ConfigMap b"]),
    ("{apiVersion: v1, kind: Pod, metadata: {name: a}}", ["Pod a"]), (typedList, ["Pod t"]),
    (#"{"apiVersion": "v1", "kind": "List", "items": [\#(typedList)]}"#, ["Pod t"]),
    ("apiVersion: v1\nkind: List\nitems:\n", []),
    ("apiVersion: a.b/v1\nkind: Cart\nmetadata: {name: c}\nitems: [1]", ["Cart c"]),
  ]

  @Test(arguments: forms) func readsWhatKubectlReads(text: String, objects: [String]) throws {
    let manifests = try Manifest.parse(Array(text.utf8))
    #expect(manifests.map { "\($0.kind) \($0.key.name)" } == objects)
  }

  @Test(arguments: [
    (json("a") + "\n" + json("b") + "\n{\u{A0}\"a\": 1}", "line 3: non-breaking space"),
    (configMap("a") + "---\nkind: Pod", "document 2 needs an apiVersion"),
    ("apiVersion: v1\nkind: Pod", "document 1 needs a metadata.name"),
    ("apiVersion: ../v1?x\nkind: Pod", "invalid apiVersion"),
    ("a: [", "yaml: "),
  ])
  func anInvalidFileNamesTheCause(text: String, message: String) {
    let error = #expect(throws: ManifestError.self) { try Manifest.parse(Array(text.utf8)) }
    #expect(error?.description.contains(message) == true, "\(String(describing: error))")
  }

  /// A deployer with a directory of its own, whose scans the test drives.
  private final class Server {
    private final class Events: Sendable {
      let all: Mutex<[RecordedEvent]> = Mutex([])
    }

    let directory: TemporaryDirectory
    private var deployer: ManifestDeployer
    private let events: Events = Events()

    /// The IDs differ from that of the real server, whose own deployer has no files.
    init(client: any KubernetesClient, id: UInt64 = 11, members: [UInt64] = [11, 12]) throws {
      directory = try TemporaryDirectory()
      deployer = ManifestDeployer(
        directory: directory.path, client: client, memberID: id, members: { members },
        report: { [events] event in events.all.withLock { $0.append(event) } })
    }

    func write(_ name: String, _ text: String, modified: TimeInterval? = nil) throws {
      let url = URL(fileURLWithPath: "\(directory.path)/\(name)")
      try FileManager.default.createDirectory(
        at: url.deletingLastPathComponent(), withIntermediateDirectories: true)
      try text.write(to: url, atomically: true, encoding: .utf8)
      guard let modified else { return }
      try FileManager.default.setAttributes(
        [.modificationDate: Date(timeIntervalSince1970: modified)], ofItemAtPath: url.path)
    }

    /// Scans through one resync, and returns the events.
    @discardableResult
    func resync() async -> [RecordedEvent] {
      for _ in 0..<ManifestDeployer.scansPerResync { await deployer.scan() }
      return events.all.withLock { events in
        defer { events = [] }
        return events
      }
    }
  }

  private func withAPI(_ body: (any KubernetesClient, String) async throws -> Void) async throws {
    let directory = try TemporaryDirectory()
    var logger = Logger(label: "test")
    logger.logLevel = .critical
    let running = try await ControlPlane.Server(dataDirectory: directory.path, logger: logger)
      .start()
    let client = InProcessClient(
      api: running.api, user: ManifestDeployer.user, agent: "test", logger: logger)
    do { try await body(client, directory.path) } catch { Issue.record(error) }
    await running.shutdown()
  }

  private func value(of name: String, _ client: any KubernetesClient, namespace: String = "default")
    async -> JSONValue?
  {
    try? await client.get(.configMaps, namespace: namespace, name: name).at("data", "key")
  }

  @Test func aRepeatedKeyOrObjectIsReported() async throws {
    try await withAPI { client, _ in
      let server = try Server(client: client)
      let object = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\n"
      try server.write("a.yaml", "\(object)---\n\(object)data: {key: a, key: b}")
      let message = await server.resync().first { $0.reason == "ManifestTextIgnored" }?.message
      #expect(message?.contains(#"line 8: duplicate key "key""#) == true)
      #expect(message?.contains("a later document replaces") == true)
      #expect(await value(of: "a", client) == "b")
    }
  }

  @Test func filesAreAppliedAndRepairedAndADeletedFileLeavesItsObjects() async throws {
    try await withAPI { client, _ in
      let server = try Server(client: client)
      let secret = "apiVersion: v1\nkind: Secret\nmetadata: {name: s}\nstringData: {a: b}\n"
      try server.write("a.yaml", Self.configMap("a", namespace: "late") + "---\n" + secret)
      try server.write("z/ns.YML", "apiVersion: v1\nkind: Namespace\nmetadata: {name: late}")
      for name in ["skipped.yaml", "skipped.yaml.skip", ".hidden.yaml", "notes.txt"] {
        try server.write(name, "not a manifest")
      }
      #expect(await server.resync().allSatisfy { $0.reason == "AppliedManifest" })
      #expect(await value(of: "a", client, namespace: "late") == "1")
      #expect(await server.resync().isEmpty)

      _ = try await client.patch(
        .configMaps, namespace: "late", name: "a", patch: ["data": ["key": "edited"]], type: .merge,
        subresource: nil)
      try await client.delete(.secrets, namespace: "default", name: "s", options: .init())
      #expect(await server.resync().map(\.message) == [#"Applied 2 object(s) of "a.yaml""#])
      #expect(await value(of: "a", client, namespace: "late") == "1")

      try FileManager.default.removeItem(atPath: server.directory.path + "/a.yaml")
      #expect(await server.resync().isEmpty)
      #expect(await value(of: "a", client, namespace: "late") == "1")
    }
  }

  @Test func serversWithDifferentVersionsOfAFileDoNotFight() async throws {
    try await withAPI { client, _ in
      let (first, second) = (try Server(client: client), try Server(client: client, id: 12))
      let old = Self.configMap("a", "old") + "---\n" + Self.configMap("dropped")
      for server in [first, second] { try server.write("a.yaml", old) }
      await first.resync()
      #expect(await second.resync().isEmpty)

      try first.write("a.yaml", Self.configMap("a", "new"), modified: 1_000)
      await first.resync()
      #expect(await second.resync().map(\.reason) == ["ManifestSuperseded"])
      #expect(await first.resync().map(\.reason) == ["ManifestObjectKept"])
      for server in [first, second] { #expect(await server.resync().isEmpty) }
      #expect(await value(of: "a", client) == "new")
      #expect(await value(of: "dropped", client) == "1")

      try second.write("a.yaml", Self.configMap("a", "new"))
      await second.resync()
      #expect(await first.resync().map(\.reason) == ["PrunedManifest"])

      // A server that restarts with its only copy put back, and a restore onto another server.
      for (id, version) in [(UInt64(11), "restored"), (17, "moved")] {
        let server = try Server(client: client, id: id, members: [id])
        try server.write("a.yaml", Self.configMap("a", version), modified: 1)
        #expect(await server.resync().map(\.reason) == ["AppliedManifest"])
        #expect(await value(of: "a", client) == .string(version))
      }
    }
  }

  @Test func anOldCopyNeitherOverrulesNorDropsObjects() {
    let keys = ["a", "b"].map {
      ManifestKey(apiVersion: "v1", kind: "Pod", namespace: "default", name: $0)
    }
    var record = ManifestRecord(file: "f")
    record.observe("new", objects: keys, on: 1)
    record.observe("old", objects: [keys[0]], on: 2)
    #expect(record.holders == [1] && record.objects == keys)
    record.copies[1] = nil
    record.observe("old", objects: [keys[0]], on: 2)
    #expect(record.holders == [2] && record.dropped.isEmpty)
    record.observe("edited", objects: [keys[1]], on: 2)
    #expect(record.dropped == [keys[0]])
    record.observe("complete", objects: keys, on: 2)
    #expect(record.dropped.isEmpty)
  }

  @Test func droppedObjectsAreDeletedUnlessTheyHoldDataOrHaveMoved() async throws {
    try await withAPI { client, _ in
      let server = try Server(client: client)
      let namespace = "apiVersion: v1\nkind: Namespace\nmetadata: {name: data}\n"
      let maps = ["stays", "dropped", "moved", "owner", "replaced"].map { Self.configMap($0) }
      try server.write("z.yaml", (maps + [namespace]).joined(separator: "---\n"))
      await server.resync()
      let uid = try await client.get(.configMaps, namespace: "default", name: "owner").meta.uid
      _ = try await client.create(
        .persistentVolumeClaims, namespace: "default",
        object: JSONValue(
          parsing: """
            {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "c",
              "ownerReferences": [
                {"apiVersion": "v1", "kind": "ConfigMap", "name": "owner", "uid": "\(uid)"}]},
             "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1"}}}}
            """))

      for (text, reason) in [("", "ManifestObjectKept"), ("a: [", "ApplyManifestFailed")] {
        try server.write("z.yaml", text)
        #expect(await server.resync().map(\.reason) == [reason])
        #expect(await server.resync().isEmpty)
      }
      try await client.delete(.configMaps, namespace: "default", name: "replaced", options: .init())
      _ = try await client.create(
        .configMaps, namespace: "default",
        object: ["apiVersion": "v1", "kind": "ConfigMap", "metadata": ["name": "replaced"]])
      try server.write("z.yaml", maps[0])
      try server.write("a.yaml", maps[2] + "b: [")
      await server.resync()
      #expect(await server.resync().map(\.reason) == ["ManifestObjectKept"])
      #expect(await value(of: "dropped", client) == "1")

      try server.write("a.yaml", maps[2])
      #expect(
        await server.resync().map(\.message) == [
          #"Applied 1 object(s) of "a.yaml""#,
          #"Deleted ConfigMap "dropped", which "z.yaml" no longer has"#,
          #"Kept ConfigMap "owner" (it owns a volume), Namespace "data" (it may hold data), "#
            + #"which "z.yaml" no longer has; use kubectl delete if that is intended"#,
        ])
      let left = try await client.list(.configMaps, namespace: "default", options: .init()).items
      #expect(
        left.map(\.meta.name).filter { $0 != "kube-root-ca.crt" }.sorted()
          == ["moved", "owner", "replaced", "stays"])
    }
  }

  @Test func aDroppedObjectStaysIfOthersMadeOrFilledIt() async throws {
    try await withAPI { client, _ in
      let server = try Server(client: client)
      _ = try await client.create(
        .configMaps, namespace: "default",
        object: ["apiVersion": "v1", "kind": "ConfigMap", "metadata": ["name": "earlier"]])
      for value in ["1", "2"] {
        let maps = ["earlier", "filled", "stays"].map { Self.configMap($0, value) }
        try server.write("a.yaml", maps.joined(separator: "---\n"))
        await server.resync()
      }
      _ = try await client.apply(
        .configMaps, namespace: "default", name: "filled",
        configuration: [
          "apiVersion": "v1", "kind": "ConfigMap", "metadata": ["name": "filled"],
          "data": ["state": "1"],
        ], manager: "operator")
      try server.write("a.yaml", Self.configMap("stays", "2"))
      let reasons = await server.resync().map(\.reason) + server.resync().map(\.reason)
      #expect(reasons == ["ManifestObjectKept"])
      for name in ["earlier", "filled"] { #expect(await value(of: name, client) == "2") }
    }
  }

  @Test func aStrategyChangesAlthoughTheOldOneLeftDefaults() async throws {
    try await withAPI { client, _ in
      let server = try Server(client: client)
      for type in ["RollingUpdate", "Recreate", "RollingUpdate"] {
        try server.write(
          "a.yaml",
          """
          {apiVersion: apps/v1, kind: Deployment, metadata: {name: a}, spec: {
            strategy: {type: \(type)}, selector: {matchLabels: {a: a}},
            template: {metadata: {labels: {a: a}}, spec: {containers: [{name: a, image: a}]}}}}
          """)
        #expect(await server.resync().map(\.reason) == ["AppliedManifest"])
        let deployment = try await client.get(.deployments, namespace: "default", name: "a")
        #expect(AppsV1.Deployment(deployment).spec.strategy.type == type)
      }
    }
  }

  @Test func objectsOfRelease030AreAdoptedAndSecretsLoseDroppedKeys() async throws {
    try await withAPI { client, _ in
      _ = try await client.apply(
        .secrets, namespace: "default", name: "s",
        configuration: [
          "apiVersion": "v1", "kind": "Secret", "stringData": ["a": "1", "b": "2", "c": "3"],
          "metadata": [
            "name": "s", "annotations": ["taffrail.dev/manifest": "2999-01-01T00:00:00Z s.yaml"],
          ],
        ], manager: ManifestApplier.fieldManager)
      let server = try Server(client: client)
      for keys in [["a", "b"], ["a"]] {
        let values = keys.map { "\($0): x" }.joined(separator: ", ")
        try server.write(
          "s.yaml", "apiVersion: v1\nkind: Secret\nmetadata: {name: s}\nstringData: {\(values)}")
        await server.resync()
        let secret = try await client.get(.secrets, namespace: "default", name: "s")
        #expect(secret["data"]?.objectValue?.keys.sorted() == keys)
        // Release 0.3.0 yields to an annotation that sorts after its own.
        #expect(secret.meta.annotation(ManifestAnnotation.source) ?? "" > "9999")
      }
    }
  }

  @Test func hooksDuplicatesAndFightsAreReported() async throws {
    try await withAPI { client, _ in
      let server = try Server(client: client)
      let hook =
        "apiVersion: v1\nkind: ConfigMap\ndata: {key: '1'}\n"
        + "metadata: {name: hook, annotations: {helm.sh/hook: pre-delete}}\n"
      try server.write("a.yaml", hook + "---\n" + Self.configMap("a", "early"), modified: 2_000)
      try server.write("b.yaml", Self.configMap("a"), modified: 1_000)
      #expect(
        await server.resync().map(\.reason)
          == ["AppliedManifest", "ManifestSuperseded", "ManifestHookSkipped"])
      #expect(await value(of: "hook", client) == nil)

      var reasons: [String] = []
      for expected in ["1", "1", "1", "edited", "1"] {
        _ = try await client.apply(
          .configMaps, namespace: "default", name: "a",
          configuration: [
            "apiVersion": "v1", "kind": "ConfigMap", "metadata": ["name": "a"],
            "data": ["key": "edited"],
          ], manager: "operator")
        reasons += await server.resync().filter { $0.message.contains("operator") }.map(\.reason)
        #expect(await value(of: "a", client) == .string(expected))
      }
      #expect(reasons == ["ManifestConflict"])
    }
  }

  @Test(arguments: [("aggregationRule: {}", false), ("", true)])
  func theRulesOfAnAggregatedRoleAreLeftToItsController(line: String, hasRules: Bool) throws {
    let text = "apiVersion: rbac.authorization.k8s.io/v1\nkind: ClusterRole\nmetadata: {name: r}"
    let manifest = try #require(Manifest.parse(Array("\(text)\nrules: []\n\(line)".utf8)).first)
    #expect((ManifestRules.configuration(of: manifest)["rules"] != nil) == hasRules)
  }

  @Test func anEditorCannotClaimAnObjectForAnotherFile() async throws {
    let directory = try TemporaryDirectory()
    var logger = Logger(label: "test")
    logger.logLevel = .critical
    let running = try await ControlPlane.Server(dataDirectory: directory.path, logger: logger)
      .start()
    func client(_ user: UserInfo) -> InProcessClient {
      InProcessClient(api: running.api, user: user, agent: "test", logger: logger)
    }
    let (admin, editor) = (client(ManifestDeployer.user), client(UserInfo(name: "editor")))
    do {
      let server = try Server(client: admin)
      try server.write(
        "a.yaml",
        Self.configMap("a") + """
          ---
          apiVersion: rbac.authorization.k8s.io/v1
          kind: RoleBinding
          metadata: {name: editor}
          roleRef: {kind: ClusterRole, name: edit}
          subjects: [{kind: User, name: editor}]
          """)
      await server.resync()
      // An administrator stands for an editor under an earlier release, which had no protection.
      for (client, manager) in [(editor, ManifestApplier.fieldManager), (admin, "kubectl")] {
        _ = try await client.apply(
          .configMaps, namespace: "default", name: "a",
          configuration: [
            "apiVersion": "v1", "kind": "ConfigMap", "data": ["key": "edited"],
            "metadata": ["name": "a", "annotations": ["taffrail.dev/manifest": "2999 other.yaml"]],
          ], manager: manager)
        #expect(await value(of: "a", admin) == "edited")
        await server.resync()
        #expect(await value(of: "a", admin) == "1")
      }
    } catch { Issue.record(error) }
    await running.shutdown()
  }

  @Test func errorsNameTheFieldOfASecretButNoValue() async throws {
    let mistakes = [
      ("stringData: {password: 8675309}", ".stringData.password: expected string"),
      ("stringData:\n  password:hunter2", ".stringData: expected map"),
      ("stringData: {config: {password: hunter2}}", ".stringData.config: expected string"),
      ("stringData:\n  password: *hunter2", "line 5: unknown anchor"),
      ("stringData:\n  password: {{hunter2}}", "line 5: invalid map key"),
      ("stringData: {'password:hunter2': a}", "a valid config key"),
      ("data: {password: hunter2!}", "base64"), ("password: hunter2", "field not declared"),
      ("type: kubernetes.io/dockerconfigjson\nstringData: {.dockerconfigjson: hunter2}", "data["),
    ]
    try await withAPI { client, _ in
      let server = try Server(client: client)
      for (text, cause) in mistakes {
        try server.write("s.yaml", "apiVersion: v1\nkind: Secret\nmetadata: {name: s}\n\(text)\n")
        let message = await server.resync().map(\.message).joined()
        #expect(message.contains(cause), "\(message)")
        #expect(!message.contains("hunter2") && !message.contains("8675309"), "\(message)")
      }
    }
  }

  @Test func aServerReportsErrorsAsEventsAndAppliesTheRest() async throws {
    try await withAPI { client, data in
      let text = "apiVersion: example.com/v1\nkind: Widget\nmetadata: {name: w}\n---\n"
      try FileManager.default.createDirectory(
        atPath: data + "/manifests", withIntermediateDirectories: true)
      try (text + Self.configMap("a"))
        .write(toFile: data + "/manifests/My_Add on.yaml", atomically: true, encoding: .utf8)
      let event = try await poll("a warning") {
        try await client.list(
          .events, namespace: "kube-system", options: .init(fieldSelector: "type=Warning")
        ).items.first
      }
      #expect(event["reason"] == "ApplyManifestFailed")
      #expect(
        event["message"]?.stringValue?.hasPrefix(
          #"Cannot apply "My_Add on.yaml": Widget "w": example.com/v1 does not serve"#) == true)
      #expect(await value(of: "a", client) == "1")
    }
  }
}
