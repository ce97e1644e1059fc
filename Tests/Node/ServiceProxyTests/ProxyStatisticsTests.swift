import JSONDocument
import KubernetesCore
import MetricFamilies
import Testing

@testable import ServiceProxy

@Suite struct ProxyStatisticsTests {
  private func time(_ seconds: Int64) -> Timestamp { Timestamp(milliseconds: seconds * 1_000) }

  private func slice(_ trigger: Int64) -> JSONValue {
    let text = JSONValue.string(time(trigger).rfc3339())
    return ["metadata": ["annotations": ["endpoints.kubernetes.io/last-change-trigger-time": text]]]
  }

  @Test func programmingLastsFromTheTriggerToASuccessfulSync() {
    var statistics = ProxyStatistics(family: .ipv4, now: time(100))
    func change(_ name: String, _ old: JSONValue?, _ new: JSONValue?) {
      statistics.sliceChanged(.init(namespace: "n", name: name), old: old, new: new, now: time(111))
    }
    change("before-start", nil, slice(50))
    change("same-trigger", slice(105), slice(105))
    change("deleted", nil, slice(105))
    change("deleted", slice(105), nil)
    change("measured", slice(50), slice(110))
    statistics.syncStarted()
    statistics.syncEnded(
      isFull: false, succeeded: false, nanoseconds: 1_000_000_000, now: time(112))
    statistics.syncStarted()
    change("during-sync", nil, slice(111))
    statistics.syncEnded(isFull: true, succeeded: true, nanoseconds: 2_000_000_000, now: time(117))
    let text = MetricFamily.text(ProxyStatistics.metrics([statistics]))
    for line in [
      #"network_programming_duration_seconds_count{ip_family="IPv4"} 1"#,
      #"network_programming_duration_seconds_sum{ip_family="IPv4"} 7"#,
      #"sync_proxy_rules_duration_seconds_sum{ip_family="IPv4"} 3"#,
      #"sync_full_proxy_rules_duration_seconds_sum{ip_family="IPv4"} 2"#,
      #"sync_proxy_rules_nftables_sync_failures_total{ip_family="IPv4"} 1"#,
      #"sync_proxy_rules_last_timestamp_seconds{ip_family="IPv4"} 117"#,
      "sync_proxy_rules_endpoint_changes_total 6", "sync_proxy_rules_endpoint_changes_pending 1",
    ] {
      #expect(text.contains("\nkubeproxy_\(line)\n"), "\(line)")
    }
    // Upstream has 80 bounds, and +Inf.
    #expect(text.ranges(of: "network_programming_duration_seconds_bucket").count == 81)
  }
}
