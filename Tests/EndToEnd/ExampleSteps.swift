import Foundation
import TestSupport
import Testing

@testable import ClusterHarness

/// Runs the manifests in `Docs/examples` and checks the behavior that their README describes.
enum Examples {
  static func run(_ cluster: TestCluster) throws {
    let statefulSet = Example(cluster, file: "statefulset", namespace: "example-statefulset")
    let rollout = Example(cluster, file: "rolling-update", namespace: "example-rollout")
    let sidecar = Example(cluster, file: "sidecar", namespace: "example-sidecar")
    let election = Example(cluster, file: "leader-election", namespace: "example-election")
    let examples = [statefulSet, rollout, sidecar, election]
    // Applying all of them first lets their pods start concurrently.
    for example in examples { cluster.kubectl("apply", "-f", example.path).expect("created") }
    defer {
      cluster.shell.run(["kubectl", "delete", "namespace"] + examples.map(\.namespace)).expect()
    }
    // The deleted leader's Lease expires while the other examples are checked.
    let firstLeader = try waitForLeader(election, otherThan: "")
    election.kubectl("delete", "pod", String(firstLeader), "--wait=false").expect("deleted")
    checkSidecar(sidecar)
    checkStatefulSet(statefulSet)
    checkRollingUpdate(rollout)
    #expect(try waitForLeader(election, otherThan: firstLeader) != firstLeader)
  }

  private static func checkSidecar(_ example: Example) {
    example.kubectl("wait", "--for=condition=Complete", "job/fetch", Wait.flag).expect()
    example.kubectl("logs", "job/fetch", "-c", "main").expect("written by the init container")
    // The sidecar never exits by itself, so the kubelet must have stopped it.
    example.waitFor(
      "a terminated sidecar", from: "get", "pods", "-o",
      "jsonpath={.items[0].status.initContainerStatuses[?(@.state.terminated)].name}"
    ) { $0 == "setup server" }
  }

  private static func checkStatefulSet(_ example: Example) {
    func expectStarts(_ count: Int, of pod: String, seenFrom client: String) {
      example.waitFor(
        "\(count) starts of \(pod)", from: "exec", client, "--",
        "timeout", "3", "wget", "-qO-", "\(pod).counter:8080"
      ) { $0 == "\(pod) starts: \(count)\n" }
    }
    example.kubectl("rollout", "status", "statefulset/counter", Wait.flag).expect()
    example.kubectl("get", "pvc", "-o", "jsonpath={.items[*]['metadata.name', 'status.phase']}")
      .expect("data-counter-0 data-counter-1 Bound Bound")
    expectStarts(1, of: "counter-1", seenFrom: "counter-0")
    example.kubectl("delete", "pod", "counter-1").expect("deleted")
    expectStarts(2, of: "counter-1", seenFrom: "counter-0")
    expectStarts(1, of: "counter-0", seenFrom: "counter-1")
  }

  private static func checkRollingUpdate(_ example: Example) {
    func expectServed(_ version: String) {
      let path = "/api/v1/namespaces/\(example.namespace)/services/app/proxy/"
      example.waitFor(version, from: "get", "--raw", path) { $0 == version + "\n" }
    }
    func expectRolledOut(_ version: String) {
      example.kubectl("rollout", "status", "deployment/app", Wait.flag).expect()
      example.kubectl("set", "env", "deployment/app", "--list")
        .expect("VERSION=\(version)", "PORT=8080")
      expectServed(version)
    }
    expectRolledOut("v1")
    example.kubectl("set", "env", "deployment/app", "VERSION=v2").expect("updated")
    expectRolledOut("v2")

    example.kubectl("set", "env", "deployment/app", "VERSION=v3", "PORT=9090").expect("updated")
    example.waitFor(
      "a running but unready v3 pod", from: "get", "pods", "--field-selector=status.phase=Running",
      "-o",
      "jsonpath={range .items[*]}{.spec.containers[0].env[0].value}"
        + ":{.status.containerStatuses[0].ready} {end}"
    ) { $0.split(separator: " ").sorted() == ["v2:true", "v2:true", "v3:false"] }
    expectServed("v2")
    example.kubectl("rollout", "undo", "deployment/app").expect("rolled back")
    expectRolledOut("v2")
  }

  /// Waits until a pod other than `previous` holds and has renewed the Lease; returns its name.
  private static func waitForLeader(_ example: Example, otherThan previous: Substring) throws
    -> Substring
  {
    let lease = example.waitFor(
      "a renewed Lease", from: "get", "lease", "leader", "-o",
      "jsonpath={.spec.holderIdentity} {.spec.acquireTime} {.spec.renewTime}"
    ) { output in
      let fields = output.split(separator: " ")
      return fields.count == 3 && fields[0] != previous && fields[2] > fields[1]
    }
    let holder = try #require(lease.split(separator: " ").first)
    example.waitFor("one leader and one follower", from: "logs", "-l=app=candidate", "--tail=1") {
      $0.contains("\(holder): leading") && $0.contains(": following \(holder)")
    }
    return holder
  }
}

/// One manifest in `Docs/examples`, with kubectl scoped to its namespace.
private struct Example {
  let shell: Shell
  let path: String
  let namespace: String

  init(_ cluster: TestCluster, file: String, namespace: String) {
    shell = cluster.shell
    path = "\(cluster.repository)/Docs/examples/\(file).yaml"
    self.namespace = namespace
  }

  func kubectl(_ arguments: String...) -> CommandResult {
    shell.run(["kubectl", "-n", namespace] + arguments)
  }

  /// Repeats a kubectl command until its output satisfies `condition`, and returns that output.
  /// Records a failure on timeout.
  @discardableResult
  func waitFor(
    _ description: String, from arguments: String...,
    sourceLocation: SourceLocation = #_sourceLocation, condition: (String) -> Bool
  ) -> String {
    let result = shell.until(["kubectl", "-n", namespace] + arguments) { condition($0.output) }
    let isSatisfied = condition(result.output)
    #expect(isSatisfied, "Expected \(description):\n\(result)", sourceLocation: sourceLocation)
    return result.output
  }
}
