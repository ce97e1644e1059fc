import KubernetesCore

/// A part of the node that can be switched off with `--disable`.
protocol NodeService: Sendable {
  /// Runs until cancelled; returning earlier restarts the kubelet. Kernel state stays in place, so
  /// that pods keep working without the kubelet.
  func run() async

  /// Returns when pods from the API may be run.
  ///
  /// - Parameter pods: The node's pods, including those of an earlier kubelet run.
  func adopt(_ pods: [CoreV1.Pod]) async

  func prepareSandbox(of pod: CoreV1.Pod) async throws

  /// Returns when a container of the pod may start.
  func prepareContainer(of pod: CoreV1.Pod) async throws

  /// Called in every pass of a pod's runner, so it must be cheap if nothing changed.
  ///
  /// - Parameter addresses: Empty while the pod has no sandbox.
  func podChanged(_ pod: CoreV1.Pod, addresses: [String]) async

  func podRemoved(_ uid: String) async
}

extension NodeService {
  func adopt(_ pods: [CoreV1.Pod]) async {}
  func prepareSandbox(of pod: CoreV1.Pod) async throws {}
  func prepareContainer(of pod: CoreV1.Pod) async throws {}
  func podChanged(_ pod: CoreV1.Pod, addresses: [String]) async {}
  func podRemoved(_ uid: String) async {}
}
