import Foundation
import JSONDocument
import TestSupport
import Testing

@testable import ClusterHarness

/// The log commands and the history API on a real server, with nothing but a kubeconfig.
@Suite(.needsRunner) struct HistoryAPITests {
  private static let api: String = "/apis/history.taffrail.dev/v1alpha1"
  private static let rbac: String = "/apis/rbac.authorization.k8s.io/v1"

  private struct Fixture {
    let folder: TemporaryDirectory
    let server: Standalone
    var admin: String { folder.path + "/kubeconfig" }

    init() async throws {
      folder = try TemporaryDirectory()
      server = try await Standalone.start(folder.path)
    }

    /// Sends a write and returns its revision.
    @discardableResult
    func send(_ method: String, _ path: String, _ body: JSONValue = [:], cause: String = "0")
      async throws -> String
    {
      let response = try await server.client.request(
        method, path, body: body.serialized(),
        contentType: method == "PATCH" ? "application/merge-patch+json" : "application/json",
        headers: ["Taffrail-Cause: \(cause)"])
      try #require(response.status < 300, "\(response)")
      return response.json.at("metadata", "resourceVersion")?.stringValue ?? ""
    }

    @discardableResult
    func create(_ path: String, _ name: String, _ body: JSONValue = [:], cause: String = "0")
      async throws -> String
    {
      var body = body
      body.set(.string(name), at: "metadata", "name")
      return try await send("POST", path, body, cause: cause)
    }

    /// Binds a ClusterRole to the service account `default/tenant` in namespace `team`.
    func bind(_ role: String) async throws {
      try await create(
        rbac + "/namespaces/team/rolebindings", role,
        [
          "roleRef": ["kind": "ClusterRole", "name": .string(role)],
          "subjects": [["kind": "ServiceAccount", "name": "tenant", "namespace": "default"]],
        ])
    }

    /// Creates that service account; returns its client and its kubeconfig for namespace `team`.
    func tenant() async throws -> (APIClient, String) {
      let accounts = "/api/v1/namespaces/default/serviceaccounts"
      try await create(accounts, "tenant")
      let response = try await server.client.post(accounts + "/tenant/token", #"{"spec":{}}"#)
      let token = try #require(response.json.at("status", "token")?.stringValue)
      let path = folder.path + "/tenant"
      try """
      current-context: c
      contexts: [{name: c, context: {cluster: c, user: u, namespace: team}}]
      users: [{name: u, user: {token: \(token)}}]
      clusters:
      - name: c
        cluster: {server: "https://127.0.0.1:\(server.client.port)", certificate-authority: pki/ca.crt}
      """.write(toFile: path, atomically: true, encoding: .utf8)
      return (APIClient(port: server.client.port, token: token), path)
    }
  }

  private func log(_ command: String, _ kubeconfig: String) async throws -> ProcessEnd {
    try await runTaffrail(
      ["log"] + command.split(separator: " ").map(String.init),
      environment: ["KUBECONFIG": kubeconfig])
  }

