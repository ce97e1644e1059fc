import JSONDocument
import Testing

@testable import KubernetesRules

/// What is changed of objects, and statuses that are written.
extension RuleTableTests {
  static let changes: [(String, String, JSONValue, JSONValue, [String])] = [
    (
      "Event", "events.k8s.io", event,
      event(["series": ["count": 2, "lastObservedTime": "2020-01-02T03:04:05.000001Z"]]), []
    ),
    ("Event", "events.k8s.io", event, event(["reason": "Other"]), ["reason", "reason"]),
    (
      "PersistentVolumeClaim", "", claim("2Gi", phase: "Bound", capacity: "1Gi"),
      claim("1500Mi", phase: "Bound", capacity: "1Gi"), []
    ),
    (
      "PersistentVolumeClaim", "", claim("2Gi", phase: "Bound", capacity: "1Gi"),
      claim("500Mi", phase: "Bound", capacity: "1Gi"), ["spec.resources.requests.storage"]
    ),
    (
      "PersistentVolumeClaim", "", claim("2Gi", phase: "Pending", capacity: nil),
      claim("3Gi", phase: "Pending", capacity: nil), ["spec"]
    ),
    ("PersistentVolume", "", volume("/x"), volume("/y"), ["spec.persistentvolumesource"]),
    ("PersistentVolume", "", volume("/x"), volume("/x"), []),
    ("ControllerRevision", "apps", ["data": ["a": 1]], ["data": ["a": 2]], ["data"]),
    (
      "Service", "",
      service([
        "type": "LoadBalancer", "externalTrafficPolicy": "Cluster", "ipFamilies": ["IPv4"],
      ]),
      service([
        "type": "LoadBalancer", "externalTrafficPolicy": "Cluster", "ipFamilies": ["IPv6"],
        "loadBalancerClass": "a",
      ]),
      ["spec.loadBalancerClass", "spec.ipFamilies[0]"]
    ),
    (
      "Service", "",
      service([
        "type": "LoadBalancer", "externalTrafficPolicy": "Local", "healthCheckNodePort": 30001,
      ]),
      service([
        "type": "LoadBalancer", "externalTrafficPolicy": "Local", "healthCheckNodePort": 30002,
      ]), ["spec.healthCheckNodePort"]
    ),
    (
      "PersistentVolume", "",
      persistent(["nfs": share, "nodeAffinity": zone("beta.kubernetes.io/os")]),
      persistent(["nfs": share, "nodeAffinity": zone("kubernetes.io/os")]), []
    ),
    (
      "PersistentVolume", "", persistent(["nfs": share, "nodeAffinity": zone("a")]),
      persistent(["nfs": share, "nodeAffinity": zone("b")]), ["nodeAffinity"]
    ),
    (
      "ServiceCIDR", "networking.k8s.io", ["spec": ["cidrs": ["10.0.0.0/24"]]],
      ["spec": ["cidrs": ["10.0.0.0/24", "2001:db8::/64"]]], []
    ),
    (
      "ServiceCIDR", "networking.k8s.io", ["spec": ["cidrs": ["10.0.0.0/24"]]],
      ["spec": ["cidrs": []]], ["spec.cidrs"]
    ),
    (
      "EndpointSlice", "discovery.k8s.io",
      ["addressType": "IPv4", "endpoints": [["addresses": ["1.2.3.4"]]]],
      ["addressType": "IPv6", "endpoints": [["addresses": ["1.2.3.4"]]]], ["addressType"]
    ),
    (
      "ResourceQuota", "", ["spec": ["scopes": ["BestEffort", "NotTerminating"]]],
      ["spec": ["scopes": ["NotTerminating", "BestEffort"]]], []
    ),
    (
      "ResourceQuota", "", ["spec": ["scopes": ["BestEffort"]]], ["spec": [:]], ["spec.scopes"]
    ),
    (
      "ConfigMap", "", [:],
      [
        "metadata": [
          "deletionTimestamp": "2026-01-01T00:00:00Z", "deletionGracePeriodSeconds": 5,
        ]
      ], ["metadata.deletionTimestamp", "metadata.deletionGracePeriodSeconds"]
    ),
  ]

