import APIServer
import JSONDocument

extension InProcessClient {
  public func bindAtomically(_ bindings: [JSONValue], namespace: String) async throws {
    try await api.bindAtomically(bindings, namespace: namespace)
  }
}
