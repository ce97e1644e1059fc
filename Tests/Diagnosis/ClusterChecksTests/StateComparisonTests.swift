import ClusterChecks
import JSONDocument
import Keyspace
import KubernetesCore
import Testing
import YAMLDocument

struct StateComparisonTests {
  private static let role: String = "roles.rbac.authorization.k8s.io/a/reader"
  private static let balancer: String =
    "spec: {type: LoadBalancer}, status: {loadBalancer: {ingress: "
  private static let local: String = "spec: {type: LoadBalancer, externalTrafficPolicy: Local}"
  private static let cluster: [String: String] = [
    "persistentvolumeclaims/a/data": "spec: {volumeName: one}",
    "persistentvolumeclaims/a/kept": "spec: {volumeName: two}",
    "persistentvolumes//one": "spec: {persistentVolumeReclaimPolicy: Delete}",
    "persistentvolumes//two": "spec: {persistentVolumeReclaimPolicy: Retain}",
    "services/a/web": balancer + "[{ip: 192.0.2.1}, {ip: 192.0.2.2}]}}",
    "services/a/down": balancer + "[{ip: 192.0.2.9}]}}",
    "services/a/local": local + ", status: {loadBalancer: {ingress: [{ip: 192.0.2.8}]}}",
    "endpointslices.discovery.k8s.io/a/web":
      "metadata: {labels: {kubernetes.io/service-name: web}}, endpoints: [{}]",
    "deployments.apps/a/web": "spec: {template: {spec: {containers: []}}}, status: {replicas: 1}",
    role: "rules: [{apiGroups: [''], resources: [pods], verbs: [get, list]}]",
    "rolebindings.rbac.authorization.k8s.io/a/web":
      "roleRef: {kind: Role, name: reader}, subjects: [{kind: ServiceAccount, name: default, namespace: a}]",
  ]

  @Test(
    arguments: [
      ("persistentvolumeclaims/a/data", nil, [.claimDeleted]),
      ("persistentvolumeclaims/a/data", "metadata: {uid: new}", [.claimDeleted]),
      ("persistentvolumeclaims/a/kept", nil, []),
      ("services/a/web", nil, [.portRemoved]),
      ("services/a/web", balancer + "[{ip: 192.0.2.3}]}}", [.portRemoved]),
      ("services/a/web", balancer + "[{ip: 192.0.2.2}]}}", []),
      ("services/a/down", nil, [.portRemoved]), ("services/a/local", local, []),
      (role, nil, [.permissionLost]),
      (role, "rules: [{apiGroups: [''], resources: [pods], verbs: [get]}]", []),
    ] as [(String, String?, [Finding.Kind])])
  func onlyWholeLossesCount(key: String, value: String?, expected: [Finding.Kind]) throws {
    func state(_ objects: [String: String]) throws -> ClusterState {
      let entries = try objects.map { key, text in
        let subject = try #require(Subject(Key(key)))
        var value = try YAMLReader.read("{\(text)}".utf8).value
        (value.meta.name, value.meta.namespace) = (subject.name, subject.namespace)
        return Entry(key: subject.key, value: value.serialized(), createRevision: 1, modRevision: 1)
      }
      return ClusterState(entries: entries, coverage: Coverage(), time: Timestamp(milliseconds: 0))
    }
    var after = Self.cluster
    after[key] = value
    let comparison = StateComparison(from: try state(Self.cluster), to: try state(after))
    let object = try #require(Subject(Key(key)))
    #expect(comparison.losses(through: object).map(\.kind) == expected)
    #expect(
      comparison.findings(through: object).contains { $0.kind == .permissionLost }
        == (key == Self.role))
  }
}
