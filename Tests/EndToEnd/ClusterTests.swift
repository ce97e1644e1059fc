import ClusterConfiguration
import Foundation
import Supervision
import TestSupport
import Testing

@testable import ClusterHarness

/// Tests of local clusters. They use the same ports, so one runs at a time.
@Suite(.needsRunner, .serialized)
struct ClusterTests {
  /// The verdict of the trial that `taffrail up` makes.
  static let hasRuntime: Task<Bool, any Error> = Task {
    try await ContainerProbe(home: TaffrailHome(path: "/tmp")).obstacle() == nil
  }
}

enum Discovery {
  static func run(_ cluster: TestCluster) throws {
    cluster.kubectl("version").expect("Server Version: v1.36")
    cluster.kubectl("cluster-info").expect("is running at")
    cluster.kubectl("api-resources").expect(
      "pods", "deployments", "deploy", "endpointslices", "leases")
    cluster.kubectl("get", "--raw", "/readyz?verbose").expect("[+]ping ok", "readyz check passed")
    let nodes = cluster.kubectlUntil("get", "nodes", "-o", "wide") {
      $0.output.components(separatedBy: " Ready ").count == 3
    }
    nodes.expect("worker-1", "worker-2", "Ready", "containerd://")
    cluster.kubectl("explain", "deployment.spec.replicas").expect("replicas")
    // Running up again changes nothing.
    let before = try cluster.serverProcesses()
    #expect(cluster.up().status == 0)
    #expect(try cluster.serverProcesses() == before)
  }
}

enum Workload {
  static let demo = ["-n", "demo"]

