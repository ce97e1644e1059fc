import Foundation
import JSONDocument
import KubernetesClient
import TestSupport
import Testing

@testable import ClusterHarness

@Suite(.needsRunner) struct KubeconfigCreateTests {
  private func create(_ arguments: [String]) throws -> ProcessEnd {
    try Command.run([TaffrailBinary.path(), "kubeconfig", "create"] + arguments)
  }

  @Test func theKubeconfigAuthenticatesAsTheUserAndGrantsNothing() async throws {
    let directory = try TemporaryDirectory()
    let server = try await Standalone.start(
      directory.path + "/data", options: ["--controllers", "certificate"])
    let (path, user) = (directory.path + "/user.yaml", #"Zoë "z" \ x: y"#)
    let arguments = [
      "--kubeconfig", server.data + "/kubeconfig", "--user", user, "--group", "dev", "--group",
      "a,b", "--ttl", "8h", "-o", path,
    ]
    try create(arguments).expect("valid until", status: 0)
    #expect(
      try FileManager.default.attributesOfItem(atPath: path)[.posixPermissions] as? Int == 0o600)
    try create(arguments).expect("exists; remove it", status: 64)

    let client = try HTTPSClient(
      configuration: KubeConfiguration.load(path: path), options: .init(userAgent: "test"))
    defer { client.shutDown() }
    let review = try await client.create(
      .init(group: "authentication.k8s.io", resource: "selfsubjectreviews"), namespace: nil,
      object: ["apiVersion": "authentication.k8s.io/v1", "kind": "SelfSubjectReview"])
    #expect(review.at("status", "userInfo", "username") == .string(user))
    #expect(review.at("status", "userInfo", "groups") == ["dev", "a,b", "system:authenticated"])
    let requests = try await server.client.get(
      "/apis/certificates.k8s.io/v1/certificatesigningrequests")
    #expect(requests.json["items"]?.arrayValue?.first?.at("spec", "expirationSeconds") == 28_800)

    try create(["--kubeconfig", path, "--user", "root"]).expect("forbidden", "administrator's")
    _ = try await server.process.stop()
  }

  @Test(arguments: [
    (["--user", "a", "--ttl", "1m"], "from 10m to 365d"),
    (["--user", "a\nb"], "without control characters"),
    (["--user", "a", "--group", "system:masters"], "cluster-admin"),
    (["--user", "a", "--server", "http://a"], "--server must be"),
  ])
  func invalidInputIsRejected(arguments: [String], message: String) throws {
    try create(arguments).expect(message, status: 64)
  }
}
