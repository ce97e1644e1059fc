import JSONDocument
import Testing

@testable import APIRegistry
@testable import APIServer
@testable import Admission

@Suite struct MountableSecretsTests {
  private static let account: JSONValue = [
    "metadata": [
      "name": "robot", "annotations": ["kubernetes.io/enforce-mountable-secrets": "true"],
    ], "secrets": [["name": "own"]], "imagePullSecrets": [["name": "registry"]],
  ]

  private static func secret(_ name: JSONValue) -> JSONValue {
    ["name": "c", "env": [["name": "E", "valueFrom": ["secretKeyRef": ["name": name]]]]]
  }

  private static let unnamed =
    "is not allowed because service account robot does not reference that"

  @Test(
    arguments: [
      (["volumes": [["secret": ["secretName": "own"]]], "containers": [secret("own")]], nil),
      (
        ["volumes": [["secret": ["secretName": "other"]]]],
        "volume with secret.secretName=\"other\" \(unnamed) secret"
      ),
      (
        ["initContainers": [secret("other")]],
        "init container c with envVar E referencing secret.secretName=\"other\" \(unnamed) secret"
      ),
      (
        ["containers": [["name": "c", "envFrom": [["secretRef": ["name": "other"]]]]]],
        "container c with envFrom referencing secret.secretName=\"other\" \(unnamed) secret"
      ),
      (["imagePullSecrets": [["name": "registry"]]], nil),
      (
        ["imagePullSecrets": [["name": "registry"], ["name": "own"]]],
        "imagePullSecrets[1].name=\"own\" \(unnamed) imagePullSecret"
      ),
    ] as [(JSONValue, String?)])
  func podsHaveTheSecretsOfTheirAccount(spec: JSONValue, problem: String?) {
    #expect(MountableSecrets.isEnforced(Self.account))
    #expect(MountableSecrets.refusal(of: ["spec": spec], account: Self.account) == problem)
  }

  @Test(
    arguments: [
      ([:], nil),
      (["serviceAccountName": "robot"], "a mirror pod may not reference service accounts"),
      (["containers": [secret("own")]], "a mirror pod may not reference secrets"),
      (
        ["volumes": [["projected": ["sources": [["serviceAccountToken": ["path": "t"]]]]]]],
        "a mirror pod may not use ServiceAccountToken volume projections"
      ),
    ] as [(JSONValue, String?)])
  func mirrorsHaveNothingOfTheCluster(spec: JSONValue, problem: String?) {
    var pod: JSONValue = ["metadata": ["name": "p"], "spec": spec]
    #expect(MountableSecrets.refusal(ofMirror: pod) == nil)
    pod.set("x", at: "metadata", "annotations", "kubernetes.io/config.mirror")
    #expect(MountableSecrets.refusal(ofMirror: pod) == problem)
  }
}
