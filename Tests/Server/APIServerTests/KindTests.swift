import JSONDocument
import KubernetesCore
import NIOHTTP1
import Testing

@testable import APIRegistry
@testable import APIServer

@Suite struct KindTests {
  private static let core = "/api/v1/namespaces/default"

  static func service(_ name: String, _ spec: JSONValue = [:]) -> JSONValue {
    var spec = spec
    if spec["ports"] == nil { spec["ports"] = [["port": 80]] }
    return [
      "apiVersion": "v1", "kind": "Service", "metadata": ["name": .string(name)], "spec": spec,
    ]
  }

  static func pod(_ name: String, node: String? = nil) -> JSONValue {
    var spec: JSONValue = ["containers": [["name": "c", "image": "example.com/app:1"]]]
    if let node { spec["nodeName"] = .string(node) }
    return [
      "apiVersion": "v1", "kind": "Pod", "metadata": ["name": .string(name)], "spec": spec,
    ]
  }

  @Test func noTwoServicesShareAnAddressAlsoAcrossServers() async throws {
    // A range of 14 addresses, of which the kubernetes Service has the first and DNS the tenth.
    try await TestServer.run(serviceRange: "10.96.0.0/28") { server in
      let second = try await TestServer.start(
        keys: server.keys, store: server.replica, serviceRange: "10.96.0.0/28")
      let clients = [server.admin, server.admin.at(second)]
      let addresses = try await withThrowingTaskGroup(of: JSONValue.self) { group in
        for index in 0..<12 {
          group.addTask {
            try await clients[index % 2].send(
              .POST, Self.core + "/services", Self.service("s\(index)", ["type": "NodePort"])
            ).json
          }
        }
        var found: [JSONValue] = []
        for try await service in group { found.append(service) }
        return found
      }
      let ips = addresses.compactMap { $0.at("spec", "clusterIP")?.stringValue }
      #expect(ips.count == 12)
      #expect(Set(ips).count == 12 && !ips.contains("10.96.0.10"))
      let dns = try await server.admin.get("/api/v1/namespaces/kube-system/services/kube-dns")
      #expect(dns.json.at("spec", "clusterIP") == "10.96.0.10")
      let ports = addresses.compactMap { $0.at("spec", "ports")?[0]?["nodePort"]?.intValue }
      #expect(Set(ports).count == 12)
      #expect(ports.allSatisfy { (30000...32767).contains($0) })
      let full = try await server.admin.send(
        .POST, Self.core + "/services", Self.service("more"))
      #expect(full.status == 500)
      #expect(full.message.contains("range is full"))
      try await Self.aSecondRangeServesOnceItIsReady(server.admin)
      _ = try await server.admin.send(.DELETE, Self.core + "/services/s0")
      let next = try await server.admin.send(
        .POST, Self.core + "/services", Self.service("more"))
      #expect(next.status == 201)
      let taken = try await server.admin.send(
        .POST, Self.core + "/services",
        Self.service("again", ["clusterIP": .string(ips.first ?? "")]))
      #expect(taken.status == 422)
      await second.shutdown()
    }
  }

  /// The first range is full already.
  private static func aSecondRangeServesOnceItIsReady(_ admin: TestClient) async throws {
    let ranges = "/apis/networking.k8s.io/v1/servicecidrs"
    let made = try await admin.send(
      .POST, ranges,
      [
        "apiVersion": "networking.k8s.io/v1", "kind": "ServiceCIDR",
        "metadata": ["name": "more"], "spec": ["cidrs": ["10.97.3.0/30"]],
      ])
    #expect(made.status == 201)
    let wanted = service("second", ["clusterIP": "10.97.3.2"])
    for (isReady, status) in [("False", 422), ("True", 201)] {
      var range = made.json
      range["metadata"]?["resourceVersion"] = nil
      range["status"] = [
        "conditions": [
          [
            "type": "Ready", "status": .string(isReady), "reason": "", "message": "",
            "lastTransitionTime": "2026-01-01T00:00:00Z",
          ]
        ]
      ]
      #expect(try await admin.send(.PUT, ranges + "/more/status", range).status == 200)
      #expect(try await admin.send(.POST, core + "/services", wanted).status == status)
    }
    let last = try await admin.send(.POST, core + "/services", service("last"))
    #expect(last.json.at("spec", "clusterIP") == "10.97.3.1")
    let full = try await admin.send(.POST, core + "/services", service("none"))
    #expect(full.message.contains("range is full"))
    // Its status is written with the rest, too.
    let cleared = try await admin.send(
      .PATCH, ranges + "/more", ["status": ["conditions": .null]],
      contentType: "application/merge-patch+json")
    #expect(cleared.status == 200)
    #expect(cleared.json.at("status", "conditions") == nil)
  }

