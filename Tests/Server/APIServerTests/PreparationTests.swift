import JSONDocument
import KubernetesCore
import KubernetesSchema
import Testing

@testable import APIRegistry
@testable import APIServer

/// What objects become before they are stored, and what is said of them.
@Suite struct PreparationTests {
  static func resource(_ name: String, _ group: String = "", version: String = "v1") throws
    -> ResourceInfo
  {
    try #require(
      Catalogue.shared.resources.first {
        $0.resource == name && $0.group == group && $0.version == version
      })
  }

  @Test(
    arguments: [
      (
        "leases", "coordination.k8s.io", ["spec": ["strategy": "X", "holderIdentity": "h"]],
        ["spec": ["holderIdentity": "h"]]
      ),
      (
        "endpointslices", "discovery.k8s.io",
        ["endpoints": [["addresses": ["1.2.3.4"], "deprecatedTopology": ["a": "b"]]]],
        ["endpoints": [["addresses": ["1.2.3.4"]]]]
      ),
      ("nodes", "", ["spec": ["configSource": [:], "podCIDR": "x"]], ["spec": ["podCIDR": "x"]]),
      (
        "deployments", "apps",
        [
          "spec": [
            "template": [
              "spec": ["containers": [["name": "c", "lifecycle": ["stopSignal": "SIGHUP"]]]]
            ]
          ]
        ],
        ["spec": ["template": ["spec": ["containers": [["name": "c"]]]]]]
      ),
      (
        "statefulsets", "apps",
        ["spec": ["updateStrategy": ["rollingUpdate": ["partition": 1, "maxUnavailable": 2]]]],
        ["spec": ["updateStrategy": ["rollingUpdate": ["partition": 1]]]]
      ),
      (
        "resourceslices", "resource.k8s.io",
        ["spec": ["devices": [["attributes": ["a": ["int": 1, "ints": [1]]]]]]],
        ["spec": ["devices": [["attributes": ["a": ["int": 1]]]]]]
      ),
    ] as [(String, String, JSONValue, JSONValue)])
  func disabledFieldsAreDroppedUnlessTheyAreInUse(
    name: String, group: String, object: JSONValue, left: JSONValue
  ) throws {
    let info = try Self.resource(name, group)
    var new = object
    DisabledFields.drop(info.strategy.disabledFields, from: &new, old: nil)
    #expect(new == left)
    var kept = object
    DisabledFields.drop(info.strategy.disabledFields, from: &kept, old: object)
    #expect(kept == object)
  }

  @Test(
    arguments: [
      (["podCIDR": "10.0.0.0/24"], ["podCIDR": "10.0.0.0/24", "podCIDRs": ["10.0.0.0/24"]]),
      (["podCIDRs": ["10.0.0.0/24"]], ["podCIDR": "10.0.0.0/24", "podCIDRs": ["10.0.0.0/24"]]),
      (
        ["podCIDR": "10.0.0.0/24", "podCIDRs": ["10.1.0.0/24"]],
        ["podCIDR": "10.0.0.0/24", "podCIDRs": ["10.0.0.0/24"]]
      ),
    ] as [(JSONValue, JSONValue)])
  func aNodesRangesAgree(spec: JSONValue, agreed: JSONValue) {
    var node: JSONValue = ["spec": spec]
    NodeStrategy.syncPodCIDRs(of: &node)
    #expect(node == ["spec": agreed])
  }

  /// What the server puts right is still changed by whoever says something else.
  @Test(
    arguments: [
      ("namespaces", "", "", ["spec": ["finalizers": ["kubernetes"]]], [:], ["spec": [:]]),
      (
        "serviceaccounts", "", "", ["secrets": [["name": "s"]]],
        ["secrets": [["name": "s", "uid": "1"]]], ["secrets": [["name": "s", "uid": "1"]]]
      ),
      (
        "persistentvolumes", "", "status",
        ["status": ["phase": "Bound", "lastPhaseTransitionTime": "2026-01-01T00:00:00Z"]],
        ["status": ["phase": "Bound"]], ["status": ["phase": "Bound"]]
      ),
      (
        "daemonsets", "apps", "status", ["metadata": ["name": "d"]], ["metadata": ["name": "d"]],
        [
          "metadata": [
            "name": "d", "annotations": ["deprecated.daemonset.template.generation": "0"],
          ]
        ]
      ),
    ] as [(String, String, String, JSONValue, JSONValue, JSONValue)])
  func managersAnswerForWhatTheySent(
    resource: String, group: String, subresource: String, given: JSONValue, sent: JSONValue,
    tracked: JSONValue
  ) throws {
    var object = given
    let info = try Self.resource(resource, group)
    info.strategy.restoreSentFields(in: &object, from: sent, subresource: subresource, info)
    #expect(object == tracked)
  }

  /// Whoever says nothing of a volume's phase has not changed it while the volume is pending.
  @Test(arguments: [("Pending", true), ("Bound", false)])
  func whenAVolumeChangedItsPhase(phase: String, isKept: Bool) throws {
    let time: JSONValue = "2020-01-01T00:00:00Z"
    let old: JSONValue = ["status": ["phase": .string(phase), "lastPhaseTransitionTime": time]]
    var new: JSONValue = ["status": ["lastPhaseTransitionTime": time]]
    let info = try Self.resource("persistentvolumes", "")
    info.strategy.prepareForUpdate(&new, old: old, subresource: "status", info)
    #expect((new.at("status", "lastPhaseTransitionTime") == time) == isKept)
  }

  private static let claim: JSONValue = ["kind": "PersistentVolumeClaim", "name": "x"]
  private static let custom: JSONValue = ["apiGroup": "a.b", "kind": "K", "name": "n"]
  private static let elsewhere: JSONValue = [
    "kind": "PersistentVolumeClaim", "name": "x", "namespace": "other",
  ]

  @Test(
    arguments: [
      (nil, ["dataSource": claim], ["dataSource": claim, "dataSourceRef": claim]),
      (nil, ["dataSourceRef": custom], ["dataSource": custom, "dataSourceRef": custom]),
      (nil, ["dataSource": custom], [:]), (nil, ["dataSourceRef": elsewhere], [:]),
      ([:], ["dataSource": custom], [:]),
      // What was accepted once is not dropped, but judged.
      (
        ["dataSource": claim, "dataSourceRef": claim], ["dataSource": custom],
        ["dataSource": custom, "dataSourceRef": custom]
      ),
      (
        ["dataSource": claim, "dataSourceRef": claim], ["dataSourceRef": elsewhere],
        ["dataSourceRef": elsewhere]
      ),
    ] as [(JSONValue?, JSONValue, JSONValue)])
  func aClaimsSourcesAgree(old: JSONValue?, spec: JSONValue, agreed: JSONValue) {
    var claim: JSONValue = ["spec": spec]
    PersistentVolumeClaimStrategy.syncDataSources(of: &claim, old: old.map { ["spec": $0] })
    #expect(claim == ["spec": agreed])
  }

  @Test func accountsKeepTheNamesOfTheirSecretsOnly() {
    var account: JSONValue = ["secrets": [["name": "a", "kind": "Secret"], ["kind": "Secret"]]]
    ServiceAccountStrategy.trimSecretReferences(of: &account)
    #expect(account == ["secrets": [["name": "a"], [:]]])
  }

  @Test func limitRangesNeedNoName() throws {
    let ranges = try Self.resource("limitranges")
    var object: JSONValue = ["metadata": ["generateName": "a-"]]
    ranges.strategy.assignName(to: &object)
    #expect(object.name.isEmpty)
    object = [:]
    try Self.resource("configmaps").strategy.assignName(to: &object)
    #expect(object.name.isEmpty)
    ranges.strategy.assignName(to: &object)
    #expect(!object.name.isEmpty)
  }

  @Test func selectorsGetThePodsOwnLabels() {
    var pod: JSONValue = [
      "metadata": ["labels": ["v": "1"]],
      "spec": [
        "topologySpreadConstraints": [
          ["matchLabelKeys": ["v", "absent"], "labelSelector": ["matchLabels": ["a": "b"]]]
        ],
        "affinity": [
          "podAntiAffinity": [
            "preferredDuringSchedulingIgnoredDuringExecution": [
              ["podAffinityTerm": ["mismatchLabelKeys": ["v"], "labelSelector": [:]]]
            ]
          ]
        ],
      ],
    ]
    MatchLabelKeys.merge(in: &pod)
    #expect(
      pod.at("spec", "topologySpreadConstraints")?[0]?["labelSelector"] == [
        "matchLabels": ["a": "b"],
        "matchExpressions": [["key": "v", "operator": "In", "values": ["1"]]],
      ])
    let term = pod.at(
      "spec", "affinity", "podAntiAffinity", "preferredDuringSchedulingIgnoredDuringExecution")?[0]
    #expect(
      term?.at("podAffinityTerm", "labelSelector") == [
        "matchExpressions": [["key": "v", "operator": "NotIn", "values": ["1"]]]
      ])
  }

  // MARK: Warnings

  @Test func aDriverIsWarnedOfTokensOnce() throws {
    let info = try Self.resource("csidrivers", "storage.k8s.io")
    let driver: JSONValue = ["spec": ["tokenRequests": [["audience": "a"]]]]
    #expect(info.strategy.warnings(for: driver, old: nil).count == 1)
    #expect(info.strategy.warnings(for: driver, old: ["spec": [:]]).count == 1)
    #expect(info.strategy.warnings(for: driver, old: driver) == [])
  }

  @Test func memoryComesInWholeBytes() throws {
    let info = try Self.resource("pods")
    let pod: JSONValue = [
      "spec": ["containers": [["resources": ["requests": ["memory": "500m", "cpu": "500m"]]]]]
    ]
    #expect(
      info.strategy.warnings(for: pod, old: nil) == [
        "spec.containers[0].resources.requests[memory]: fractional byte value \"500m\" is invalid, "
          + "must be an integer"
      ])
  }

  @Test(arguments: [
    ("x", "y", "tls: failed to find any PEM data in certificate input"),
    (
      "-----BEGIN PRIVATE KEY-----\nAAAA\n-----END PRIVATE KEY-----\n", "",
      "tls: failed to find certificate PEM data in certificate input, but did find a private key; "
        + "PEM inputs may have been switched"
    ),
    (
      "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n",
      "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n",
      "tls: found a certificate rather than a key in the PEM for the private key"
    ),
    (
      "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n",
      "-----BEGIN EC PRIVATE KEY-----\nAAAA\n-----END EC PRIVATE KEY-----\n",
      "x509: malformed certificate"
    ),
  ])
  func keysFitTheirCertificates(certificate: String, key: String, problem: String) {
    #expect(KeyPairCheck.problem(certificate: certificate, key: key) == problem)
  }

  // MARK: Through a server

  @Test func tolerationsOfANodeThatIsAwayComeBack() async throws {
    try await TestServer.run { server in
      let admin = server.admin
      let path = "/api/v1/namespaces/default/pods"
      let pod: JSONValue = [
        "apiVersion": "v1", "kind": "Pod", "metadata": ["name": "a"],
        "spec": [
          "containers": [["name": "c", "image": "example.com/app:1"]],
          "tolerations": [["key": "k", "operator": "Exists"]],
        ],
      ]
      for _ in 0..<2 {
        let applied = try await admin.send(
          .PATCH, path + "/a?fieldManager=m", pod, contentType: "application/apply-patch+yaml")
        #expect(applied.status == 201 || applied.status == 200)
        #expect(applied.json.at("spec", "tolerations")?.arrayValue?.count == 3)
      }
    }
  }

  @Test func devicesOfOthersAreForMarkedNamespaces() async throws {
    try await TestServer.run { server in
      let admin = server.admin
      let path = "/apis/resource.k8s.io/v1/namespaces/default/resourceclaims"
      func claim(_ name: String) -> JSONValue {
        [
          "apiVersion": "resource.k8s.io/v1", "kind": "ResourceClaim",
          "metadata": ["name": .string(name)],
          "spec": [
            "devices": [
              "requests": [
                ["name": "r", "exactly": ["deviceClassName": "c", "adminAccess": true]]
              ]
            ]
          ],
        ]
      }
      let refused = try await admin.send(.POST, path, claim("a"))
      #expect(refused.status == 422)
      #expect(
        refused.json.at("details", "causes")?[0]?["field"]
          == "spec.devices.requests[0].adminAccess")
      _ = try await admin.send(
        .PATCH, "/api/v1/namespaces/default",
        ["metadata": ["labels": ["resource.kubernetes.io/admin-access": "true"]]],
        contentType: "application/merge-patch+json")
      #expect(try await admin.send(.POST, path, claim("b")).status == 201)
    }
  }

  @Test func aSliceCountsChangesOfItsLabels() async throws {
    try await TestServer.run { server in
      let admin = server.admin
      let path = "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices"
      _ = try await admin.send(
        .POST, path,
        [
          "apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice", "metadata": ["name": "a"],
          "addressType": "IPv4", "endpoints": [],
        ])
      for (metadata, generation) in [
        (["annotations": ["a": "b"]], 1), (["labels": ["a": "b"]], 2),
      ] as [(JSONValue, Int64)] {
        let changed = try await admin.send(
          .PATCH, path + "/a", ["metadata": metadata], contentType: "application/merge-patch+json")
        #expect(changed.json.at("metadata", "generation")?.intValue == generation)
      }
    }
  }

  /// Only one that had nothing but a signal, which is not on yet, is gone with it.
  @Test(arguments: [([:], [:]), (["stopSignal": "SIGHUP"], nil)] as [(JSONValue, JSONValue?)])
  func emptyLifecyclesStay(given: JSONValue, kept: JSONValue?) throws {
    let info = try #require(Catalogue.shared.resource(group: "", version: "v1", resource: "pods"))
    var pod: JSONValue = ["spec": ["containers": [["name": "c", "lifecycle": given]]]]
    DisabledFields.drop(info.strategy.disabledFields, from: &pod, old: nil)
    #expect(pod.at("spec", "containers")?[0]?["lifecycle"] == kept)
  }
}
