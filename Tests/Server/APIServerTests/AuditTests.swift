import Foundation
import JSONDocument
import KubernetesCore
import KubernetesSchema
import LogHistory
import NIOHTTP1
import TestSupport
import Testing

@testable import APIRegistry
@testable import APIServer

private func withDirectory(_ body: (String) async throws -> Void) async throws {
  let directory = NSTemporaryDirectory() + "audit-\(UUID().uuidString)"
  try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
  defer { try? FileManager.default.removeItem(atPath: directory) }
  try await body(directory)
}

private func logFile(_ path: String, bytes: Int = 100 << 20, backups: Int = 2, age: Int = 0)
  -> AuditConfiguration.Log
{
  .init(path: path, maximumBytes: bytes, maximumBackups: backups, maximumAgeSeconds: age)
}

@Suite struct AuditBackendTests {
  @Test func theQueueIsBoundedAndKeepsItsOrder() {
    var queue = AuditQueue()
    let events = (0...AuditQueue.maximumEvents).map { Array("\($0)".utf8) }
    #expect(events.count { !queue.append($0) } == 1)
    var taken: [[UInt8]] = []
    while !queue.isEmpty { taken += queue.takeBatch() }
    #expect(taken == Array(events.dropLast()))
    let large = [UInt8](repeating: 0, count: AuditQueue.maximumBytes / 4)
    #expect((0..<5).count { _ in queue.append(large) } == 4)
    #expect(queue.takeBatch().count == 1)
  }

  @Test func twoServersRotateOneFileWithoutLosingEvents() async throws {
    try await withDirectory { directory in
      let log = logFile(directory + "/new/audit.log", bytes: 100, backups: 1000)
      try await withThrowingTaskGroup(of: Void.self) { group in
        for server in 0..<2 {
          group.addTask {
            let sink = AuditFileSink(log)
            for batch in 0..<20 {
              try await sink.write((0..<7).map { Array("\(server) \(batch) \($0)".utf8) })
            }
          }
        }
        try await group.waitForAll()
      }
      var lines: [Substring] = []
      for name in try FileManager.default.contentsOfDirectory(atPath: directory + "/new") {
        let path = "\(directory)/new/\(name)"
        let text = try String(contentsOfFile: path, encoding: .utf8)
        #expect(text.utf8.count <= 100)
        #expect(
          try FileManager.default.attributesOfItem(atPath: path)[.posixPermissions] as? Int == 0o600
        )
        lines += text.split(separator: "\n")
      }
      #expect(lines.count == 280 && Set(lines).count == 280)
      try await AuditFileSink(logFile(log.path, bytes: 100)).write([
        [UInt8](repeating: 65, count: 200)
      ])
      #expect(try FileManager.default.contentsOfDirectory(atPath: directory + "/new").count == 3)
    }
  }

  @Test func onlyRotatedFilesExpire() {
    let backups = AuditBackups(logFile("/logs/audit.log", backups: 3, age: 100))
    let names = [10_000, 150_000, 160_000].map { backups.name(milliseconds: $0) }
    #expect(names[0] == "audit-1970-01-01T00-00-10.000.log")
    let others = [
      "audit.log", "audit-policy.log", "audit-.log", "other-1970-01-01T00-00-10.000.log",
    ]
    #expect(backups.expired(among: others + names, nowMilliseconds: 200_000) == [names[0]])
  }
}

@Suite struct AuditServerTests {
  private static let maps = "/api/v1/namespaces/default/configmaps"

  private struct Log {
    var path: String

    var events: [JSONValue] {
      ((try? String(contentsOfFile: path, encoding: .utf8)) ?? "").split(separator: "\n")
        .compactMap { try? JSONValue(parsing: String($0)) }
    }

    func stages(_ id: String) -> [String] {
      events.filter { $0["auditID"] == .string(id) }.compactMap { $0["stage"]?.stringValue }
    }

    func event(_ id: String, stage: String = "ResponseComplete") async throws -> JSONValue {
      try await eventually("\(stage) of \(id)") { stages(id).contains(stage) }
      return try #require(
        events.first { $0["auditID"] == .string(id) && $0["stage"] == .string(stage) })
    }

    func event(_ response: TestResponse, stage: String = "ResponseComplete") async throws
      -> JSONValue
    {
      #expect(response.headers["audit-id"].count == 1)
      return try await event(try #require(response.headers.first(name: "audit-id")), stage: stage)
    }
  }

