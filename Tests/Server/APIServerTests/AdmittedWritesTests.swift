import JSONDocument
import NIOHTTP1
import Testing

@testable import APIRegistry
@testable import APIServer

/// What webhooks are shown of a write, and what becomes of what they change.
@Suite struct AdmittedWritesTests {
  private static let core = "/api/v1/namespaces/default"
  private static let everything: JSONValue = [
    ["apiGroups": ["*"], "apiVersions": ["*"], "operations": ["*"], "resources": ["*/*"]]
  ]

  private static func rules(_ resources: JSONValue) -> JSONValue {
    [
      "rules": [
        [
          "apiGroups": ["*"], "apiVersions": ["*"], "operations": ["CREATE", "UPDATE"],
          "resources": resources,
        ]
      ]
    ]
  }

  /// What a review says, without what differs from run to run.
  private static func summary(_ request: JSONValue) -> String {
    let names = ["operation", "name", "namespace"].map { request[$0]?.stringValue ?? "-" }
    let resource = request.at("resource", "resource")?.stringValue ?? ""
    let subresource = request["subResource"]?.stringValue.map { "/" + $0 } ?? ""
    let kind = request.at("kind", "kind")?.stringValue ?? ""
    return ([names[0], resource + subresource, kind] + names[1...]).joined(separator: " ")
  }

