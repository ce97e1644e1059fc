import ContainerRuntime
import Foundation
import KubernetesCore

/// Mounts the pod's /etc/hosts, unless the container mounts its own.
struct HostsFileStep: ContainerConfigurationStep {
  private static let path: String = "/etc/hosts"

  func apply(to config: inout ContainerConfig, _ context: ContainerContext) async throws {
    guard !config.mounts.contains(where: { $0.containerPath == Self.path }) else { return }
    let (files, pod) = (FileManager.default, context.pod.view)
    let addresses = context.snapshot.podAddresses
    let address = addresses.joined(separator: ",")
    let directory = context.node.files(of: context.pod).directory
    let (path, stamp) = ("\(directory)/etc-hosts", "\(directory)/etc-hosts-address")
    // Edits by containers stay until the pod gets another address.
    if files.contents(atPath: stamp) != Data(address.utf8)
      || files.contents(atPath: path)?.isEmpty != false
    {
      let text = HostsFile.text(
        pod, names: PodHostname(pod, configuration: context.node.configuration),
        addresses: addresses,
        machine: String(decoding: files.contents(atPath: Self.path) ?? Data(), as: UTF8.self))
      try files.createDirectory(atPath: directory, withIntermediateDirectories: true)
      try Data(text.utf8).write(to: URL(fileURLWithPath: path))
      try Data(address.utf8).write(to: URL(fileURLWithPath: stamp))
    }
    var mount = Mount(host: path, container: Self.path)
    mount.selinuxRelabel = true
    config.mounts.append(mount)
  }
}

/// Mounts the file for the container's termination message.
struct TerminationMessageStep: ContainerConfigurationStep {
  func apply(to config: inout ContainerConfig, _ context: ContainerContext) async throws {
    let container = context.container.view
    guard !container.terminationMessagePath.isEmpty else { return }
    let path = context.node.files(of: context.pod).terminationFile(container.name, context.attempt)
    try PodFiles.create(path, mode: 0o666)
    var mount = Mount(host: path, container: container.terminationMessagePath)
    mount.selinuxRelabel = true
    config.mounts.append(mount)
  }
}