  private static func run(_ policy: String, _ body: (TestServer, Log) async throws -> Void)
    async throws
  {
    try await withDirectory { directory in
      try auditPolicyText(policy).write(
        toFile: directory + "/policy", atomically: true, encoding: .utf8)
      let audit = AuditConfiguration(
        policyPath: directory + "/policy", log: logFile(directory + "/log"))
      try await TestServer.run(adjust: { $0.accessFiles.audit = audit }) {
        try await body($0, Log(path: directory + "/log"))
      }
    }
  }

  private static func map(_ name: String, bytes: Int = 1) -> JSONValue {
    [
      "metadata": ["name": .string(name)],
      "data": ["a": .string(String(repeating: "x", count: bytes))],
    ]
  }

  @Test func requestsThatAreRejectedEarlyAreAudited() async throws {
    try await Self.run("rules: [{level: Metadata}]") { server, log in
      let requests: [(rest: String, code: JSONValue)] = [
        ("GET /api/%zz HTTP/1.1", 400), ("GET /api/v1/watch HTTP/1.1", 500),
        ("GET /api?timeout=soon HTTP/1.1", 400), ("OPTIONS * HTTP/1.1", 200),
        ("POST \(Self.maps) HTTP/1.1\r\nContent-Length: 4000000", 413),
        ("POST \(Self.maps) HTTP/1.1\r\nExpect: more", 417),
        ("GET /api HTTP/1.1\r\nA: " + String(repeating: "a", count: 66_000), 431),
      ]
      for (number, request) in requests.enumerated() {
        let stream = try await server.admin.openRaw()
        defer { stream.close() }
        stream.send(Array("\(request.rest)\r\nHost: a\r\nAudit-Id: \(number)\r\n\r\n".utf8))
        let event = try await log.event("\(number)")
        #expect(event.at("responseStatus", "code") == request.code, "\(request.rest)")
        #expect(event.at("user", "groups")?.arrayValue?.contains("system:masters") == true)
        #expect(log.stages("\(number)") == ["RequestReceived", "ResponseComplete"])
      }
      let abandoned = try await server.admin.openRaw()
      let head = "POST \(Self.maps) HTTP/1.1\r\nHost: a\r\nAudit-Id: gone\r\nContent-Length: 9"
      abandoned.send(Array("\(head)\r\nExpect: 100-continue\r\n\r\n".utf8))
      _ = try await abandoned.next()
      abandoned.close()
      #expect(try await log.event("gone").at("responseStatus", "code") == 400)
    }
  }

