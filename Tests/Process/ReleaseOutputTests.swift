import ClusterBackups
import ClusterConfiguration
import Foundation
import JSONDocument
import S3Client
import TestSupport
import Testing

@testable import ClusterHarness

/// The bucket, the JSON fields and the metric names of a released build.
@Suite(.needsRunner) struct ReleaseOutputTests {
  /// Returns the dotted paths of all members; lists add no component.
  private static func fields(of value: JSONValue, prefix: String = "") -> [String] {
    (value.arrayValue ?? []).flatMap { fields(of: $0, prefix: prefix) }
      + (value.objectValue ?? [:]).flatMap { name, member in
        [prefix + name] + fields(of: member, prefix: "\(prefix)\(name).")
      }
  }

  @Test(
    .needsS3Server,
    arguments: [
      (ReleaseFixture.streams, 202), (.imports, 176), (.recordings, 190), (.incidents, 186),
    ])
  func theBucketRestores(release: ReleaseFixture, revision: Int) async throws {
    let (s3, home) = (try await S3Server(), try ServerHome(ids: [1]))
    let objects = home.folder.path + "/bucket"
    try FileManager.default.createDirectory(atPath: objects, withIntermediateDirectories: true)
    try Command.run(["tar", "-xf", release.path("bucket.tar.xz"), "-C", objects]).expect(status: 0)
    var settings = S3Settings()
    settings.location = S3Settings.Location("s3://backups")
    settings.endpoint = S3Settings.Endpoint(s3.endpoint)
    settings.credentialsFile = s3.credentialsFile
    let bucket = try S3Bucket(settings)
    for key in try FileManager.default.subpathsOfDirectory(atPath: objects)
    where key.split(separator: "/").count == 4 {
      try await bucket.put(key, Array(Data(contentsOf: URL(fileURLWithPath: "\(objects)/\(key)"))))
    }
    try await home.run(
      "cluster", "restore", "--from", "s3://backups/cluster", "--s3-endpoint", s3.endpoint,
      "--s3-credentials-file", s3.credentialsFile, "--passphrase-file", release.path("passphrase")
    ).expect("restored revision \(revision)", status: 0)
    try await home.whileRunning {
      try await release.expectObjects(listedIn: "bucket-objects.tsv", get: $0.get)
    }
    try await s3.stop()
  }

  /// The membership in the data names fixed peer ports, so the servers get a private network.
  @Test(
    .enabled(if: PrivateNetwork.isAvailable && Command.exists("kubectl")),
    arguments: [ReleaseFixture.streams, .imports, .recordings, .incidents])
  func everyFieldAndMetricIsStillThere(release: ReleaseFixture) async throws {
    var home = try ServerHome(ids: [1, 2, 3])
    for index in home.servers.indices { home.servers[index].peerPort = 7101 + index }
    try ServerHome.text(home.servers, endpointPort: try FreePorts.find(1)[0])
      .write(toFile: home.configuration, atomically: true, encoding: .utf8)
    try FileManager.default.createDirectory(atPath: home.home, withIntermediateDirectories: true)
    try Command.run(["tar", "-xf", release.path("home.tar.xz"), "-C", home.home]).expect(status: 0)
    let manifest = home.folder.path + "/pod.yaml"
    try """
    ---
    {apiVersion: v1, kind: Pod, metadata: {name: p, namespace: demo},
     spec: {containers: [{name: c, image: i, envFrom: [{secretRef: {name: missing}}]}]}}
    ---
    {apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: i, namespace: demo},
     spec: {defaultBackend: {service: {name: missing, port: {number: 80}}}}}
    """.write(toFile: manifest, atomically: true, encoding: .utf8)
    let network = try await PrivateNetwork()
    defer { network.close() }
    func launch(_ arguments: [String], then rest: [String] = []) throws -> ServerProcess {
      try ServerProcess(
        arguments + ["--config", home.configuration] + rest, environment: home.environment,
        launcher: network.launcher)
    }
    let servers = try (1...3).map { try launch(["server", "--id", String($0)]) }
    defer { for server in servers { server.signal(SIGKILL) } }
    for server in servers { try await server.printed("serving") }
    try await release.expectObjects { try await network.get($0, as: home.client(1)) }

    for (command, rows) in Dictionary(grouping: try release.rows("outputs.tsv"), by: { $0[0] }) {
      var present: [String] = []
      if command == "metric" {
        // Only the leader has the metrics of its followers.
        for id in 1...3 {
          let page = try await network.get("/metrics", as: home.client(id)).body
          present += page.matches(of: /# TYPE (\w+)/).map { String($0.1) }
        }
      } else {
        // Only the plan of a command has every field.
        let input = command == "plan" ? ["--", "kubectl", "apply", "-f", manifest] : []
        let output = try await launch(
          command.components(separatedBy: " ") + ["-o", "json"], then: input
        )
        .ended().output
        // One indented document, or one on each line; notes may surround them.
        let documents = output.matches(of: /(?ms)^\{$.*?^\}$|^\{[^\n]+\}$/).map { $0.output }
        present = try documents.flatMap { Self.fields(of: try JSONValue(parsing: Array($0.utf8))) }
      }
      #expect(Set(rows.map { $0[1] }).subtracting(present) == [], "\(command)")
    }
  }
}
