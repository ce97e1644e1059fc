import JSONDocument
import Keyspace
import KubernetesCore
import KubernetesSchema
import NIOHTTP1
import Synchronization
import Testing

@testable import APIRegistry
@testable import APIServer
@testable import Admission

/// The order of admission plugins, their resolution per resource, and the pod template cache.
@Suite struct AdmissionChainTests {
  private static let chain: AdmissionChain = AdmissionChain(AdmissionPlugins.ordered())
  private static let pods: String = "/api/v1/namespaces/default/pods"
  /// Longer than 64 bytes, below which the parser does not share a spec between requests.
  private static let podSpec: JSONValue = [
    "containers": [["name": "c", "image": "example.com/admission-chain/template-cache:1"]]
  ]

  /// Each target with its mutating, dynamic, validating and transactional plugins. `Policy` and
  /// `Webhook` stand for the plugins of that phase.
  private static let resolutions: [(String, String)] = [
    (
      "CREATE pods",
      """
      NamespaceLifecycle LimitRanger PodTemplateCache(ServiceAccount, Priority, \
      DefaultTolerationSeconds, RuntimeClass) PodTopologyLabels NodeRestriction \
      ManifestSourceProtection | Policy Webhook | \
      LimitRanger ServiceAccount RuntimeClass PodSecurity Policy Webhook | \
      NamespaceLifecycle ResourceQuota
      """
    ),
    (
      "UPDATE pods",
      """
      Priority DefaultTolerationSeconds NodeRestriction ManifestSourceProtection | Policy Webhook | \
      PodSecurity Policy Webhook | ResourceQuota
      """
    ),
    (
      "UPDATE pods/resize",
      """
      LimitRanger NodeRestriction ManifestSourceProtection | Policy Webhook | \
      LimitRanger NodeDeclaredFeatureValidator \
      PodResizeValidator PodSecurity Policy Webhook | ResourceQuota
      """
    ),
    (
      "CREATE persistentvolumeclaims",
      """
      NamespaceLifecycle NodeRestriction ManifestSourceProtection \
      StorageObjectInUseProtection DefaultStorageClass | \
      Policy Webhook | LimitRanger Policy Webhook | NamespaceLifecycle ResourceQuota
      """
    ),
    (
      "UPDATE pods/status",
      "NodeRestriction ManifestSourceProtection | Policy Webhook | Policy Webhook | "
    ),
    ("CONNECT pods/exec", " | Webhook | Policy Webhook | "),
    ("DELETE namespaces", "NamespaceLifecycle NodeRestriction | Webhook | Policy Webhook | "),
    (
      "CREATE nodes",
      "NodeRestriction ManifestSourceProtection TaintNodesByCondition | Policy Webhook | Policy Webhook | "
    ),
    // A review is never stored, so its transactional phase does not run.
    ("CREATE localsubjectaccessreviews", " | Webhook | Webhook | NamespaceLifecycle ResourceQuota"),
    (
      "CREATE validatingwebhookconfigurations",
      "NodeRestriction ManifestSourceProtection | Policy | Policy | "
    ),
    ("CREATE validatingadmissionpolicies", "NodeRestriction ManifestSourceProtection |  |  | "),
  ]

  private static func describe(_ target: String, in chain: AdmissionChain) throws -> String {
    let words = target.split { $0 == " " || $0 == "/" }.map(String.init)
    let phases = chain.phases(
      try #require(AdmissionTarget.Operation(rawValue: words[0])),
      try #require(Catalogue.shared.resources.first { $0.resource == words[1] }),
      subresource: words.count > 2 ? words[2] : "")
    let names: [[String]] = [
      phases.mutating.map { $0.name }, phases.dynamic.map { $0.name },
      phases.validating.map { $0.name }, phases.transactional.map { $0.name },
    ]
    return names.map { $0.joined(separator: " ") }.joined(separator: " | ")
      .replacing("MutatingAdmission", with: "").replacing("ValidatingAdmission", with: "")
  }

  @Test(arguments: resolutions) func resolvesInOrder(target: String, plugins: String) throws {
    #expect(try Self.describe(target, in: Self.chain) == plugins)
  }

