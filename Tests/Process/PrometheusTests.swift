import Foundation
import JSONDocument
import TestSupport
import Testing

@testable import ClusterHarness

/// The files in `Docs/examples/monitoring`, against a real Prometheus.
@Suite(.needsRunner, .needsPrometheus) struct PrometheusTests {
  private static let rules: String = Repository.path("Docs/examples/monitoring/rules.yaml")
  private static let pods: String = "/api/v1/namespaces/default/pods"

  @Test func eachAlertFiresOnItsCause() async throws {
    let cases = Repository.path("Tests/Process/Monitoring/rules-test.yaml")
    try await ServerProcess(command: ["promtool", "test", "rules", cases]).ended()
      .expect("SUCCESS", status: 0)
    let text = try String(contentsOfFile: cases, encoding: .utf8)
    let alerts = try String(contentsOfFile: Self.rules, encoding: .utf8).matches(of: /alert: (\w+)/)
    #expect(!alerts.isEmpty)
    for alert in alerts { #expect(text.contains("name: \(alert.1)\n"), "\(alert.1) has no case") }
  }

  @Test func rulesAndDashboardWorkOnACluster() async throws {
    let home = try ServerHome(ids: [1, 2, 3])
    let settings = try String(contentsOfFile: home.configuration, encoding: .utf8)
    // The first backup is due after one interval.
    try (settings + "backups:\n  interval: 8s\n")
      .write(toFile: home.configuration, atomically: true, encoding: .utf8)
    let servers = try [1, 2, 3].map(home.start)
    defer { for server in servers { server.signal(SIGKILL) } }
    for (index, server) in servers.enumerated() {
      try await server.printed("serving")
      try await home.client(index + 1).untilReady(server)
    }
    let client = try home.client(1)
    let prometheus = try await PrometheusServer(
      configuration: configuration(home), directory: home.folder.path)
    defer { prometheus.process.signal(SIGKILL) }
    try await prometheus.waitFor("sum(up) == 9")

    try await checkScheduling(client, prometheus)
    try await checkJobs(client, prometheus)
    for query in try dashboardQueries() { try await prometheus.waitFor(query) }
    try await checkRules(prometheus)

    for server in servers.dropFirst() { try await server.stop(SIGKILL) }
    try await prometheus.waitFor(#"ALERTS{alertname="TaffrailNoLeader"}"#)
    try await prometheus.waitFor(#"count(ALERTS{alertname="TaffrailPeerDisconnected"}) == 2"#)
  }

  /// One job per component, as in `values.yaml`.
  private func configuration(_ home: ServerHome) -> JSONValue {
    let credential = home.credential("admin")
    let targets = home.servers.map { JSONValue.string("127.0.0.1:\($0.apiPort)") }
    let tls: JSONValue = [
      "ca_file": .string("\(home.home)/pki/ca.crt"), "server_name": "kubernetes",
      "cert_file": .string(credential.certificate), "key_file": .string(credential.key),
    ]
    let jobs = ["apiserver", "kube-controller-manager", "kube-scheduler"].map { job -> JSONValue in
      [
        "job_name": .string(job), "scheme": "https", "tls_config": tls,
        "params": ["component": [.string(job)]], "static_configs": [["targets": .array(targets)]],
      ]
    }
    return [
      "global": ["scrape_interval": "2s", "evaluation_interval": "1s"],
      "rule_files": [.string(Self.rules)], "scrape_configs": .array(jobs),
    ]
  }

  /// Binds one pod, and leaves one unschedulable and one gated.
  private func checkScheduling(_ client: APIClient, _ prometheus: PrometheusServer) async throws {
    let node = try await client.post(
      "/api/v1/nodes",
      #"{"metadata":{"name":"n"},"status":{"allocatable":{"pods":"9"},"capacity":{"pods":"9"}}}"#)
    try #require(node.status == 201, "\(node)")
    for (name, field) in [
      ("bound", #""tolerations":[{"operator":"Exists"}]"#),
      ("unschedulable", #""nodeSelector":{"a":"b"}"#),
      ("gated", #""schedulingGates":[{"name":"wait"}]"#),
    ] {
      let pod =
        #"{"metadata":{"name":"\#(name)"},"spec":{"containers":[{"name":"c","image":"i"}],\#(field)}}"#
      try await eventually("the default service account") {
        try await client.post(Self.pods, pod).status == 201
      }
    }
    for query in [
      #"sum(scheduler_schedule_attempts_total{result="scheduled"}) == 1"#,
      #"sum(scheduler_schedule_attempts_total{result="unschedulable"}) > 0"#,
      "sum(scheduler_pod_scheduling_sli_duration_seconds_count) == 1",
      #"sum(scheduler_pending_pods{queue="unschedulable"}) == 1"#,
      #"sum(scheduler_pending_pods{queue="gated"}) == 1"#,
    ] {
      try await prometheus.waitFor(query)
    }
  }

  private func checkJobs(_ client: APIClient, _ prometheus: PrometheusServer) async throws {
    try await prometheus.waitFor("count(sum by (name) (leader_election_master_status) == 1) == 2")
    try await prometheus.waitFor(#"sum(workqueue_adds_total{name="root_ca_cert_publisher"}) > 0"#)
    let duplicates = try await prometheus.samples(
      #"count without (job) (label_replace({__name__=~".+", __name__!~"up|scrape_.*"}, "#
        + #""metric", "$1", "__name__", "(.*)")) > 1"#)
    #expect(duplicates.isEmpty, "\(duplicates.prefix(3))")

    let all = try await client.get("/metrics").body
    for name in [
      "apiserver_request_total", "leader_election_master_status", "scheduler_pending_pods",
    ] {
      #expect(all.ranges(of: "# TYPE \(name) ").count == 1)
    }
    try await client.get("/metrics?component=kube-proxy")
      .expectStatus(404, "NotFound", "apiserver, kube-controller-manager, kube-scheduler")
    #expect(
      try await APIClient(port: client.port).get("/metrics?component=kube-scheduler").status == 401)
  }

  /// Every rule evaluates, uses metrics that exist, and is inactive.
  private func checkRules(_ prometheus: PrometheusServer) async throws {
    let groups = try await prometheus.get("rules")["groups"]?.arrayValue ?? []
    let rules = groups.flatMap { $0["rules"]?.arrayValue ?? [] }
    #expect(!rules.isEmpty)
    let names = try await prometheus.get("label/__name__/values").arrayValue ?? []
    for rule in rules {
      #expect(rule["health"] == "ok", "\(rule)")
      let query = try #require(rule["query"]?.stringValue)
      try await prometheus.waitFor("absent(\(query))")
      // This cluster has no etcd, no bucket and no snapshot in flight.
      for name in query.matches(of: /(?:taffrail|process)_\w+/).map({ String($0.0) })
      where !["etcd_", "backup_s3_", "snapshot_"].contains(where: {
        name.hasPrefix("taffrail_" + $0)
      }) {
        #expect(names.contains(.string(name)), "\(name) is not served")
      }
    }
    try await prometheus.waitFor("absent(ALERTS)")
  }

  private func dashboardQueries() throws -> [String] {
    let path = Repository.path("Docs/examples/monitoring/dashboard.json")
    let dashboard = try JSONValue(parsing: String(contentsOfFile: path, encoding: .utf8))
    let targets = (dashboard["panels"]?.arrayValue ?? []).flatMap {
      $0["targets"]?.arrayValue ?? []
    }
    let variable = try #require(dashboard.at("templating", "list")?[1]?["query"]?.stringValue)
    let source = try #require(variable.wholeMatch(of: /label_values\((\w+), instance\)/))
    #expect(!targets.isEmpty)
    return try [String(source.1)]
      + targets.map {
        try #require($0["expr"]?.stringValue).replacing("$instance", with: ".+")
          .replacing("$__rate_interval", with: "5m")
      }
  }
}
