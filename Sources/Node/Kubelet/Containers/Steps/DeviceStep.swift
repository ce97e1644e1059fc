import ContainerRuntime

/// Adds the mounts, device nodes, annotations and CDI devices of device plugins and DRA drivers.
/// `EnvironmentStep` adds their environment variables.
struct DeviceStep: ContainerConfigurationStep {
  func apply(to config: inout ContainerConfig, _ context: ContainerContext) async throws {
    let edits = try await context.node.devices.prepareContainer(context.container, of: context.pod)
    edits.apply(to: &config, paths: context.node.configuration.paths)
  }
}
