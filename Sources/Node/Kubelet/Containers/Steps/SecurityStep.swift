import ContainerRuntime
import Foundation
import JSONDocument
import KubernetesCore

/// Adds the security settings that depend on the image and on the node.
struct SecurityStep: ContainerConfigurationStep {
  func apply(to config: inout ContainerConfig, _ context: ContainerContext) async throws {
    try ContainerSecurity(
      pod: context.pod.view, container: context.container.json, image: context.image,
      seccompFolder: "\(context.node.configuration.rootDirectory)/seccomp",
      // CRI-O would write USER:GROUP to /etc/passwd as a name.
      leavesUserToRuntime: context.snapshot.observed.runtimeName == "containerd"
    ).complete(&config.linux.securityContext)
    let seccomp = config.linux.securityContext.seccomp
    if context.snapshot.observed.runtimeName == "docker", seccomp.profileType == .localhost,
      let profile = FileManager.default.contents(atPath: seccomp.localhostRef),
      Self.lacksRules(seccompProfile: Array(profile))
    {
      throw PodError(
        "CreateContainerConfigError",
        "cri-dockerd would ignore the seccomp profile \(seccomp.localhostRef); add a rule with names to its syscalls"
      )
    }
    guard context.pod.view.spec.securityContext.supplementalGroupsPolicy == "Strict" else { return }
    // The runtime may have changed since admission, and one without the feature ignores the field.
    guard try await context.node.runtime.features().hasSupplementalGroupsPolicy == true else {
      throw PodError(
        "CreateContainerConfigError",
        "the runtime does not support supplementalGroupsPolicy Strict; use containerd 2.0 or later")
    }
    config.linux.securityContext.supplementalGroupsPolicy = .strict
  }

  /// The runtime itself rejects a file that is not JSON.
  static func lacksRules(seccompProfile bytes: [UInt8]) -> Bool {
    guard let profile = try? JSONValue(parsing: bytes) else { return false }
    return (profile["syscalls"]?.arrayValue ?? []).allSatisfy {
      $0["names"]?.arrayValue?.isEmpty != false
    }
  }
}

/// Puts an ephemeral container into the PID namespace of its `targetContainerName`.
struct TargetContainerStep: ContainerConfigurationStep {
  func apply(to config: inout ContainerConfig, _ context: ContainerContext) async throws {
    let target = CoreV1.EphemeralContainer(context.container.json).targetContainerName
    guard context.container.role == .ephemeral, !target.isEmpty else { return }
    guard let instance = context.snapshot.observed.instances(of: target).first,
      instance.state == .running
    else {
      throw PodError("CreateContainerConfigError", "unable to find target container \"\(target)\"")
    }
    // A namespace that the pod or the node shares already shows the target's processes.
    guard config.linux.securityContext.namespaceOptions.pid == .container else { return }
    config.linux.securityContext.namespaceOptions.pid = .target
    config.linux.securityContext.namespaceOptions.targetID = instance.id
  }
}