  @Test func reviewsShowWhatWasSent() async throws {
    try await TestServer.run { server in
      try await TestWebhook.run(on: server, { _ in ["allowed": true] }) { webhook in
        try await WebhookTests.register("ValidatingWebhookConfiguration", webhook, server)
        try await WebhookTests.register("MutatingWebhookConfiguration", webhook, server)
        let admin = server.admin
        let made = try await admin.send(
          .POST, ObjectTests.path + "?fieldManager=me&dryRun=All",
          ["metadata": ["generateName": "gen-"]])
        #expect(made.status == 201 && made.json.name.hasPrefix("gen-"))
        // Who may change it sees it before the server gives it a name, who judges it sees all.
        let first = try #require(webhook.requests.first)
        #expect(first["name"] == nil && first["namespace"] == "default")
        #expect(first.at("object", "metadata", "name") == nil)
        #expect(first.at("object", "metadata", "uid") == nil)
        #expect(
          first["options"] == [
            "kind": "CreateOptions", "apiVersion": "meta.k8s.io/v1", "dryRun": ["All"],
            "fieldManager": "me",
          ])
        let last = try #require(webhook.requests.last)
        #expect(last.at("object", "metadata", "name")?.stringValue == made.json.name)
        _ = try await admin.send(.POST, ObjectTests.path, ObjectTests.configMap("a"))
        _ = try await admin.send(.DELETE, ObjectTests.path)
        let deletion = try #require(webhook.requests.last)
        #expect(deletion["operation"] == "DELETE" && deletion["name"] == nil)
        #expect(deletion.at("oldObject", "metadata", "name") == "a")
      }
    }
  }

  /// A container that a webhook adds is given what the others were given.
  @Test func whatWebhooksChangeIsPreparedOnceMore() async throws {
    try await TestServer.run(disabledAdmissionPlugins: []) { server in
      let answer = WebhookTests.patch(
        #"[{"op":"add","path":"/spec/containers/1","value":{"name":"added","image":"x:1"}},"#
          + #"{"op":"add","path":"/spec/schedulingGates","value":[{"name":"example.com/g"}]}]"#)
      try await TestWebhook.run(on: server, { _ in answer }) { webhook in
        let admin = server.admin
        for (resource, object) in [
          ("serviceaccounts", ["metadata": ["name": "default"]]),
          (
            "limitranges",
            [
              "metadata": ["name": "r"],
              "spec": ["limits": [["type": "Container", "default": ["memory": "64Mi"]]]],
            ]
          ),
        ] as [(String, JSONValue)] {
          let made = try await admin.send(.POST, Self.core + "/" + resource, object)
          #expect(made.status == 201)
        }
        var rules = Self.rules(["pods"])
        rules["reinvocationPolicy"] = "Never"
        try await WebhookTests.register("MutatingWebhookConfiguration", webhook, server, rules)
        let pod = try await admin.send(.POST, Self.core + "/pods", KindTests.pod("p")).json
        let containers = pod.at("spec", "containers")?.arrayValue ?? []
        #expect(containers.count == 2)
        for container in containers {
          #expect(container["volumeMounts"]?.arrayValue?.count == 1)
          #expect(container.at("resources", "limits", "memory") == "64Mi")
          #expect(container["imagePullPolicy"] == "IfNotPresent")
        }
        #expect(pod.at("status", "qosClass") == "Burstable")
        #expect(pod.at("status", "conditions")?[0]?["reason"] == "SchedulingGated")
        #expect(webhook.requests.count == 1)
      }
    }
  }

  /// A webhook sees a write before the server looks whether it comes too late.
  @Test func staleWritesAreShownAndRefused() async throws {
    try await TestServer.run { server in
      let admin = server.admin
      _ = try await admin.send(.POST, ObjectTests.path, ObjectTests.configMap("a"))
      try await TestWebhook.run(on: server, { _ in ["allowed": true] }) { webhook in
        try await WebhookTests.register("MutatingWebhookConfiguration", webhook, server)
        var stale = ObjectTests.configMap("a")
        stale.set("1", at: "metadata", "resourceVersion")
        #expect(try await admin.send(.PUT, ObjectTests.path + "/a", stale).status == 409)
        #expect(webhook.requests.map(Self.summary) == ["UPDATE configmaps ConfigMap a default"])
      }
    }
  }

  static let misplacements: [(String, Int, String)] = [
    (
      #"[{"op":"replace","path":"/kind","value":"Secret"}]"#, 500,
      "converting (v1.Secret) to (core.ConfigMap): unknown conversion"
    ),
    (
      #"[{"op":"add","path":"/metadata/namespace","value":"other"}]"#, 400,
      "the namespace of the provided object does not match the namespace sent on the request"
    ),
  ]

  @Test(arguments: misplacements)
  func webhooksDoNotMisplace(patch: String, status: Int, message: String) async throws {
    try await TestServer.run { server in
      let answer = WebhookTests.patch(patch)
      try await TestWebhook.run(on: server, { _ in answer }) { webhook in
        try await WebhookTests.register("MutatingWebhookConfiguration", webhook, server)
        let refused = try await server.admin.send(
          .POST, ObjectTests.path, ObjectTests.configMap("a"))
        #expect(refused.status == status && refused.message == message, "\(refused.text)")
      }
    }
  }

  /// What objects are given once they are stored, webhooks don't see yet.
  @Test func reviewsLackWhatComesWithTheStore() async throws {
    try await TestServer.run { server in
      let admin = server.admin
      _ = try await admin.send(
        .POST, Self.core + "/serviceaccounts", ["metadata": ["name": "robot"]])
      try await TestWebhook.run(on: server, { _ in ["allowed": true] }) { webhook in
        try await WebhookTests.register(
          "ValidatingWebhookConfiguration", webhook, server, ["rules": Self.everything])
        let job: JSONValue = [
          "metadata": ["name": "j"],
          "spec": ["template": ["spec": KindTests.pod("p")["spec"] ?? [:]]],
        ]
        var once = job
        once.set("Never", at: "spec", "template", "spec", "restartPolicy")
        let made = try await admin.send(.POST, "/apis/batch/v1/namespaces/default/jobs", once)
        #expect(made.json.labels["batch.kubernetes.io/job-name"] == "j", "\(made.text)")
        func shown(_ kind: JSONValue) -> JSONValue? {
          webhook.requests.last { $0.at("kind", "kind") == kind }?["object"]
        }
        #expect(shown("Job")?.name == "j" && shown("Job")?.at("metadata", "labels") == nil)
        _ = try await admin.send(.POST, Self.core + "/serviceaccounts/robot/token", [:])
        #expect(shown("TokenRequest")?["status"] == ["token": "", "expirationTimestamp": .null])
      }
    }
  }

  @Test func webhooksDoNotRename() async throws {
    try await TestServer.run { server in
      let admin = server.admin
      _ = try await admin.send(.POST, ObjectTests.path, ObjectTests.configMap("a"))
      let answer = WebhookTests.patch(#"[{"op":"replace","path":"/metadata/name","value":"b"}]"#)
      try await TestWebhook.run(on: server, { _ in answer }) { webhook in
        try await WebhookTests.register("MutatingWebhookConfiguration", webhook, server)
        let renamed = try await admin.send(
          .PATCH, ObjectTests.path + "/a", ["data": ["k": "v"]],
          contentType: "application/merge-patch+json")
        #expect(renamed.status == 422, "\(renamed.message)")
      }
    }
  }

  /// What is sent to a subresource is reviewed as what it is, and what the server does of it is not.
  @Test func subresourcesAreReviewedAsWhatIsSent() async throws {
    try await TestServer.run { server in
      let admin = server.admin
      let bound = KindTests.pod("b")
      for (path, object) in [
        (
          "/api/v1/nodes",
          [
            "metadata": [
              "name": "n",
              "labels": ["topology.kubernetes.io/zone": "z", "topology.kubernetes.io/region": "r"],
            ]
          ]
        ), (Self.core + "/pods", bound), (Self.core + "/pods", KindTests.pod("c")),
        (Self.core + "/serviceaccounts", ["metadata": ["name": "robot"]]),
      ] as [(String, JSONValue)] {
        #expect(try await admin.send(.POST, path, object).status == 201)
      }
      try await TestWebhook.run(
        on: server,
        { request in
          request["subResource"] == "eviction" && request["name"] == "c"
            ? ["allowed": false, "status": ["message": "it stays"]] : ["allowed": true]
        }
      ) { webhook in
        try await WebhookTests.register(
          "ValidatingWebhookConfiguration", webhook, server, ["rules": Self.everything])
        let requests: [(String, JSONValue, Int)] = [
          (
            "pods/b/binding",
            ["metadata": ["name": "b"], "target": ["name": "n", "kind": "Node"]], 201
          ),
          ("pods/b/eviction", ["metadata": ["name": "b"]], 201),
          ("pods/c/eviction", ["metadata": ["name": "c"]], 400),
          ("serviceaccounts/robot/token", [:], 201),
        ]
        for (path, object, status) in requests {
          let done = try await admin.send(.POST, Self.core + "/" + path, object)
          #expect(done.status == status, "\(path): \(done.message)")
        }
        // The server itself may write the status of something meanwhile.
        let asked = webhook.requests.filter { $0["namespace"] == "default" }
        #expect(
          asked.filter { $0["subResource"] != nil }.map(Self.summary) == [
            "CREATE pods/binding Binding b default", "CREATE pods/eviction Eviction b default",
            "CREATE pods/eviction Eviction c default",
            "CREATE serviceaccounts/token TokenRequest robot default",
          ])
        let labels: JSONValue = [
          "topology.kubernetes.io/zone": "z", "topology.kubernetes.io/region": "r",
        ]
        #expect(asked.first?.at("object", "metadata", "labels") == labels)
      }
    }
  }

  @Test func aPodSaysWhereItsNodeIs() async throws {
    try await TestServer.run { server in
      let admin = server.admin
      _ = try await admin.send(
        .POST, "/api/v1/nodes",
        ["metadata": ["name": "n", "labels": ["topology.kubernetes.io/zone": "z", "a": "b"]]])
      _ = try await admin.send(.POST, Self.core + "/pods", KindTests.pod("p"))
      let bound = try await admin.send(
        .POST, Self.core + "/pods/p/binding",
        ["metadata": ["name": "p"], "target": ["name": "n", "kind": "Node"]])
      #expect(bound.status == 201)
      let pod = try await admin.get(Self.core + "/pods/p").json
      #expect(pod.at("spec", "nodeName") == "n")
      #expect(pod.labels["topology.kubernetes.io/zone"] == "z" && pod.labels["a"] == nil)
    }
  }

  /// The controller that makes default accounts may be a moment later than the first pod.
  @Test func theDefaultAccountIsWaitedFor() async throws {
    try await TestServer.run(disabledAdmissionPlugins: []) { server in
      let admin = server.admin
      async let made = admin.send(.POST, Self.core + "/pods", KindTests.pod("p"))
      try await Task.sleep(nanoseconds: 200_000_000)
      let account: JSONValue = ["metadata": ["name": "default"]]
      #expect(try await admin.send(.POST, Self.core + "/serviceaccounts", account).status == 201)
      #expect(try await made.status == 201)
      var pod = KindTests.pod("q")
      pod.set("none", at: "spec", "serviceAccountName")
      let refused = try await admin.send(.POST, Self.core + "/pods", pod)
      #expect(refused.status == 403)
      #expect(refused.message.hasSuffix("serviceaccount \"none\" not found"))
    }
  }
}
