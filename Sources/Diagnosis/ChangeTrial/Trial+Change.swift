import ChangePlan
import ChildProcesses
import JSONDocument
import KubernetesClient
import KubernetesCore
import LogHistory

// Makes the change through the proxy.
extension Trial {
  /// The longest wait for a namespace's default account or a CRD's resource.
  private static let prerequisitePatience: Duration = .seconds(30)

  /// Returns the reason why the change is incomplete; nil if it is complete.
  func make(through proxy: WriteProxy) async throws -> String? {
    switch change.content {
    case .manifests(let manifests): return try await apply(manifests, through: proxy)
    case .command(let words, let contexts, let isolation):
      let command: ConfinedCommand
      do {
        command = try await ConfinedCommand(
          words, input: change.input, contexts: contexts, isolation: isolation,
          server: proxy.configuration, port: proxy.configuration.port, directory: proxy.directory)
      } catch let error as ChildProcess.StartError {
        return error.description
      }
      let deadline = ContinuousClock.now + settings.timeout.duration
      while command.process.isRunning, command.obstacle == nil, .now < deadline, !Task.isCancelled {
        try? await Task.sleep(for: .milliseconds(10))
      }
      let exit = command.process.isRunning ? nil : command.process.wait()
      await command.stop()
      try Task.checkCancellation()
      if let reason = command.obstacle ?? proxy.application.rejection { return reason }
      guard let exit else { return "\(words[0]) did not finish within \(settings.timeout.text)" }
      guard exit == .exited(0) else { return "\(words[0]) \(exit)" }
      return proxy.application.wasContacted
        ? nil
        : "\(words[0]) never contacted the cluster; make it use the KUBECONFIG that it is given"
    }
  }

  private func apply(_ manifests: PlanManifests, through proxy: WriteProxy) async throws -> String?
  {
    let client = try HTTPSClient(
      configuration: proxy.configuration,
      options: .init(userAgent: "taffrail-try", requestTimeoutSeconds: 150), rules: .clientGo())
    defer { client.shutDown() }
    let failures = try await manifests.apply(with: client, namespace: change.namespace) { objects in
      let deadline = ContinuousClock.now + Self.prerequisitePatience
      for object in objects {
        while await !Self.isUsable(object, client), .now < deadline, !Task.isCancelled {
          try? await Task.sleep(for: .milliseconds(100))
        }
      }
    }
    for failure in failures.dropFirst() { say(failure.message) }
    return failures.first?.message
  }

  /// Whether a namespace has its default account, or discovery has a CRD's resource.
  private static func isUsable(_ object: JSONValue, _ client: HTTPSClient) async -> Bool {
    let definition = ApiextensionsV1.CustomResourceDefinition(object)
    do {
      guard definition.kind != "Namespace" else {
        _ = try await client.get(.serviceAccounts, namespace: object.meta.name, name: "default")
        return true
      }
      for version in definition.spec.versions where version.served == true {
        let served = try await client.read(path: "/apis/\(definition.spec.group)/\(version.name)")
        let names = (served["resources"]?.arrayValue ?? []).map { $0["name"]?.stringValue }
        guard names.contains(definition.spec.names.plural) else { return false }
      }
      return true
    } catch {
      return (error as? APIStatus)?.code != 404
    }
  }
}