  @Test func aPortsErrorMayBeEmpty() async throws {
    try await TestServer.run { server in
      let path = "/apis/networking.k8s.io/v1/namespaces/default/ingresses"
      let ingress: JSONValue = [
        "apiVersion": "networking.k8s.io/v1", "kind": "Ingress", "metadata": ["name": "i"],
        "spec": ["defaultBackend": ["service": ["name": "s", "port": ["number": 80]]]],
      ]
      #expect(try await server.admin.send(.POST, path, ingress).status == 201)
      let port: JSONValue = ["port": 80, "protocol": "TCP", "error": ""]
      let status = try await server.admin.send(
        .PATCH, path + "/i/status",
        ["status": ["loadBalancer": ["ingress": [["ip": "192.0.2.1", "ports": [port]]]]]],
        contentType: "application/merge-patch+json")
      let entry = status.json.at("status", "loadBalancer", "ingress")?[0]
      #expect(entry?["ports"]?[0]?["error"] == "")
    }
  }

  @Test func aBoundPodEndsGracefully() async throws {
    try await TestServer.run { server in
      let admin = server.admin
      let free = try await admin.send(.POST, Self.core + "/pods", Self.pod("free"))
      #expect(free.status == 201)
      #expect(free.json.at("status", "phase") == "Pending")
      _ = try await admin.send(.DELETE, Self.core + "/pods/free")
      #expect(try await admin.get(Self.core + "/pods/free").status == 404)

      _ = try await admin.send(.POST, Self.core + "/pods", Self.pod("bound"))
      let binding: JSONValue = [
        "apiVersion": "v1", "kind": "Binding", "metadata": ["name": "bound"],
        "target": ["kind": "Node", "name": "n1"],
      ]
      let bound = try await admin.send(.POST, Self.core + "/pods/bound/binding", binding)
      #expect(bound.status == 201)
      let placed = try await admin.get(Self.core + "/pods/bound")
      #expect(placed.json.at("metadata", "generation") == 1)
      #expect(
        try await admin.send(.POST, Self.core + "/pods/bound/binding", binding).status == 409)
      let deleted = try await admin.send(.DELETE, Self.core + "/pods/bound")
      #expect(deleted.json.isBeingDeleted)
      #expect(deleted.json.at("metadata", "deletionGracePeriodSeconds") == 30)
      #expect(try await admin.get(Self.core + "/pods/bound").status == 200)
      _ = try await admin.send(
        .DELETE, Self.core + "/pods/bound", ["gracePeriodSeconds": 0])
      #expect(try await admin.get(Self.core + "/pods/bound").status == 404)
    }
  }

  @Test func aPodThatRunsNowhereHasNoOutput() async throws {
    try await TestServer.run { server in
      let admin = server.admin
      _ = try await admin.send(.POST, Self.core + "/pods", Self.pod("a"))
      let logs = try await admin.get(Self.core + "/pods/a/log")
      #expect(logs.status == 204 && logs.body.isEmpty)
      let wrong = try await admin.get(Self.core + "/pods/a/log?container=nope")
      #expect(wrong.status == 400)
    }
  }

  @Test func logsSayWhyAContainerHasNotBegun() {
    func waiting(_ reason: String) -> String? {
      let status: JSONValue = ["name": "c", "state": ["waiting": ["reason": .string(reason)]]]
      return PodLogHandler.waiting(
        "c", in: ["metadata": ["name": "a"], "status": ["containerStatuses": [status]]])
    }
    let start = "container \"c\" in pod \"a\" is waiting to start: "
    #expect(waiting("ContainerCreating") == start + "ContainerCreating")
    #expect(waiting("ImagePullBackOff") == start + "trying and failing to pull image")
    #expect(PodLogHandler.waiting("c", in: Self.pod("a")) == nil)
  }

  @Test func aNamespaceTakesNothingNewWhileItGoes() async throws {
    try await TestServer.run { server in
      let admin = server.admin
      let missing = try await admin.send(
        .POST, "/api/v1/namespaces/none/configmaps", ObjectTests.configMap("a"))
      #expect(missing.status == 404)
      #expect(missing.message == "namespaces \"none\" not found")
      let made = try await admin.send(
        .POST, "/api/v1/namespaces",
        ["apiVersion": "v1", "kind": "Namespace", "metadata": ["name": "n"]])
      #expect(made.json.at("spec", "finalizers") == ["kubernetes"])
      #expect(made.json.labels == ["kubernetes.io/metadata.name": "n"])
      let going = try await admin.send(.DELETE, "/api/v1/namespaces/n")
      #expect(going.json.at("status", "phase") == "Terminating")
      #expect(going.json.at("metadata", "deletionGracePeriodSeconds") == nil)
      let refused = try await admin.send(
        .POST, "/api/v1/namespaces/n/configmaps", ObjectTests.configMap("a"))
      #expect(refused.status == 403)
      #expect(refused.message.contains("because it is being terminated"))
      var last = going.json
      last["spec"] = [:]
      let finalized = try await admin.send(.PUT, "/api/v1/namespaces/n/finalize", last)
      #expect(finalized.status == 200)
      #expect(try await admin.get("/api/v1/namespaces/n").status == 404)
      let kept = try await admin.send(.DELETE, "/api/v1/namespaces/default")
      #expect(kept.status == 403)
    }
  }

  @Test func aControllersPodsOfOneTemplateUseTheSpecCache() async throws {
    try await TestServer.run(disabledAdmissionPlugins: []) { server in
      _ = try await server.admin.send(
        .POST, Self.core + "/serviceaccounts",
        ["apiVersion": "v1", "kind": "ServiceAccount", "metadata": ["name": "default"]])
      let api = server.api.inProcess(as: UserInfo(name: "a", groups: ["system:masters"]))
      var pod = Self.pod("template")
      var specs: [JSONValue?] = []
      for name: JSONValue in ["a", "b", "c"] {
        pod.set(name, at: "metadata", "name")
        specs.append(try await api.create(pod, in: .init(.pods, namespace: "default"))["spec"])
      }
      // Without the cache, each token volume has its own random name.
      #expect(specs[0]?["volumes"]?.arrayValue?.count == 1)
      #expect(specs.allSatisfy { $0 == specs[0] })
    }
  }

  @Test func podsGetATokenOfTheirAccount() async throws {
    try await TestServer.run(disabledAdmissionPlugins: []) { server in
      let admin = server.admin
      let refused = try await admin.send(.POST, Self.core + "/pods", Self.pod("early"))
      #expect(refused.status == 403)
      _ = try await admin.send(
        .POST, Self.core + "/serviceaccounts",
        ["apiVersion": "v1", "kind": "ServiceAccount", "metadata": ["name": "default"]])
      let pod = try await admin.send(.POST, Self.core + "/pods", Self.pod("a"))
      #expect(pod.status == 201)
      #expect(pod.json.at("spec", "serviceAccountName") == "default")
      let volume = pod.json.at("spec", "volumes")?[0]
      #expect(volume?["name"]?.stringValue?.hasPrefix("kube-api-access-") == true)
      let mount = pod.json.at("spec", "containers")?[0]?["volumeMounts"]?[0]
      #expect(mount?["name"] == volume?["name"])
      let keys = pod.json.at("spec", "tolerations")?.arrayValue?.compactMap {
        $0["key"]?.stringValue
      }
      #expect(keys == ["node.kubernetes.io/not-ready", "node.kubernetes.io/unreachable"])
    }
  }

  @Test func scaleChangesTheReplicasOnly() async throws {
    try await TestServer.run { server in
      let admin = server.admin
      let path = "/apis/apps/v1/namespaces/default/deployments"
      let created = try await admin.send(
        .POST, path,
        [
          "apiVersion": "apps/v1", "kind": "Deployment", "metadata": ["name": "d"],
          "spec": [
            "replicas": 3, "selector": ["matchLabels": ["a": "b"]],
            "template": [
              "metadata": ["labels": ["a": "b"]],
              "spec": ["containers": [["name": "c", "image": "example.com/app:1"]]],
            ],
          ],
        ])
      #expect(created.status == 201)
      let scale = try await admin.get(path + "/d/scale")
      #expect(scale.json["kind"] == "Scale")
      #expect(scale.json.at("spec", "replicas") == 3)
      #expect(scale.json.at("status", "selector") == "a=b")
      let patched = try await admin.send(
        .PATCH, path + "/d/scale", ["spec": ["replicas": 5]],
        contentType: "application/merge-patch+json")
      #expect(patched.status == 200)
      let renamed = try await admin.send(
        .PATCH, path + "/d/scale", ["kind": "Other"], contentType: "application/merge-patch+json")
      #expect(renamed.status == 422)
      let unversioned = try await admin.send(
        .PATCH, path + "/d", ["apiVersion": .null], contentType: "application/merge-patch+json")
      #expect(unversioned.status == 400)
      let read = try await admin.get(path + "/d")
      #expect(read.json.at("spec", "replicas") == 5)
      #expect(read.json.at("metadata", "generation") == 2)
      let status = try await admin.send(
        .PATCH, path + "/d/status", ["status": ["replicas": 5], "spec": ["replicas": 9]],
        contentType: "application/merge-patch+json")
      #expect(status.json.at("spec", "replicas") == 5)
      #expect(status.json.at("status", "replicas") == 5)
      #expect(status.json.at("metadata", "generation") == 2)
    }
  }

  @Test func bodiesOfSubresourcesMayLeaveOutTheirKind() async throws {
    try await TestServer.run { server in
      let admin = server.admin
      let web: JSONValue = [
        "metadata": ["name": "web"],
        "spec": [
          "replicas": 1, "selector": ["matchLabels": ["a": "b"]],
          "template": [
            "metadata": ["labels": ["a": "b"]],
            "spec": ["containers": [["name": "c", "image": "example.com/app:1"]]],
          ],
        ],
      ]
      let deployments = "/apis/apps/v1/namespaces/default/deployments"
      for name in ["a", "b", "c"] {
        #expect(try await admin.send(.POST, Self.core + "/pods", Self.pod(name)).status == 201)
      }
      #expect(try await admin.send(.POST, deployments, web).status == 201)
      let account: JSONValue = ["metadata": ["name": "robot"]]
      #expect(
        try await admin.send(.POST, Self.core + "/serviceaccounts", account).status == 201)
      let target: JSONValue = ["name": "n", "kind": "Node"]
      let cases: [(HTTPMethod, String, JSONValue, version: String, kind: String)] = [
        (
          .PUT, deployments + "/web/scale",
          ["metadata": ["name": "web"], "spec": ["replicas": 4]], "autoscaling/v1", "Scale"
        ),
        (
          .POST, Self.core + "/serviceaccounts/robot/token",
          ["spec": ["expirationSeconds": 900]], "authentication.k8s.io/v1", "TokenRequest"
        ),
        (
          .POST, Self.core + "/pods/a/binding",
          ["metadata": ["name": "a"], "target": target], "v1", "Binding"
        ),
        (
          .POST, Self.core + "/bindings", ["metadata": ["name": "b"], "target": target], "v1",
          "Binding"
        ),
        (
          .POST, Self.core + "/pods/c/eviction", ["metadata": ["name": "c"]], "policy/v1",
          "Eviction"
        ),
      ]
      for (method, path, body, version, kind) in cases {
        for (wrongVersion, wrongKind) in [(version, "Pod"), ("example.com/v1", kind)] {
          var wrong = body
          wrong["apiVersion"] = .string(wrongVersion)
          wrong["kind"] = .string(wrongKind)
          let refused = try await admin.send(method, path, wrong)
          #expect(refused.status == 400, "\(path): \(refused.text)")
          #expect(refused.message.contains("cannot be handled as a \(kind)"), "\(refused.text)")
        }
        let notAnObject = try await admin.send(method, path, ["a"])
        #expect(notAnObject.status == 400, "\(path): \(notAnObject.text)")
        let taken = try await admin.send(method, path, body)
        #expect(taken.status == (method == .PUT ? 200 : 201), "\(path): \(taken.text)")
        if kind == "Scale" || kind == "TokenRequest" {
          #expect(taken.json["kind"] == .string(kind))
          #expect(taken.json["apiVersion"] == .string(version))
        }
      }
      #expect(try await admin.get(deployments + "/web").json.at("spec", "replicas") == 4)
      for name in ["a", "b"] {
        #expect(try await admin.get(Self.core + "/pods/" + name).json.at("spec", "nodeName") == "n")
      }
      #expect(try await admin.get(Self.core + "/pods/c").status == 404)
    }
  }

  @Test func addressRangesAreRead() {
    let range = IPRange(serviceRange: "10.96.0.0/28")
    #expect(range?.usableCount == 14)
    #expect(range?.clusterIP(at: 1) == "10.96.0.1")
    #expect(IPRange(serviceRange: "10.96.0.0") == nil)
    #expect(IPRange(serviceRange: "10.96.0.0/33") == nil)
    #expect(IPRange(serviceRange: "10.96.0.256/16") == nil)
    #expect(IPAddress(ipv4: "1.2.3.4")?.ipv4Value == 0x0102_0304)
    #expect(IPAddress(ipv4: "1.2.3") == nil)
    #expect(IPAddress(ipv4: "01.2.3.4") == nil)
  }
}
