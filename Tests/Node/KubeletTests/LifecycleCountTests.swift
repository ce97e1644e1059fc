import JSONDocument
import KubernetesCore
import MetricFamilies
import Testing

@testable import Kubelet

@Suite struct LifecycleCountTests {
  /// Builds a status from `RESTARTS STATE LAST`. A number is an instance with that exit code.
  private static func status(_ text: String, list: String = "containerStatuses") -> CoreV1.PodStatus
  {
    let words = text.split(separator: " ").map(String.init)
    var container: JSONValue = ["name": "c", "restartCount": JSONValue(Int(words[0]) ?? 0)]
    for (field, word) in zip(["state", "lastState"], words.dropFirst()) {
      var state: JSONValue = [:]
      if let code = Int(word) {
        state["terminated"] = [
          "exitCode": JSONValue(code), "reason": "Error", "containerID": .string(word),
        ]
      } else {
        state[word] = [:]
      }
      container[field] = state
    }
    var status: JSONValue = [:]
    status[list] = [container]
    return CoreV1.PodStatus(status)
  }

  @Test(
    arguments: [
      (["0 waiting", "0 running", "0 42", "0 42"], [42]), (["0 waiting", "0 0"], [0]),
      (["0 42", "0 42"], []), (["1 running 1", "1 running 1"], []),
      (["0 running", "1 running 1", "1 waiting 2", "2 running 2"], [1, 2]),
      (["0 running", "0 1", "0 waiting 1", "1 2 1"], [1, 2]),
      (["1 waiting 2", "1 2 1"], []), (["0 running", "1 2 1"], [2, 1]),
    ] as [([String], [Int])])
  func countsEachExitOnce(statuses: [String], exitCodes: [Int]) {
    let counts = zip(statuses, statuses.dropFirst()).flatMap {
      LifecycleCount.terminations(from: Self.status($0), to: Self.status($1))
    }
    #expect(
      counts == exitCodes.map { .termination(.container, exitCode: "\($0)", reason: "Error") })
  }

  @Test(arguments: [
    ("containerStatuses", "container"), ("initContainerStatuses", "init_container"),
    ("ephemeralContainerStatuses", "ephemeral_container"),
  ])
  func labelsExitsAsUpstream(list: String, type: String) {
    let metrics = KubeletMetrics()
    let new = Self.status("0 42", list: list)
    for exit in LifecycleCount.terminations(from: CoreV1.PodStatus(), to: new) {
      metrics.count(exit)
    }
    let labels = #"container_type="\#(type)",exit_code="42",reason="Error""#
    let text = MetricFamily.text(metrics.families)
    #expect(text.contains("\nkubelet_terminated_containers_total{\(labels)} 1\n"))
  }

  @Test(
    arguments: [
      (.podStart, "kubelet_started_pods_total"),
      (.podStartError, "kubelet_started_pods_errors_total"),
      (
        .containerStart(LifecycleCount.ContainerType(.sidecar)),
        #"kubelet_started_containers_total{container_type="init_container"}"#
      ),
      (
        .containerStartError(.container, code: "ErrImagePull"),
        #"kubelet_started_containers_errors_total{code="ErrImagePull",container_type="container"}"#
      ),
    ] as [(LifecycleCount, String)])
  func countsStarts(event: LifecycleCount, series: String) {
    let metrics = KubeletMetrics()
    metrics.count(event)
    #expect(MetricFamily.text(metrics.families).contains("\n\(series) 1\n"))
  }

  @Test(arguments: [
    ("OutOfcpu", "OutOfcpu"), ("OutOfexample.com/gpu", "OutOfExtendedResources"),
    ("NodePorts", "Other"),
  ])
  func countsRejections(reason: String, label: String) {
    let metrics = KubeletMetrics()
    metrics.count(.rejection(PodFailure(reason: reason, message: "")))
    let text = MetricFamily.text(metrics.families)
    #expect(text.contains("\nkubelet_admission_rejections_total{reason=\"\(label)\"} 1\n"))
  }

  @Test func boundsTheSeriesAndLosesNoCount() throws {
    let (metrics, limit) = (KubeletMetrics(), KubeletMetrics.maximumLifecycleSeries)
    for code in 0..<2 * limit {
      metrics.count(.termination(.container, exitCode: "\(code)", reason: "Error"))
    }
    let family = try #require(
      metrics.families.first { $0.name == "kubelet_terminated_containers_total" })
    #expect(family.samples.count <= limit)
    #expect(family.samples.map(\.value).reduce(0, +) == Double(2 * limit))
  }
}
