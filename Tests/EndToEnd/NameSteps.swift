import ChildProcesses
import Foundation
import TestSupport
import Testing

@testable import ClusterHarness

/// How pods and their users find each other: by name, and by the ports of nodes.
enum Names {
  static let demo = ["-n", "demo"]

  static func run(_ cluster: TestCluster) throws {
    try cluster.deployWeb()
    cluster.kubectl("get", "service", "kube-dns", "-n", "kube-system").expect(
      "ClusterIP", "10.97.0.10", "53/UDP,53/TCP")
    cluster.kubectl("apply", "-f", "-", input: manifest).expect("pod/caller created")
    cluster.kubectl(
      "wait", "pod/caller", "pod/peer", "-n", "demo", "--for=condition=Ready", Wait.flag
    ).expect("condition met")
    names(cluster)
    hosts(cluster)
    let node = try ports(cluster)
    policies(cluster)
    try logOverWebSocket(cluster)
    let listRules = node + ["/usr/sbin/nft", "list", "table", "ip", "taffrail-host-ports"]
    cluster.shell.run(listRules).expect("18080")
    cluster.kubectl("delete", "-f", "-", "--now", input: manifest).expect("deleted")
    // The next pod may have the same port.
    let rules = cluster.shell.run(listRules)
    rules.expect("chain ports")
    #expect(!rules.output.contains("18080"))
  }

  private static func names(_ cluster: TestCluster) {
    func look(_ type: String, _ name: String) -> [String] {
      [
        "kubectl", "exec", "caller", "-n", "demo", "--", "nslookup", "-type=\(type)", name,
      ]
    }
    let address = cluster.kubectl(
      "get", "pod", "peer", "-n", "demo", "-o", "jsonpath={.status.podIP}"
    ).output
    // The node's agent hears of a new endpoint within moments.
    let peer = cluster.shell.until(look("a", "peer.peers.demo.svc.cluster.local")) {
      $0.output.contains(address)
    }
    peer.expect("Address: \(address)")
    for (type, name, expected) in [
      ("a", "kubernetes.default.svc.cluster.local", "10.97.0.1"),
      ("a", "peers.demo.svc.cluster.local", address),
      ("a", "outside.demo.svc.cluster.local", "kubernetes.default.svc.cluster.local"),
      ("srv", "_http._tcp.web.demo.svc.cluster.local", "80 web.demo.svc.cluster.local"),
      ("ptr", "1.0.97.10.in-addr.arpa", "kubernetes.default.svc.cluster.local"),
    ] {
      cluster.shell.run(look(type, name)).expect(expected)
    }
    let missing = cluster.shell.run(look("a", "nobody.demo.svc.cluster.local"))
    #expect(missing.status != 0 && (missing.output + missing.errors).contains("NXDOMAIN"))
    // A short name is completed by the search domains, and the service answers.
    cluster.kubectl("exec", "caller", "-n", "demo", "--", "wget", "-qO-", "http://web.demo/")
      .expect("hello from web-")
  }

  private static func hosts(_ cluster: TestCluster) {
    cluster.kubectl("exec", "peer", "-n", "demo", "--", "cat", "/etc/hosts").expect(
      "# Kubernetes-managed hosts file.", "\tpeer.peers.demo.svc.cluster.local\tpeer",
      "192.0.2.7\tfriend")
    cluster.kubectl("exec", "peer", "-n", "demo", "--", "hostname").expect(
      "peer.peers.demo.svc.cluster.local")
  }

