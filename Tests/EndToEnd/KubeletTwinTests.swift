import Foundation
import Testing

@testable import ClusterHarness

@Suite(.needsRunner) struct KubeletTwinTests {
  @Test(
    .needsRuntime(
      and: "python3", "busybox", "etcd", "kube-apiserver", "kube-controller-manager",
      "kube-scheduler", "kube-proxy", "kubeadm", "kubelet"))
  func podsBehaveAsUnderUpstreamsKubelet() async throws {
    try await runScript("EndToEnd/Twin/kubelet.py").expect("pods agree.", status: 0)
  }
}
