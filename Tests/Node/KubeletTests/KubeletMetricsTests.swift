import MetricFamilies
import Testing

@testable import Kubelet

@Suite struct KubeletMetricsTests {
  @Test(
    arguments: [
      (.podStart, #"kubelet_pod_start_duration_seconds_bucket{le="3600"}"#),
      (
        .podSync(type: "sync"), #"kubelet_pod_worker_duration_seconds_count{operation_type="sync"}"#
      ),
      (.relist, #"kubelet_pleg_relist_duration_seconds_bucket{le="0.025"}"#),
      (.relistInterval, "kubelet_pleg_relist_interval_seconds_count"),
      (
        .cgroup(type: "update"),
        #"kubelet_cgroup_manager_duration_seconds_count{operation_type="update"}"#
      ),
      (
        .volume(plugin: "p", operation: "volume_mount", succeeded: false),
        #"storage_operation_duration_seconds_count{migrated="false",operation_name="volume_mount","#
          + #"status="fail-unknown",volume_plugin="p"}"#
      ),
    ] as [(KubeletMetrics.Operation, String)])
  func recordsUnderUpstreamsNames(operation: KubeletMetrics.Operation, series: String) {
    let metrics = KubeletMetrics()
    metrics.record(operation, duration: .milliseconds(20))
    #expect(MetricFamily.text(metrics.families).contains("\n\(series) 1\n"))
  }

  @Test(arguments: [
    ("RunPodSandbox", "run_podsandbox"), ("PodSandboxStatus", "podsandbox_status"),
    ("ImageFsInfo", "image_fs_info"), ("UpdateContainerResources", "update_container"),
  ])
  func countsRuntimeCalls(method: String, label: String) {
    let metrics = KubeletMetrics()
    for succeeded in [true, true, false] { metrics.runtimeObserver(method, .zero, succeeded) }
    let text = MetricFamily.text(metrics.families)
    for (name, count) in [("total", 3), ("errors_total", 1), ("duration_seconds_count", 3)] {
      #expect(
        text.contains("kubelet_runtime_operations_\(name){operation_type=\"\(label)\"} \(count)\n"))
    }
  }

  @Test func countsEvictions() {
    let metrics = KubeletMetrics()
    for _ in 0..<2 { metrics.countEviction(signal: "memory.available") }
    let text = MetricFamily.text(metrics.families)
    #expect(text.contains(#"kubelet_evictions{eviction_signal="memory.available"} 2"#))
  }
}