  static let statuses: [(String, JSONValue, [String])] = [
    (
      "Service",
      [
        "spec": ["type": "ClusterIP"],
        "status": ["loadBalancer": ["ingress": [["ip": "1.2.3.4", "ipMode": "VIP"]]]],
      ], ["status.loadBalancer.ingress"]
    ),
    (
      "Service",
      [
        "spec": ["type": "LoadBalancer"],
        "status": ["loadBalancer": ["ingress": [["hostname": "a.b", "ipMode": "VIP"]]]],
      ], ["status.loadBalancer.ingress[0].ipMode"]
    ),
    (
      "PersistentVolumeClaim",
      [
        "status": [
          "allocatedResourceStatuses": ["storage": "Growing", "cpu": "NodeResizePending"],
          "allocatedResources": ["storage": "-1", "example.com/x": "1"],
        ]
      ],
      [
        "status.allocatedResourceStatuses", "status.allocatedResourceStatuses",
        "status.allocatedResources[storage]",
      ]
    ),
  ]

  @Test(arguments: statuses)
  func statusesAreJudged(kind: String, object: JSONValue, faults: [String]) throws {
    let resource = try Self.resource(kind, "")
    let errors = Validation.update(
      new: Self.named(object, resource), old: Self.named([:], resource), resource: resource,
      subresource: "status")
    #expect(errors.map(\.field).sorted() == faults.sorted())
  }

  static let share: JSONValue = ["server": "s", "path": "/"]

  private static func zone(_ key: String) -> JSONValue {
    let rule: JSONValue = ["key": .string(key), "operator": "In", "values": ["x"]]
    return ["required": ["nodeSelectorTerms": [["matchExpressions": [rule]]]]]
  }

  private static func claim(_ size: String, phase: String, capacity: String?) -> JSONValue {
    var claim: JSONValue = [
      "spec": [
        "accessModes": ["ReadWriteOnce"], "resources": ["requests": ["storage": .string(size)]],
        "volumeName": "v",
      ],
      "status": ["phase": .string(phase)],
    ]
    if let capacity { claim.set(.string(capacity), at: "status", "capacity", "storage") }
    return claim
  }

  private static func volume(_ path: String) -> JSONValue {
    persistent(["hostPath": ["path": .string(path)]])
  }

  @Test(arguments: changes)
  func changesAreJudged(
    kind: String, group: String, old: JSONValue, new: JSONValue, faults: [String]
  ) throws {
    let resource = try Self.resource(kind, group)
    let errors = Validation.update(
      new: Self.named(new, resource), old: Self.named(old, resource), resource: resource)
    #expect(errors.map(\.field).sorted() == faults.sorted())
  }

  @Test func whatIsToBeDoneForANamespaceIsNamed() throws {
    let resource = try Self.resource("Namespace", "")
    let errors = Validation.update(
      new: ["metadata": ["name": "a"], "spec": ["finalizers": ["kubernetes", "x", "a/b"]]],
      old: ["metadata": ["name": "a"]], resource: resource, subresource: "finalize")
    #expect(errors.map(\.field) == ["spec.finalizers[1]"])
  }

  @Test func aNodesStatusIsJudgedByItself() throws {
    let resource = try Self.resource("Node", "")
    let address: JSONValue = ["type": "InternalIP", "address": "1.2.3.4"]
    let node: JSONValue = [
      "metadata": ["name": "a"],
      "status": ["addresses": [address, address], "allocatable": ["cpu": "-1"]],
    ]
    let errors = Validation.update(
      new: node, old: ["metadata": ["name": "a"]], resource: resource, subresource: "status")
    #expect(errors.map(\.field) == ["status.allocatable.cpu", "status.addresses[1]"])
  }
  /// Whoever sends a long list must not keep a processor busy for minutes.
  @Test(.timeLimit(.minutes(1))) func longListsAreReadOnce() throws {
    let resource = try Self.resource("Node", "")
    let addresses = (0..<100_000).map { number -> JSONValue in
      ["type": "InternalIP", "address": .string("\(number)")]
    }
    let errors = Validation.update(
      new: ["metadata": ["name": "a"], "status": ["addresses": .array(addresses)]],
      old: ["metadata": ["name": "a"]], resource: resource, subresource: "status")
    #expect(errors.isEmpty)
  }
}
