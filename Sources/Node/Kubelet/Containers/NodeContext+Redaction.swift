import JSONDocument
import KubernetesCore

extension NodeContext {
  /// Removes the values of the Secrets in a pod's environment from an error of the runtime, which
  /// quotes a command that it cannot execute.
  func redactingSecrets(in message: String, of pod: PodSpecification) async -> String {
    var values: [String] = []
    for reference in pod.environmentReferences where reference.resource == .secrets {
      let secret = try? await objects.object(reference, for: pod.view.metadata.uid)
      values += (secret?["data"]?.objectValue ?? [:]).values.map(ContainerEnvironment.decoded)
    }
    let escaped = values.map { String(GoFormat.quoted($0).dropFirst().dropLast()) }
    return CSIDriverClient.redact(values + escaped, in: message)
  }
}