  @Test func aUserOfOneNamespaceSeesNothingOfAnother() async throws {
    let cluster = try await Fixture()
    defer { cluster.server.process.signal(SIGKILL) }
    let (client, tenant) = try await cluster.tenant()
    let (team, other) = ("/api/v1/namespaces/team", "/api/v1/namespaces/classified")
    // An earlier namespace with the same name.
    try await cluster.create("/api/v1/namespaces", "team")
    let earlier = try await cluster.create(team + "/configmaps", "classified")
    try await cluster.send("DELETE", team + "/configmaps/classified")
    try await cluster.send("DELETE", team)
    var finalized = try await cluster.server.client.get(team).json
    finalized["spec"] = [:]
    try await cluster.send("PUT", team + "/finalize", finalized)
    for name in ["team", "classified"] { try await cluster.create("/api/v1/namespaces", name) }
    try await cluster.create(
      Self.rbac + "/clusterroles", "reader",
      [
        "rules": [
          ["verbs": ["get", "list"], "apiGroups": [""], "resources": ["configmaps", "secrets"]]
        ]
      ])
    try await cluster.bind("reader")
    try await log("list", tenant).expect("forbidden", "taffrail:history-reader")
    try await cluster.bind("taffrail:history-reader")

    let labelled: JSONValue = ["metadata": ["labels": ["app": "web"]]]
    let root = try await cluster.create(team + "/configmaps", "root", labelled)
    let hidden = try await cluster.create(
      other + "/configmaps", "classified", labelled, cause: root)
    let unlisted = try await cluster.create(team + "/serviceaccounts", "classified", cause: hidden)
    let leaf = try await cluster.create(team + "/configmaps", "leaf", cause: unlisted)
    let password = Data("hunter2!".utf8).base64EncodedString()
    let lastApplied: JSONValue = ["kubectl.kubernetes.io/last-applied-configuration": "\(password)"]
    let secret = try await cluster.create(
      team + "/secrets", "s",
      ["data": ["k": "\(password)"], "metadata": ["annotations": lastApplied]])

    let commands: [(command: String, status: Int32, expected: String)] = [
      ("list -o wide --internal", 0, "configmaps/team/leaf"),
      ("list -A -l app=web -o json", 0, "configmaps/team/root"),
      ("why cm/leaf", 0, "\(unlisted)  (hidden"), ("why cm leaf -o json", 0, "team/root"),
      ("effects \(root)", 0, "configmaps/team/leaf"), ("diff 1 -A", 0, "created secrets/team/s"),
      ("stats", 0, "events      3\n"), ("at \(leaf) get cm -A", 0, "leaf"),
      ("at \(earlier) get cm", 0, "No resources found"), ("at \(leaf) get sa", 1, "may not list"),
      ("blame secret/s --show-secrets", 0, "stay redacted"),
      ("show \(secret) -o json --show-secrets", 0, "(redacted)"),
      ("show \(hidden)", 1, "no event has"), ("effects \(earlier)", 1, "no event has"),
    ]
    for (command, status, expected) in commands {
      let end = try await log(command, tenant)
      end.expect(expected, status: status)
      #expect(!end.output.contains("classified") && !end.output.contains(password), "\(end)")
    }
    let key = "key=configmaps/classified/classified"
    for path in [
      "changes?values=true&internal=true&secrets=true", "changes?\(key)", "objects?secrets=true",
      "objects/latest?\(key)", "objects?limit=1", "counts/changes", "changes/\(unlisted)",
      "changes/\(hidden)/causes", "changes/\(leaf)/causes", "definitions",
      "changes?watch=true&after=1&values=true&timeoutSeconds=1",
    ] {
      let response = try await client.get("\(Self.api)/namespaces/team/\(path)")
      let body = response.body
      let namesHidden = [key, "/\(unlisted)", "/\(hidden)/"].contains { path.contains($0) }
      #expect(response.status == 200 || namesHidden && response.status == 404, "\(path): \(body)")
      #expect(!body.contains("classified") && !body.contains(password), "\(body)")
      for scope in ["", "/namespaces/classified"] {
        try await client.get("\(Self.api)\(scope)/\(path)").expectStatus(403, "Forbidden")
      }
    }
    try await cluster.bind("taffrail:history-secret-reader")
    try await log("show \(secret) --show-secrets", tenant).expect(password, status: 0)
    let unasked = try await log("show \(secret)", tenant)
    unasked.expect("(redacted)", status: 0)
    #expect(!unasked.output.contains(password))
    try await log("why cm/leaf -n team", cluster.admin).expect("classified/classified", status: 0)
    try await cluster.server.process.stop()
  }

