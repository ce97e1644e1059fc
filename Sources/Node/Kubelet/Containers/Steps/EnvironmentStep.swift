import ContainerRuntime
import JSONDocument
import KubernetesCore

/// Sets the environment, and the command and arguments that may refer to it.
struct EnvironmentStep: ContainerConfigurationStep {
  func apply(to config: inout ContainerConfig, _ context: ContainerContext) async throws {
    let (node, container) = (context.node, context.container.view)
    var environment = ContainerEnvironment(
      pod: context.pod.view, hostAddresses: context.snapshot.hostAddresses,
      podAddresses: context.snapshot.podAddresses, allocatable: node.allocatable.resources,
      configMaps: [:], secrets: [:], services: node.serviceObjects(), files: files(context))
    // Those of all containers, so that the later ones also start without the API.
    for reference in context.pod.environmentReferences {
      let object = try await node.objects.latest(reference, for: context.snapshot.uid)
      if reference.resource == .secrets {
        environment.secrets[reference.key.name] = object
      } else {
        environment.configMaps[reference.key.name] = object
      }
    }
    let own = try environment.variables(of: container.json)
    var ofDevices = try await node.devices.environment(for: container.name, of: context.pod)
    for variable in own { ofDevices[variable.name] = nil }
    let variables = ofDevices.sorted { $0.key < $1.key }.map { (name: $0, value: $1) } + own
    let values = Dictionary(variables.map { ($0.name, $0.value) }) { $1 }
    config.command = try VariableExpansion.expand(container.command, values)
    config.args = try VariableExpansion.expand(container.args, values)
    config.envs = variables.map { variable in
      var pair = KeyValue()
      pair.key = variable.name
      pair.value = .init(variable.value.utf8)
      return pair
    }
  }

  /// Reads the files that `fileKeyRef` names, as far as they exist.
  private func files(_ context: ContainerContext) -> [EnvironmentFile.Reference: String] {
    var files: [EnvironmentFile.Reference: String] = [:]
    for source in context.container.view.env.map(\.valueFrom.fileKeyRef) where source.isPresent {
      guard let volume = context.snapshot.volumes.volumes[source.volumeName]?.mounted else {
        continue
      }
      files[EnvironmentFile.Reference(source.json)] = try? SubPath.text(
        source.path, in: volume.path, atMost: VariableExpansion.maximumBytes)
    }
    return files
  }
}