  @Test func everyPluginCanBeDisabledByItsName() throws {
    let names = APIServerConfiguration.admissionPluginNames
    #expect(Set(names).count == names.count)
    let empty = AdmissionChain(AdmissionPlugins.ordered(), disabled: Set(names))
    for (target, _) in Self.resolutions {
      #expect(try Self.describe(target, in: empty) == " |  |  | ")
    }
    #expect(
      APIServerConfiguration.unknownAdmissionPlugins(
        among: ["Priority", "AlwaysPullImages", "priority", "Other"]) == ["Other", "priority"])
  }

  /// Counts its runs, and copies the `hostname` key of the ConfigMap `input` to new pods.
  private final class HostnamePlugin: MutatingAdmission {
    let name: String = "Hostname"
    let runs: Mutex<Int> = Mutex(0)

    func mutates(_ target: AdmissionTarget) -> Bool { target.matches(.create, "pods") }

    func mutate(_ pod: inout JSONValue, _ request: AdmissionRequest) throws(APIStatus) {
      runs.withLock { $0 += 1 }
      let key = Key(resource: "configmaps", group: "", namespace: request.namespace, name: "input")
      guard let entry = request.cluster.entry(key) else { return }
      let input = try ObjectCodec.parse(entry.value, key: key)
      pod.set(input.at("data", "hostname"), at: "spec", "hostname")
    }
  }

  @Test func templateCacheFollowsTheReadsOfAnyPlugin() async throws {
    let plugin = HostnamePlugin()
    func adjust(_ configuration: inout APIServerConfiguration) {
      configuration.additionalAdmissionPlugins = [PodTemplateCache([plugin])]
    }
    try await TestServer.run(adjust: adjust) { server in
      let maps = "/api/v1/namespaces/default/configmaps"
      let pod: JSONValue = ["metadata": ["generateName": "p-"], "spec": Self.podSpec]
      func createPod() async throws -> JSONValue? {
        try await server.admin.send(.POST, Self.pods, pod).json.at("spec", "hostname")
      }
      for _ in 0..<4 { _ = try await createPod() }
      let changes: [(HTTPMethod, String, JSONValue?)] = [
        (.POST, maps, "one"), (.PUT, maps + "/input", "two"), (.DELETE, maps + "/input", nil),
      ]
      for (method, path, hostname) in changes {
        let body: JSONValue =
          hostname.map { ["metadata": ["name": "input"], "data": ["hostname": $0]] } ?? [:]
        #expect(try await server.admin.send(method, path, body).status < 300)
        let before = plugin.runs.withLock { $0 }
        for _ in 0..<8 { #expect(try await createPod() == hostname) }
        // Normally one run, but parallel tests can evict the spec from the parser's shared cache.
        let runs = plugin.runs.withLock { $0 } - before
        #expect((1..<8).contains(runs))
      }
    }
  }

  @Test func tolerationSecondsAreConfigurable() async throws {
    func adjust(_ configuration: inout APIServerConfiguration) {
      configuration.defaultNotReadyTolerationSeconds = 20
      configuration.defaultUnreachableTolerationSeconds = 40
    }
    try await TestServer.run(adjust: adjust) { server in
      let pod = try await server.admin.send(
        .POST, Self.pods, ["metadata": ["name": "p"], "spec": Self.podSpec])
      let tolerations = pod.json.at("spec", "tolerations")?.arrayValue ?? []
      let seconds = tolerations.compactMap { $0["tolerationSeconds"]?.intValue }
      #expect(seconds == [20, 40])
    }
  }

  @Test func createWithResourceVersionMeetsAdmissionFirst() async throws {
    try await TestServer.run { server in
      let cases: [(namespace: String, field: String, value: JSONValue, message: String)] = [
        ("missing", "hostname", "a", "namespaces \"missing\" not found"),
        ("default", "priorityClassName", "none", "no PriorityClass with name none was found"),
        ("default", "overhead", ["cpu": "1"], "Pod Overhead set without corresponding"),
        ("default", "hostname", "a", "resourceVersion should not be set on objects to be created"),
      ]
      for (namespace, field, value, message) in cases {
        var spec = Self.podSpec
        spec[field] = value
        let response = try await server.admin.send(
          .POST, "/api/v1/namespaces/\(namespace)/pods",
          ["metadata": ["name": "p", "resourceVersion": "5"], "spec": spec])
        #expect(response.message.contains(message))
      }
      #expect(try await server.admin.get(Self.pods + "/p").status == 404)
    }
  }
}
