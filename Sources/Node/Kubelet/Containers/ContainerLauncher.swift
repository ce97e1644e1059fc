import ContainerRuntime
import Foundation
import KubernetesCore

/// Configures, creates and starts one container instance.
struct ContainerLauncher: Sendable {
  var context: ContainerContext

  /// Returns nil once the container runs. An instance that the runtime failed to start is returned
  /// with the cause: it has exited, and its restart policy decides what follows.
  func start() async throws -> (id: String, error: PodError)? {
    let (node, pod, name) = (context.node, context.pod, context.container.name)
    guard let sandbox = context.snapshot.observed.sandbox else {
      throw PodError("CreateContainerError", "the pod has no sandbox")
    }
    // NetworkPolicies apply to a pod by its address.
    guard !sandbox.lacksAddress(for: pod) else {
      throw PodError("NetworkNotReady", "the runtime reports no IP address for the pod's sandbox")
    }
    var config = ContainerSettings.container(
      context.container, attempt: context.attempt, pod: pod, imageID: context.image.id)
    for step in ContainerConfigurationSteps.ordered { try await step.apply(to: &config, context) }
    let sandboxConfig = try SandboxLauncher(node: node, pod: pod)
      .configuration(attempt: sandbox.attempt)
    if let namespace = try node.userNamespace(of: pod) { config.enter(namespace) }
    let files = node.files(of: pod)
    try FileManager.default.createDirectory(
      atPath: "\(files.logDirectory)/\(name)", withIntermediateDirectories: true)
    if context.container.view.lifecycle.postStart.isPresent {
      try PodFiles.create(files.postStartMarker(name, context.attempt), mode: 0o600)
    }
    for service in node.services { try await service.prepareContainer(of: pod.view) }
    // The policy gate stops holding a pod that has left the API or has ended.
    let cached = node.cachedPod(pod.view.json.key).flatMap { $0.isTerminal ? nil : $0 }
    guard pod.isStatic || cached?.metadata.uid == pod.view.metadata.uid else {
      throw PodError("CreateContainerError", "the pod was deleted or has ended")
    }
    let id: String
    do {
      id = try await node.runtime.createContainer(config, in: sandbox.id, sandboxConfig)
    } catch {
      let message = await redacted(PodError.message(of: error))
      let isOfStore = ["snapshot", "content digest"].contains { message.contains($0) }
      throw PodError(
        "CreateContainerError", message + (isOfStore ? node.configuration.runtimeRemedy : ""))
    }
    node.events.note(pod, "Created", "Container created", container: name)
    do {
      try await node.runtime.startContainer(id: id)
    } catch {
      let failure = PodError("RunContainerError", await redacted(PodError.message(of: error)))
      // A call that timed out may have started the program, which a removal would run twice.
      switch try? await node.runtime.containerStatus(id: id).state {
      case .containerRunning?: break
      case .containerExited?:
        await markStart(id)
        // Without the ID, the Events of repeated failures are counted as one.
        let cause = failure.message.replacing(id, with: name)
        node.events.warn(pod, "Failed", "Error: \(cause)", container: name)
        return (id, failure)
      case .containerCreated?:
        try? await node.runtime.removeContainer(id: id)
        throw failure
      default: throw failure
      }
    }
    await markStart(id)
    node.events.note(pod, "Started", "Container started", container: name)
    node.configuration.logs.link(
      "\(files.logDirectory)/\(config.logPath)", namespace: pod.view.metadata.namespace,
      pod: pod.view.metadata.name, container: name, id: id)
    return nil
  }

  private func markStart(_ id: String) async {
    let (node, pod, name) = (context.node, context.pod, context.container.name)
    guard !pod.hasRun(name) else { return }
    await node.attempt("record the start of \(name)", for: pod) {
      try StartMarker(container: name, in: node.files(of: pod))
        .write(id: id, attempt: context.attempt)
    }
  }

  private func redacted(_ message: String) async -> String {
    await context.node.redactingSecrets(in: message, of: context.pod)
  }
}
