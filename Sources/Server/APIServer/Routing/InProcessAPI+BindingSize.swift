import KubernetesCore

extension InProcessAPI {
  /// Checks that one store transaction can bind these pods. Needs the permission to bind pods.
  public func checkBindingSize(ofPods names: [String], namespace: String) async throws(APIStatus) {
    guard let first = names.first else { return }
    let target = Target(.pods, namespace: namespace, name: first, subresource: "binding")
    guard case .local(_, let request) = try await route("create", target) else {
      throw .methodNotAllowed
    }
    do throws(APIStatus) {
      try await registry.checkBindingSize(
        ofPods: names, namespace: namespace, context: request.context)
    } catch {
      throw reported(error)
    }
  }
}
