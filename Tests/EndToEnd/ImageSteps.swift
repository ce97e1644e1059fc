import Foundation
import TestSupport
import Testing

@testable import ClusterHarness

/// Images from a registry that this test serves, and what happens around the start and end of
/// their containers.
enum Images {
  /// The host, as nodes see it.
  static let server = "172.29.67.1"

  static func run(_ cluster: TestCluster) throws {
    let files = cluster.repository + "/Tests/EndToEnd/Registry"
    let folder = cluster.root + "/registry"
    let images =
      ProcessInfo.processInfo.environment["TAFFRAIL_IMAGES"] ?? cluster.repository
      + "/.build/images"
    cluster.shell.run(["sh", files + "/make-registry", folder, images]).expect()
    let log = folder + "/httpd.log"
    let started = cluster.shell.run([
      "sh", "-c",
      "busybox httpd -f -vv -p \(server):17500 -h \(folder)/www -c \(folder)/httpd.conf"
        + " >\(log) 2>&1 & echo $!",
    ])
    let process = try #require(
      Int32(started.output.trimmingCharacters(in: .newlines)), "\(started)")
    defer { kill(process, SIGTERM) }
    let mirror = cluster.home + "/certs.d/registry.test"
    try FileManager.default.createDirectory(atPath: mirror, withIntermediateDirectories: true)
    // Both, so that nothing else is asked when this server says no.
    let hosts = """
      server = "http://\(server):17500"
      [host."http://\(server):17500"]
        capabilities = ["pull", "resolve"]

      """
    try hosts.write(
      toFile: mirror + "/hosts.toml", atomically: true, encoding: .utf8)

    let pods = try String(contentsOfFile: files + "/pods.yaml", encoding: .utf8)
      .replacingOccurrences(of: "SERVER", with: server)
    cluster.kubectl("apply", "-f", "-", input: pods).expect("pod/public created")
    try ends(cluster)
    refusals(cluster)
    try nodeLogin(cluster)
    hooks(cluster, log: log)
    cluster.kubectl("delete", "namespace", "images", Wait.flag).expect()
  }

  private static func field(_ cluster: TestCluster, _ pod: String, _ path: String, _ wanted: String)
  {
    cluster.kubectlUntil(
      "get", "pod", pod, "-n", "images", "-o", "jsonpath={\(path)}"
    ) { $0.output == wanted }.expect(wanted)
  }

  private static func ends(_ cluster: TestCluster) throws {
    let ended = ".status.containerStatuses[0].state.terminated"
    field(cluster, "public", "\(ended).message", "33:7\n")
    field(cluster, "private", "\(ended).message", "www\nfailed")
    field(cluster, "private", "\(ended).exitCode", "3")
    cluster.kubectl("logs", "public", "-n", "images").expect("from the registry")
    cluster.kubectl("describe", "pod", "public", "-n", "images").expect(
      "Pulling image \"registry.test/public:1.oci\"", "Successfully pulled image")
    cluster.kubectlUntil("get", "nodes", "-o", "jsonpath={.items[*].status.images[*].names}") {
      $0.output.contains("registry.test/public:1.oci")
    }.expect("registry.test/public:1.oci", "taffrail/busybox:1")
  }

  /// A pod without pull secrets gets a private image through a mirror of `registries.yaml`.
  private static func nodeLogin(_ cluster: TestCluster) throws {
    let path = cluster.home + "/registries.yaml"
    defer { unlink(path) }
    // If the mirror fails, the fallback is a closed port on the node's loopback address.
    let registry = "127.0.0.1:1"
    let text = """
      mirrors: {"\(registry)": {endpoint: ["http://\(server):17500"]}}
      configs: {"\(server):17500": {auth: {username: robot, password: secret}}}
      """
    try text.write(toFile: path, atomically: true, encoding: .utf8)
    cluster.kubectl(
      "run", "mirrored", "-n", "images", "--restart=Never", "--image-pull-policy=Always",
      "--image=\(registry)/private:1.oci", "--command", "--", "true"
    ).expect("created")
    field(cluster, "mirrored", ".status.phase", "Succeeded")
  }

  private static func refusals(_ cluster: TestCluster) {
    let reasons = ".status.containerStatuses[*].state.waiting.reason"
    field(
      cluster, "refused", reasons,
      "ErrImageNeverPull ImagePullBackOff InvalidImageName CreateContainerConfigError")
    field(cluster, "sysctl", ".status.reason", "SysctlForbidden")
    field(cluster, "sysctl", ".status.phase", "Failed")
  }

  private static func hooks(_ cluster: TestCluster, log: String) {
    func heard(_ path: String) {
      let result = cluster.shell.until(["cat", log]) { $0.output.contains(path) }
      #expect(result.output.contains(path), "\(result)")
    }
    heard("/started")
    cluster.kubectl("wait", "pod/hooks", "-n", "images", "--for=condition=Ready", Wait.flag)
      .expect("condition met")
    cluster.kubectl("delete", "pod", "hooks", "-n", "images").expect("deleted")
    heard("/stopping")
    field(cluster, "stillborn", ".status.phase", "Failed")
    field(cluster, "stillborn", ".status.containerStatuses[0].state.terminated.exitCode", "9")
    cluster.kubectl("get", "events", "-n", "images").expect("FailedPostStartHook")
  }
}