  @Test func commandsFollowKubectlsHabits() async throws {
    let cluster = try await Fixture()
    defer { cluster.server.process.signal(SIGKILL) }
    let following = try ServerProcess(["log", "list", "cm", "-f", "--kubeconfig", cluster.admin])
    defer { following.signal(SIGKILL) }
    let definitions = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
    let version: JSONValue = [
      "name": "v1", "served": true, "storage": true,
      "schema": [
        "openAPIV3Schema": ["type": "object", "x-kubernetes-preserve-unknown-fields": true]
      ],
      "additionalPrinterColumns": [["name": "Color", "type": "string", "jsonPath": ".color"]],
    ]
    let names: JSONValue = [
      "plural": "widgets", "kind": "Widget", "shortNames": ["wg"], "categories": ["all"],
    ]
    try await cluster.create(
      definitions, "widgets.example.com",
      [
        "spec": [
          "group": "example.com", "scope": "Namespaced", "names": names, "versions": [version],
        ]
      ])
    let widgets = "/apis/example.com/v1/namespaces/default/widgets"
    try await eventually { try await cluster.server.client.get(widgets).status == 200 }
    let created = try await cluster.create(
      widgets, "w", ["apiVersion": "example.com/v1", "kind": "Widget", "color": "red"])
    let patched = try await cluster.send("PATCH", widgets + "/w", ["color": "blue\u{1B}[2J"])
    try await cluster.send("DELETE", definitions + "/widgets.example.com")
    try await eventually {
      try await cluster.server.client.get(definitions + "/widgets.example.com").status == 404
    }
    let commands: [(command: String, status: Int32, expected: String)] = [
      ("at \(created) get wg", 0, "COLOR"), ("at \(patched) get all", 0, "widget.example.com/w"),
      ("at 0 seconds ago get svc kubernetes", 0, "UTC the revision was"),
      ("list Widget w --tail 2", 0, "color red→blue"), ("why widgets.example.com/w", 0, "removed"),
      ("list --object widgets/default", 0, "widgets/default/w"),
      ("blame wg/w", 0, #"color: "blue\u001b[2J""#), ("show \(patched)", 0, "- color: red"),
      ("diff \(created) \(patched) wg", 0, #"color: "red" → "blue"#),
      ("diff 1h ns", 0, "created namespaces/default"),
      ("list gadgets", 64, "unknown resource"), ("list -l =", 64, "invalid label selector"),
      ("diff \(patched) \(created)", 64, "swap them"), ("at 99999 get po", 1, "not in this log"),
    ]
    for (command, status, expected) in commands {
      let end = try await log(command, cluster.admin)
      end.expect(expected, status: status)
      #expect(!end.output.contains("\u{1B}"), "\(end)")
    }
    try await following.printed("REVISION")
    try await cluster.create("/api/v1/namespaces/default/configmaps", "followed")
    try await following.printed("configmaps/default/followed")

    let client = cluster.server.client
    #expect(try await client.get("/apis").body.contains("history.taffrail.dev/v1alpha1"))
    #expect(try await client.get(Self.api).body.contains("changes/causes"))
    let huge = UInt64.max
    for (path, code) in [
      ("changes?limit=x", 400), ("changes?after=\(huge)&continue=\(huge)&limit=\(huge)", 200),
      ("changes?newestFirst=true&continue=0", 200), ("changes/\(huge)/effects", 404),
      ("changes/0", 404), ("objects?continue=x", 400), ("objects/latest?key=/", 200),
      ("objects/1", 400), ("moments/never", 400), ("moments/1970-01-01T00:00:00Z", 410),
      ("counts/changes?bucketMilliseconds=\(huge)", 200), ("things", 404), ("moments", 405),
    ] {
      #expect(try await client.get("\(Self.api)/\(path)").status == code, "\(path)")
    }
    let remote = try await log("list all -o json", cluster.admin).output
    try await cluster.server.process.stop()
    #expect(try await log("list all -o json --data \(cluster.server.store)", "").output == remote)
  }
}
