import ClusterConfiguration
import Foundation
import JSONDocument
import TestSupport
import Testing

@testable import ClusterHarness

/// The scripts of `taffrail test-assets`, started as envtest starts them.
@Suite(.needsRunner) struct TestAssetsProcessTests {
  private let directory: TemporaryDirectory
  private let assets: String

  init() throws {
    directory = try TemporaryDirectory()
    assets = directory.path + "/it's assets"
    try Command.run([TaffrailBinary.path(), "test-assets", assets]).expect(assets, status: 0)
  }

  @Test func theAPIServerUsesTheSuitesKeysAndKeepsDataAcrossARestart() async throws {
    let keys = try StandalonePKI.ensure(directory: directory.path + "/keys", hosts: [])
    try keys.serviceAccountKeys.complete()
    let ports = try FreePorts.find(2)
    let url = "http://127.0.0.1:\(ports[0])"
    let etcd = try ServerProcess(command: [
      assets + "/etcd", "--data-dir=\(directory.path)/etcd", "--listen-client-urls=\(url)",
    ])
    try await eventually { (try? await RawConnection(port: ports[0], .none)) != nil }
    let command = [
      assets + "/kube-apiserver", "--etcd-servers=\(url)", "--secure-port=\(ports[1])",
      "--tls-cert-file=\(keys.api.certificate)", "--tls-private-key-file=\(keys.api.key)",
      "--client-ca-file=\(keys.authority)", "--authorization-mode=RBAC",
      "--service-account-signing-key-file=\(keys.serviceAccountKeys.path)",
    ]
    let admin = APIClient(
      port: ports[1], credential: .init(certificate: keys.admin.certificate, key: keys.admin.key))
    let accounts = "/api/v1/namespaces/default/serviceaccounts"

    var api = try ServerProcess(command: command)
    try await admin.untilReady(api)
    #expect(try await admin.post(accounts, #"{"metadata":{"name":"kept"}}"#).status == 201)
    #expect(try await APIClient(port: ports[1]).get("/healthz").status == 200)
    #expect(try await APIClient(port: ports[1]).get(accounts).status == 403)
    #expect(try await admin.get("/api/v1/namespaces/kube-system/services/kube-dns").status == 404)
    let leases = try await admin.get("/apis/coordination.k8s.io/v1/leases").body
    #expect(leases.contains("LeaseList") && !leases.contains("kube-controller-manager"))
    _ = try await api.stop()

    api = try ServerProcess(
      command: command, environment: ["TAFFRAIL_TEST_CONTROLLERS": "serviceaccount"])
    try await admin.untilReady(api)
    #expect(try await admin.get(accounts + "/kept").status == 200)
    try await eventually { try await admin.get(accounts + "/default").status == 200 }
    _ = try await api.stop()
    try await etcd.stop().expect(status: 0)
  }

  @Test func helpSucceedsAndAnUnsupportedFlagFails() throws {
    let help = try Command.run([assets + "/kube-apiserver", "--help"])
    help.expect("--secure-port", status: 0)
    #expect(!help.output.contains("--insecure-port"))
    try Command.run([assets + "/kube-apiserver", "--feature-gates=A=true"])
      .expect("does not support \"--feature-gates\"")
    try Command.run([assets + "/etcd", "--quota-backend-bytes=1"]).expect("does not support")
  }

  @Test func onlyItsOwnScriptsAreReplaced() throws {
    let write = [try TaffrailBinary.path(), "test-assets", assets]
    try Command.run(write).expect(status: 0)
    try "upstream's".write(toFile: assets + "/etcd", atomically: true, encoding: .utf8)
    try Command.run(write).expect("etcd exists and is not Taffrail's")
    #expect(try String(contentsOfFile: assets + "/etcd", encoding: .utf8) == "upstream's")
  }

  @Test func theBenchmarkRunsTheSuiteWithBothDirectories() throws {
    let record = directory.path + "/used"
    try Command.run([
      TaffrailBinary.path(), "bench", "envtest", "--upstream", assets, "--runs", "1", "--",
      "sh", "-c", #"echo "$KUBEBUILDER_ASSETS" >>"$0""#, record,
    ]).expect("envtest start", "envtest suite", status: 0)
    let used = try String(contentsOfFile: record, encoding: .utf8).split(separator: "\n")
    #expect(used.count == 2 && used.last == assets[...] && used.first != used.last)
  }
}
