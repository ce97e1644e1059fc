import Foundation
import TestSupport
import Testing

@testable import ClusterHarness

/// What a node decides about its pods: whom it takes, when they end, and what changes as they run.
enum PodDecisions {
  private static let pods = """
    apiVersion: v1
    kind: Pod
    metadata: {name: steady, namespace: demo}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: main
        image: taffrail/busybox:1
        command: [sleep, "1000"]
        resources: {requests: {cpu: 20m, memory: 20Mi}, limits: {cpu: 30m, memory: 30Mi}}
    ---
    apiVersion: v1
    kind: Pod
    metadata: {name: late, namespace: demo}
    spec:
      activeDeadlineSeconds: 1
      terminationGracePeriodSeconds: 1
      containers: [{name: main, image: "taffrail/busybox:1", command: [sleep, "1000"]}]
    ---
    apiVersion: v1
    kind: Pod
    metadata: {name: large, namespace: demo}
    spec:
      nodeName: worker-1
      containers: [{name: main, image: "taffrail/busybox:1", resources: {requests: {cpu: "1000"}}}]
    """

  static func run(_ cluster: TestCluster) throws {
    cluster.createDemoNamespace()
    cluster.kubectl("apply", "-f", "-", input: pods).expect("pod/steady created")
    cluster.kubectl(
      "wait", "--for=condition=Ready", "pod/steady", "-n", "demo", Wait.flag
    ).expect("condition met")
    ephemeralContainer(cluster)
    resize(cluster)
    for (name, reason) in [("late", "DeadlineExceeded"), ("large", "OutOfcpu")] {
      cluster.kubectlUntil(
        "get", "pod", name, "-n", "demo", "-o", "jsonpath={.status.phase} {.status.reason}"
      ) { $0.output.hasPrefix("Failed") }.expect("Failed \(reason)")
    }
    cluster.kubectl("delete", "pod", "steady", "late", "large", "-n", "demo").expect("deleted")
  }

  private static func ephemeralContainer(_ cluster: TestCluster) {
    cluster.kubectl(
      "debug", "steady", "-n", "demo", "--image=taffrail/busybox:2", "--target=main", "-c", "look",
      "--", "sh", "-c", "echo looking; sleep 2000"
    ).expect()
    cluster.kubectlUntil("logs", "steady", "-n", "demo", "-c", "look") {
      $0.output.contains("looking")
    }.expect("looking")
    // It sees the processes of the container that it was added for.
    cluster.kubectl("exec", "steady", "-n", "demo", "-c", "look", "--", "ps").expect(
      "1 root     sleep 1000", "sleep 2000")
  }

  private static func resize(_ cluster: TestCluster) {
    cluster.kubectl(
      "patch", "pod", "steady", "-n", "demo", "--subresource", "resize", "-p",
      #"{"spec":{"containers":[{"name":"main","resources":{"limits":{"memory":"40Mi"}}}]}}"#
    ).expect("patched")
    cluster.kubectlUntil(
      "get", "pod", "steady", "-n", "demo", "-o",
      "jsonpath={.status.containerStatuses[0].resources.limits.memory} {.status.conditions[*].type}"
    ) { $0.output.hasPrefix("40Mi") && !$0.output.contains("Resize") }.expect("40Mi")
    // With one hierarchy of cgroups or with several.
    cluster.kubectl(
      "exec", "steady", "-n", "demo", "-c", "main", "--", "sh", "-c",
      "cat /sys/fs/cgroup/memory.max /sys/fs/cgroup/memory/memory.limit_in_bytes 2>/dev/null; true"
    ).expect("41943040")
    cluster.kubectl(
      "get", "pod", "steady", "-n", "demo", "-o",
      "jsonpath={.status.containerStatuses[0].restartCount}"
    ).expect("0")
  }
}
