import JSONDocument
import KubernetesCore

extension InProcessAPI {
  /// Binds pods of one namespace in a single store transaction.
  ///
  /// Each Binding passes the filter chain as a `create` of its pod's `binding` subresource.
  public func bindAtomically(_ bindings: [JSONValue], namespace: String) async throws(APIStatus) {
    var context: RequestContext?
    for binding in bindings {
      let target = Target(
        .pods, namespace: namespace, name: binding.meta.name, subresource: "binding")
      guard case .local(_, let request) = try await route("create", target) else {
        throw .methodNotAllowed
      }
      context = request.context
    }
    guard let context else { return }
    do throws(APIStatus) {
      try await registry.bindAtomically(bindings, namespace: namespace, context: context)
    } catch {
      throw reported(error)
    }
  }
}