  /// One number, twice: on the node's own address, and for whoever is on the node.
  ///
  /// - Returns: how a command is run in the node's network.
  private static func ports(_ cluster: TestCluster) throws -> [String] {
    let node = cluster.kubectl(
      "get", "pod", "peer", "-n", "demo", "-o", "jsonpath={.status.hostIP} {.spec.nodeName}"
    ).output.split(separator: " ").map(String.init)
    try #require(node.count == 2)
    let fetch = ["timeout", "3", "busybox", "wget", "-qO-"]
    cluster.shell.run(fetch + ["http://\(node[0]):18080/"]).expect("peer")
    let namespaces = cluster.shell.run(["ip", "netns", "list"]).output.split(separator: "\n")
    let inside = try #require(
      namespaces.map { String($0.prefix { $0 != " " }) }.first {
        $0.hasSuffix(node[1]) && Workload.isOfCluster($0, cluster)
      }, "no namespace of \(node[1]) in \(namespaces)")
    let entering = ["nsenter", "--net=/var/run/netns/\(inside)"]
    cluster.shell.run(entering + fetch + ["http://127.0.0.1:18080/"]).expect("caller")
    return entering
  }

  /// A policy closes the peer to everybody but friends; its probes go on.
  private static func policies(_ cluster: TestCluster) {
    let policy = """
      apiVersion: networking.k8s.io/v1
      kind: NetworkPolicy
      metadata: {name: friends, namespace: demo}
      spec:
        podSelector: {matchLabels: {group: peers}}
        ingress:
        - from: [{podSelector: {matchLabels: {friend: "yes"}}}]
          ports: [{port: 8080}]
      """
    let fetch = [
      "kubectl", "exec", "caller", "-n", "demo", "--", "timeout", "1", "wget", "-qO-",
      "http://peer.peers.demo:8080/",
    ]
    cluster.shell.run(fetch).expect("peer")
    // The peer's kernel accepts the connection, so only a dropped packet can time out.
    func connect(to pod: String) -> [String] {
      let address = cluster.kubectl(
        "get", "pods", "-n", "demo", "-l", pod, "-o", "jsonpath={.items[0].status.podIP}"
      ).output
      return ["kubectl", "exec", "caller"] + demo
        + ["--", "nc", "-w", "1", address, "8080", "-e", "true"]
    }
    let (probe, control) = (connect(to: "group=peers"), connect(to: "app=web"))
    cluster.shell.run(probe).expect()
    cluster.kubectl("apply", "-f", "-", input: policy).expect("created")
    _ = cluster.shell.until(probe) { $0.errors.contains("nc: timed out") }
    for _ in 0..<3 {
      cluster.shell.run(probe).expect("nc: timed out", status: 1)
      cluster.shell.run(control).expect()
    }
    cluster.kubectl("label", "pod", "caller", "-n", "demo", "friend=yes").expect("labeled")
    cluster.shell.until(fetch) { $0.status == 0 }.expect("peer")
    KubeletConnections.expectTwoPerNode(cluster)
    cluster.kubectl("delete", "-f", "-", input: policy).expect("deleted")
    cluster.kubectl(
      "get", "pod", "peer", "-n", "demo", "-o", "jsonpath={.status.containerStatuses[0].ready}"
    ).expect("true")
  }

  /// Through `kubectl proxy`, which brings the client's rights.
  private static func logOverWebSocket(_ cluster: TestCluster) throws {
    let request = """
      GET /api/v1/namespaces/demo/pods/peer/log HTTP/1.1\\r\\nHost: localhost\\r\\n\
      Connection: Upgrade\\r\\nUpgrade: websocket\\r\\nSec-WebSocket-Version: 13\\r\\n\
      Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\\r\\n\
      Sec-WebSocket-Protocol: binary.k8s.io\\r\\n\\r\\n
      """
    let log = cluster.root + "/proxy.txt"
    let proxy = try ChildProcess.start(
      ["kubectl", "proxy", "--port=0"],
      .init(output: .appended(toFile: log), environment: cluster.shell.environment))
    defer { proxy.terminateAndWait() }
    let started = Shell().until(["cat", log]) { $0.output.hasSuffix("\n") }
    let port = started.output.split(separator: ":").last?.filter(\.isNumber) ?? ""
    // The connection stays open for a second; a slow machine gets another try.
    let answer = cluster.shell.until(
      [
        "sh", "-c",
        "{ printf '\(request)'; sleep 1; } | timeout 5 busybox nc 127.0.0.1 \(port) | tr -d '\\0'",
      ]
    ) { $0.output.contains("peer is alive") }
    answer.expect(
      "101 Switching Protocols", "s3pPLMBiTxaQ9kYGzzhZRbK+xOo=", "binary.k8s.io",
      "peer is alive")
  }

  private static let manifest = """
    apiVersion: v1
    kind: Service
    metadata: {name: peers, namespace: demo}
    spec:
      clusterIP: None
      selector: {group: peers}
    ---
    apiVersion: v1
    kind: Service
    metadata: {name: outside, namespace: demo}
    spec:
      type: ExternalName
      externalName: kubernetes.default.svc.cluster.local
    ---
    apiVersion: v1
    kind: Pod
    metadata: {name: peer, namespace: demo, labels: {group: peers}}
    spec:
      nodeName: worker-2
      hostname: peer
      subdomain: peers
      setHostnameAsFQDN: true
      terminationGracePeriodSeconds: 0
      hostAliases: [{ip: 192.0.2.7, hostnames: [friend]}]
      containers:
      - name: main
        image: taffrail/busybox:1
        command: [sh, -c, "echo peer is alive; mkdir -p /www; echo peer > /www/index.html; exec httpd -f -p 8080 -h /www"]
        ports: [{containerPort: 8080, hostPort: 18080, hostIP: 172.29.67.12}]
        readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 1}
    ---
    apiVersion: v1
    kind: Pod
    metadata: {name: caller, namespace: demo}
    spec:
      nodeName: worker-2
      terminationGracePeriodSeconds: 0
      containers:
      - name: main
        image: taffrail/busybox:1
        command: [sh, -c, "mkdir -p /www; echo caller > /www/index.html; exec httpd -f -p 8080 -h /www"]
        ports: [{containerPort: 8080, hostPort: 18080, hostIP: 127.0.0.1}]
        readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 1}

    """
}