  @Test func aPolicysMessageAboutASecretIsNotRecorded() async throws {
    try await Self.run("rules: [{level: Metadata}]") { server, log in
      let group = "/apis/admissionregistration.k8s.io/v1/"
      let rule: JSONValue = [
        "apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"],
        "resources": ["secrets"],
      ]
      let spec: JSONValue = [
        "matchConstraints": ["resourceRules": [rule]],
        "validations": [["expression": "false", "messageExpression": "'weak ' + object.data.a"]],
      ]
      try await server.admin.create(
        group + "validatingadmissionpolicies", ["metadata": ["name": "p"], "spec": spec])
      let binding: JSONValue = ["policyName": "p", "validationActions": ["Deny", "Audit"]]
      try await server.admin.create(
        group + "validatingadmissionpolicybindings", ["metadata": ["name": "b"], "spec": binding])
      let secret: JSONValue = ["metadata": ["name": "s"], "data": ["a": "TEVBSw=="]]
      let denied = try await server.admin.send(.POST, "/api/v1/namespaces/default/secrets", secret)
      let event = try await log.event(denied).text
      #expect(denied.message.contains("TEVBSw=="))
      #expect(event.contains("validation_failure") && !event.contains("TEVBSw=="))
    }
  }

  @Test func theErrorOfASecretIsRecordedWithoutItsValues() async throws {
    try await Self.run("rules: [{level: Metadata}]") { server, log in
      let secrets = "/api/v1/namespaces/default/secrets"
      _ = try await server.admin.create(
        secrets, ["metadata": ["name": "s"], "stringData": ["a": "hunter2"]])
      let responses = [
        try await server.admin.apply(
          secrets + "/s", ["apiVersion": "v1", "kind": "Secret", "stringData": ["a": 8_675_309]]),
        try await server.admin.merge(secrets + "/s", ["immutable": "yes"]),
        try await server.admin.send(
          .POST, secrets, bytes: Array(#"{"data":{"a":"hunter2"#.utf8),
          contentType: "application/json"),
      ]
      let values = ["8675309", "hunter2", Base64.encode("hunter2".utf8)]
      for response in responses {
        #expect(values.contains(where: response.text.contains), "\(response.text)")
        let event = try await log.event(response)
        #expect(event.at("responseStatus", "code") == JSONValue(response.status))
        #expect(!values.contains(where: event.text.contains), "\(event.text)")
      }
    }
  }

  @Test func eventsHaveTheStandardAnnotations() async throws {
    try await Self.run("rules: [{level: Request, verbs: [create]}, {level: Metadata}]") {
      server, log in
      func annotations(_ response: TestResponse) async throws -> JSONValue {
        try await log.event(response)["annotations"] ?? [:]
      }
      let (admin, accounts) = (server.admin, "/api/v1/namespaces/default/serviceaccounts")
      #expect(try await annotations(admin.get("/api/v1/endpoints"))["k8s.io/deprecated"] == "true")
      _ = try await admin.create(accounts, ["metadata": ["name": "a"]])
      let issued = try await admin.send(.POST, accounts + "/a/token", ["spec": [:]])
      let token = issued.json.at("status", "token")?.stringValue ?? ""
      let used = try await log.event(
        server.nobody.with("Authorization", "Bearer \(token)").get("/api"))
      let extra: JSONValue = used["user"]?["extra"] ?? .null
      let id = try #require(extra["authentication.kubernetes.io/credential-id"])
      #expect(
        try await annotations(issued)["authentication.kubernetes.io/issued-credential-id"] == id[0])

      let group = "/apis/admissionregistration.k8s.io/v1/"
      let rule: JSONValue = [
        "apiGroups": [""], "apiVersions": ["v1"], "operations": ["*"], "resources": ["configmaps"],
      ]
      _ = try await admin.create(
        group + "validatingadmissionpolicies",
        [
          "metadata": ["name": "p"],
          "spec": [
            "matchConstraints": ["resourceRules": [rule]],
            "auditAnnotations": [
              ["key": "name", "valueExpression": "string(object.metadata.name)"]
            ],
          ],
        ])
      _ = try await admin.create(
        group + "validatingadmissionpolicybindings",
        ["metadata": ["name": "b"], "spec": ["policyName": "p", "validationActions": ["Audit"]]])
      var answer = WebhookTests.patch(#"[{"op":"add","path":"/data/b","value":"c"}]"#)
      answer["auditAnnotations"] = ["note": "seen"]
      try await TestWebhook.run(on: server, { [answer] _ in answer }) { webhook in
        try await WebhookTests.register("MutatingWebhookConfiguration", webhook, server)
        try await WebhookTests.register(
          "ValidatingWebhookConfiguration", nil, server, ["failurePolicy": "Ignore"])
        let created = try await annotations(admin.send(.POST, Self.maps, Self.map("m")))
        let call = "webhook.admission.k8s.io/round_0_index_0"
        #expect(created["p/name"] == "m" && created["w.example.com/note"] == "seen")
        #expect(created["failed-open.validating." + call] == "w.example.com")
        #expect(
          created["mutation." + call]
            == #"{"configuration":"w","webhook":"w.example.com","mutated":true}"#)
        #expect(created["patch." + call]?.stringValue?.contains("/data/b") == true)
        let updated = try await annotations(admin.merge(Self.maps + "/m", ["data": ["b": "d"]]))
        #expect(updated["mutation." + call] != nil && updated["patch." + call] == nil)
      }
    }
  }

  @Test func writesNameTheirRevisions() async throws {
    try await Self.run("rules: [{level: Metadata}]") { server, log in
      func revision(_ response: TestResponse, _ key: String = "revision") async throws -> JSONValue?
      {
        try await log.event(response).at("annotations", "taffrail.dev/\(key)")
      }
      let admin = server.admin.with("X-Forwarded-For", "192.0.2.1, text")
      let created = try await admin.send(.POST, Self.maps, Self.map("a", bytes: 300_000))
      let event = try await log.event(created)
      #expect(try await revision(created) == created.json.at("metadata", "resourceVersion"))
      #expect(
        event["objectRef"]
          == ["resource": "configmaps", "namespace": "default", "name": "a", "apiVersion": "v1"])
      #expect(event["sourceIPs"] == ["192.0.2.1", "127.0.0.1"])
      #expect(event["responseStatus"] == ["metadata": [:], "code": 201])
      #expect(event["requestObject"] == nil && event["responseObject"] == nil)
      #expect(
        log.stages(event["auditID"]?.stringValue ?? "") == ["RequestReceived", "ResponseComplete"])

      #expect(try await revision(admin.get(Self.maps + "/a")) == nil)
      #expect(try await revision(admin.merge(Self.maps + "/a", [:])) == nil)
      #expect(
        try await revision(admin.send(.POST, Self.maps + "?dryRun=All", Self.map("b"))) == nil)
      for name in ["b", "c"] { try await admin.create(Self.maps, Self.map(name)) }
      let one = try await revision(admin.send(.DELETE, Self.maps + "/a"))
      let all = try await admin.send(.DELETE, Self.maps)
      let numbers = [one, try await revision(all, "first-revision"), try await revision(all)]
        .compactMap { $0?.stringValue.flatMap { Int($0) } }
      #expect(numbers.count == 3 && numbers == Set(numbers).sorted())
    }
  }

  @Test func denialsAreAudited() async throws {
    try await Self.run("rules: [{level: Request}]") { server, log in
      let anonymous = try await server.nobody.with("Authorization", "Bearer wrong").get(Self.maps)
      let failed = try await log.event(anonymous, stage: "ResponseStarted")
      #expect(failed["user"] == [:] && failed.at("responseStatus", "reason") == "Unauthorized")

      let forbidden = try await log.event(server.client(of: "ada").get(Self.maps))
      #expect(forbidden.at("impersonatedUser", "username") == "ada")
      #expect(forbidden["user"]?.strings("groups").contains("system:masters") == true)
      #expect(forbidden.at("annotations", "authorization.k8s.io/decision") == "forbid")
      #expect(forbidden.at("responseStatus", "code") == 403)

      // Rejected before its body is read.
      let early = try await server.client(of: "ada").with("Audit-ID", "early")
        .with("Expect", "100-continue").open(
          .POST, Self.maps, bytes: Self.map("a").serialized(), contentType: "application/json")
      defer { early.close() }
      #expect(try await log.event("early").at("responseStatus", "code") == 403)
      #expect(log.stages("early") == ["RequestReceived", "ResponseComplete"])

      try await server.grant("ada", ["create"], on: ["configmaps"])
      let group = "/apis/admissionregistration.k8s.io/v1/"
      let rule: JSONValue = [
        "apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"],
        "resources": ["configmaps"],
      ]
      let spec: JSONValue = [
        "matchConstraints": ["resourceRules": [rule]],
        "validations": [["expression": "false", "message": "never"]],
      ]
      try await server.admin.create(
        group + "validatingadmissionpolicies", ["metadata": ["name": "p"], "spec": spec])
      try await server.admin.create(
        group + "validatingadmissionpolicybindings",
        [
          "metadata": ["name": "b"],
          "spec": ["policyName": "p", "validationActions": ["Deny", "Audit"]],
        ])
      let denied = try await log.event(
        server.client(of: "ada").send(.POST, Self.maps, Self.map("a")))
      func annotation(_ key: String) -> String { denied.at("annotations", key)?.stringValue ?? "" }
      #expect(denied.at("responseStatus", "code") == 422)
      #expect(denied.at("requestObject", "data", "a") == "x" && denied["responseObject"] == nil)
      #expect(annotation("authorization.k8s.io/reason").contains("RBAC: allowed by"))
      #expect(annotation("validation.policy.admission.k8s.io/validation_failure").contains("never"))
    }
  }

  @Test func bodiesAreRecordedAsJSONUpToALimit() async throws {
    try await Self.run("omitManagedFields: true\nrules: [{level: RequestResponse}]") {
      server, log in
      let admin = server.admin
      try await admin.create(Self.maps, Self.map("a"))
      for type in ["application/json", "application/yaml", "application/vnd.kubernetes.protobuf"] {
        let list = try await log.event(admin.with("Accept", type).get(Self.maps))["responseObject"]
        #expect(list?["items"]?[0]?.at("data", "a") == "x", "\(type)")
        #expect(list?.text.contains("managedFields") == false)
      }
      let patched = try await log.event(admin.merge(Self.maps + "/a", ["data": ["a": "y"]]))
      #expect(patched["requestObject"] == ["data": ["a": "y"]])

      try auditPolicyText("rules: [{level: RequestResponse, verbs: [list]}]").write(
        toFile: log.path.dropLast(3) + "policy", atomically: true, encoding: .utf8)
      try await eventually {
        _ = try await admin.get("/api")
        return try await !admin.get("/metrics").text.contains("level_total{level=\"None\"} 0")
      }
      try await admin.create(Self.maps, Self.map("m0", bytes: 1_000_000))
      let compressed = try await admin.with("Accept-Encoding", "gzip").get(Self.maps)
      #expect(compressed.headers["Content-Encoding"] == ["gzip"])
      #expect(try await log.event(compressed).at("responseObject", "items")?.arrayValue?.count == 2)
      for index in 1..<5 {
        try await admin.create(Self.maps, Self.map("m\(index)", bytes: 1_000_000))
      }
      let large = try await admin.get(Self.maps)
      #expect(large.json["items"]?.arrayValue?.count == 6)
      let event = try await log.event(large)
      #expect(event["responseObject"] == nil)
      #expect(event.at("annotations", "audit.k8s.io/truncated") == "true")
    }
  }

  @Test func watchesAndExecCompleteWhenTheyEnd() async throws {
    try await Self.run("omitStages: [RequestReceived]\nrules: [{level: Metadata}]") { server, log in
      let upgrade =
        "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: SPDY/3.1\r\n\r\n"
      try await TestBackend.run(
        keys: (server.keys.api.certificate, server.keys.api.key), { _, _ in Array(upgrade.utf8) }
      ) { kubelet in
        let status: JSONValue = [
          "addresses": [["type": "InternalIP", "address": "127.0.0.1"]],
          "daemonEndpoints": ["kubeletEndpoint": ["Port": JSONValue(kubelet.port)]],
        ]
        try await server.admin.create(
          "/api/v1/nodes", ["metadata": ["name": "n"], "status": status])
        let pods = "/api/v1/namespaces/default/pods"
        let spec: JSONValue = ["nodeName": "n", "containers": [["name": "c", "image": "i"]]]
        try await server.admin.create(pods, ["metadata": ["name": "p"], "spec": spec])
        let requests: [(id: String, head: String, code: JSONValue)] = [
          ("watch", "GET \(pods)?watch=true HTTP/1.1", 200),
          (
            "exec",
            "POST \(pods)/p/exec?command=ls&stdout=1 HTTP/1.1\r\nConnection: Upgrade\r\n"
              + "Upgrade: SPDY/3.1\r\nContent-Length: 0", 101
          ),
        ]
        for (id, head, code) in requests {
          let stream = try await server.admin.openRaw()
          stream.send(Array("\(head)\r\nHost: a\r\nAudit-ID: \(id)\r\n\r\n".utf8))
          #expect(
            try await log.event(id, stage: "ResponseStarted").at("responseStatus", "code") == code)
          #expect(log.stages(id) == ["ResponseStarted"])
          stream.close()
          #expect(try await log.event(id).at("objectRef", "resource") == "pods")
        }
      }
    }
  }

  @Test func failedBackendsDropEventsAndDelayNoRequest() async throws {
    let (statuses, bodies) = (LockedBox(["503 Down", "200 OK"]), LockedBox<[[UInt8]]>([]))
    let answer: TestBackend.Answer = { _, body in
      bodies.value.append(body)
      let status = statuses.value.isEmpty ? "400 Bad" : statuses.value.removeFirst()
      return TestBackend.response("", status: status)
    }
    try await TestBackend.run(answer) { backend in
      let url = "http://127.0.0.1:\(backend.port)/"
      let audit = AuditConfiguration(
        log: logFile("/dev/full"), webhook: .init(path: "webhook") { .init(url: url) })
      try await TestServer.run(adjust: { $0.accessFiles.audit = audit }) { server in
        try await server.admin.create(Self.maps, Self.map("a"))
        try await eventually { bodies.value.count == 2 }
        let list = try JSONValue(parsing: bodies.value[1])
        #expect(bodies.value[0] == bodies.value[1])
        #expect(list["kind"] == "EventList" && list["items"]?[0]?.at("objectRef", "name") == "a")
        for plugin in ["log", "webhook"] {
          try await eventually {
            let line = try await server.admin.get("/metrics").text.split(separator: "\n").first {
              $0.hasPrefix("apiserver_audit_error_total{plugin=\"\(plugin)\"}")
            }
            return line?.hasSuffix(" 0") == false
          }
        }
      }
    }
  }
}
