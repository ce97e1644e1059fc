import APIServer
import Scheduler

extension InProcessClient: BindingSizeClient {
  public func checkBindingSize(ofPods names: [String], namespace: String) async throws {
    try await api.checkBindingSize(ofPods: names, namespace: namespace)
  }
}