  static func run(_ cluster: TestCluster) throws {
    cluster.kubectl("delete", "namespace", "demo", "--ignore-not-found").expect()
    cluster.kubectl("apply", "-f", cluster.repository + "/Docs/examples/web.yaml").expect(
      "namespace/demo created", "deployment.apps/web created", "service/web created")
    cluster.kubectl(
      "rollout", "status", "deployment/web", "-n", "demo", Wait.flag
    ).expect("successfully rolled out")
    let pods = cluster.kubectl("get", "pods", "-n", "demo", "-o", "wide")
    pods.expect("1/1", "Running", "10.245.", "worker-1", "worker-2")
    let name = try #require(pods.output.split(separator: "\n").dropFirst().first).prefix {
      $0 != " "
    }
    cluster.kubectl("describe", "pod", String(name), "-n", "demo").expect(
      "Scheduled", "Pulled", "Created", "Started", "PodScheduled", "of config map 'web'")
    cluster.kubectl("logs", String(name), "-n", "demo").expect("serving as \(name)")
    // -f prints what there was, and follows until it is killed.
    let followed = cluster.root + "/followed"
    cluster.shell.run([
      "sh", "-c",
      "kubectl logs -f \(name) -n demo >\(followed) & "
        + "until grep -s serving \(followed); do sleep 0.05; done; "
        + "kubectl logs \(name) -n demo >/dev/null; kill -9 $!; wait $!",
    ]).expect("serving as \(name)", status: 128 + SIGKILL)
    try streams(cluster, pod: String(name))
    try service(cluster)
    try scaling(cluster)
    try healing(cluster)
    try rolling(cluster)
  }

  /// What goes into a running pod and comes out of it.
  static func streams(_ cluster: TestCluster, pod: String) throws {
    cluster.kubectl("exec", "-i", pod, "-n", "demo", "--", "cat", input: "through and back").expect(
      "through and back")
    let failed = cluster.kubectl("exec", pod, "-n", "demo", "--", "sh", "-c", "echo no >&2; exit 7")
    #expect(failed.status == 7 && failed.errors.contains("no"), "\(failed)")
    let file = cluster.root + "/copied"
    cluster.kubectl("cp", "demo/\(pod):/tmp/www/index.html", file).expect()
    #expect(try String(contentsOfFile: file, encoding: .utf8) == "hello from \(pod)\n")
    cluster.kubectl(
      "get", "--raw", "/api/v1/namespaces/demo/services/web:http/proxy/index.html"
    ).expect("hello from web-")
    let forwards = cluster.root + "/forwards"
    cluster.shell.run([
      "sh", "-c",
      "timeout \(Wait.limitSeconds) kubectl port-forward -n demo pod/\(pod) :8080 >\(forwards) & "
        + "until port=$(grep -o '127.0.0.1:[0-9]*' \(forwards)); do sleep 0.05; done; "
        + "busybox wget -qO- http://$port/; kill $!",
    ]).expect("hello from \(pod)")
  }

  static func service(_ cluster: TestCluster) throws {
    let address = cluster.kubectl(
      "get", "service", "web", "-n", "demo", "-o", "jsonpath={.spec.clusterIP}"
    ).output
    #expect(address.hasPrefix("10.97."))
    let fetch = ["timeout", "3", "busybox", "wget", "-qO-", "http://\(address)/"]
    func answers(_ prefix: [String]) -> Set<String> {
      var seen: Set<String> = []
      _ = cluster.shell.until(prefix + fetch) { result in
        if result.status == 0 { seen.insert(result.output) }
        return seen.count == 3
      }
      return seen
    }
    #expect(answers([]).count == 3, "from the host, all three pods answer")
    let namespaces = cluster.shell.run(["ip", "netns", "list"]).output
    for node in ["worker-1", "worker-2"] {
      let name = try #require(
        namespaces.split(separator: "\n").map { $0.prefix { $0 != " " } }.first {
          $0.hasSuffix(node) && isOfCluster(String($0), cluster)
        }, "no namespace of \(node) in \(namespaces)")
      #expect(
        answers(["nsenter", "--net=/var/run/netns/\(name)"]).count == 3, "from node \(node)")
    }
    cluster.kubectl(
      "run", "client", "-n", "demo", "--image=taffrail/busybox:1", "--restart=Never",
      "--command", "--", "sh", "-c",
      "i=0; while [ $i -lt 30 ]; do timeout 3 wget -qO- http://\(address)/; i=$((i+1)); done"
    ).expect("pod/client created")
    cluster.kubectlUntil(
      "get", "pod", "client", "-n", "demo", "-o", "jsonpath={.status.phase}"
    ) { $0.output == "Succeeded" }.expect("Succeeded")
    let log = cluster.kubectl("logs", "client", "-n", "demo").output
    #expect(Set(log.split(separator: "\n")).count == 3, "from a pod:\n\(log)")
    cluster.kubectl("delete", "pod", "client", "-n", "demo").expect("deleted")
  }

  /// Other clusters may live on this machine: ours are the namespaces in its node folders.
  static func isOfCluster(_ namespace: String, _ cluster: TestCluster) -> Bool {
    let addresses = cluster.shell.run([
      "nsenter", "--net=/var/run/netns/\(namespace)", "ip", "-4", "addr",
    ]).output
    return addresses.contains("172.29.67.")
  }

  static func ready(_ cluster: TestCluster, _ count: Int) {
    cluster.kubectlUntil(
      "get", "deployment", "web", "-n", "demo", "-o",
      "jsonpath={.status.replicas}/{.status.readyReplicas}/{.status.updatedReplicas}"
    ) { $0.output == "\(count)/\(count)/\(count)" }.expect("\(count)/\(count)/\(count)")
  }

  static func scaling(_ cluster: TestCluster) throws {
    cluster.kubectl("scale", "deployment/web", "-n", "demo", "--replicas=6").expect("scaled")
    ready(cluster, 6)
    cluster.kubectl("scale", "deployment/web", "-n", "demo", "--replicas=2").expect("scaled")
    ready(cluster, 2)
    cluster.kubectlUntil("get", "pods", "-n", "demo", "-l", "app=web", "-o", "name") {
      $0.output.split(separator: "\n").count == 2
    }.expect("pod/web-")
  }

  static func healing(_ cluster: TestCluster) throws {
    let jsonpath = "jsonpath={.items[0].metadata.name}"
    let first = cluster.kubectl("get", "pods", "-n", "demo", "-l", "app=web", "-o", jsonpath).output
    cluster.kubectl("delete", "pod", first, "-n", "demo").expect("deleted")
    ready(cluster, 2)
    cluster.kubectl("get", "pod", first, "-n", "demo").expect("NotFound", status: 1)
    // The container's process, killed from outside, is started again by its kubelet.
    let victim = cluster.kubectl("get", "pods", "-n", "demo", "-l", "app=web", "-o", jsonpath)
      .output
    let uid = cluster.kubectl(
      "get", "pod", victim, "-n", "demo", "-o", "jsonpath={.metadata.uid}"
    ).output
    let processes = cluster.shell.run([
      "sh", "-c",
      "for p in /proc/[0-9]*; do if grep -q 'httpd' $p/cmdline 2>/dev/null"
        + " && grep -aq 'POD=\(victim)' $p/environ 2>/dev/null; then echo ${p#/proc/}; fi; done",
    ])
    let pid = try #require(Int32(processes.output.split(separator: "\n").first ?? ""), "\(uid)")
    #expect(kill(pid, SIGKILL) == 0)
    cluster.kubectlUntil(
      "get", "pod", victim, "-n", "demo", "-o",
      "jsonpath={.status.containerStatuses[0].restartCount}/{.status.containerStatuses[0].ready}"
    ) { $0.output == "1/true" }.expect("1/true")
  }

  static func rolling(_ cluster: TestCluster) throws {
    cluster.kubectl("set", "env", "deployment/web", "-n", "demo", "EXTRA=moin").expect("updated")
    cluster.kubectl("rollout", "status", "deployment/web", "-n", "demo", Wait.flag).expect(
      "successfully rolled out")
    ready(cluster, 2)
    cluster.kubectl(
      "set", "image", "deployment/web", "-n", "demo", "web=taffrail/busybox:2"
    ).expect("image updated")
    cluster.kubectl("rollout", "status", "deployment/web", "-n", "demo", Wait.flag).expect(
      "successfully rolled out")
    cluster.kubectl(
      "get", "pods", "-n", "demo", "-l", "app=web", "--field-selector=status.phase=Running", "-o",
      "jsonpath={.items[*].spec.containers[0].image}"
    ).expect("taffrail/busybox:2")
    cluster.kubectl("rollout", "history", "deployment/web", "-n", "demo").expect("REVISION")
    cluster.kubectl("rollout", "undo", "deployment/web", "-n", "demo").expect("rolled back")
    cluster.kubectl("rollout", "status", "deployment/web", "-n", "demo", Wait.flag).expect(
      "successfully rolled out")
    cluster.kubectl(
      "get", "deployment", "web", "-n", "demo", "-o",
      "jsonpath={.spec.template.spec.containers[0].image}"
    ).expect("taffrail/busybox:1")
    ready(cluster, 2)
  }
}
