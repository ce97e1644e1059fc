import Foundation
import Testing

@testable import ClusterHarness

/// The metrics of the service proxy and DNS.
enum NodeMetrics {
  static func run(_ cluster: TestCluster) throws {
    try cluster.deployWeb()
    cluster.kubectlUntil(
      "exec", "deployment/web", "-n", "demo", "--", "timeout", "3", "wget", "-qO-", "http://web/"
    ) { $0.status == 0 }.expect("hello from web-")
    func scrape(_ query: String) -> String {
      ["worker-1", "worker-2"].map { node in
        let result = cluster.kubectl("get", "--raw", "/api/v1/nodes/\(node)/proxy/metrics\(query)")
        result.expect()
        return result.output
      }.joined()
    }
    let counters = [
      "kubelet": "kubelet_runtime_operations_total", "coredns": "coredns_dns_requests_total",
      "kube-proxy": "kubeproxy_network_programming_duration_seconds_count",
    ]
    let all = scrape("")
    #expect(all.contains(#"kubelet_started_containers_total{container_type="container"}"#))
    for (component, counter) in counters {
      let text = scrape("?component=\(component)")
      #expect(
        text.split(separator: "\n").contains { $0.hasPrefix(counter) && !$0.hasSuffix(" 0") },
        "\(counter) has counted nothing")
      #expect(counters.values.filter { text.contains($0) } == [counter])
      #expect(all.contains(counter))
    }
    let unknown = cluster.kubectl(
      "get", "--raw", "/api/v1/nodes/worker-1/proxy/metrics?component=x")
    #expect(unknown.status == 1 && "\(unknown)".contains("NotFound"), "\(unknown)")
  }
}
