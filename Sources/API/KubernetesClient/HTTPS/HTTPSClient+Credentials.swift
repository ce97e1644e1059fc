import KubernetesCore

extension HTTPSClient {
  /// Calls `send` with the credential of the kubeconfig's plugin, or with nil if it has none.
  ///
  /// After a 401 the plugin runs again and the request is repeated once. That is safe for writes,
  /// because the server has not processed it.
  func authenticated(_ send: (IssuedCredential?) async throws -> HTTPAnswer) async throws
    -> HTTPAnswer
  {
    guard let plugin = configuration.plugin else { return try await send(nil) }
    do {
      var isRepeated = false
      while true {
        let credential = try await plugin.credential()
        let response = try await send(credential)
        guard response.status == 401 else { return response }
        await plugin.discard(credential)
        if isRepeated { return response }
        isRepeated = true
      }
    } catch let error as KubeConfigurationError {
      throw APIStatus(code: 401, reason: "Unauthorized", message: error.message)
    }
  }
}
