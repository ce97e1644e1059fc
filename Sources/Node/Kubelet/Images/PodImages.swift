import ContainerRuntime
import JSONDocument
import KubernetesCore

/// Gets the images of one pod's containers. Pulls run in the background.
actor PodImages {
  private enum Progress {
    case pulling
    /// Used by the next start and then forgotten, so that `Always` asks the registry each time.
    case present(id: String)
    case failed(PodError)
  }

  private let node: NodeContext
  private let wakeup: PodWakeup
  private var progress: [WantedImage: Progress] = [:]
  private var hasCheckedSecrets: Bool = false

  init(node: NodeContext, wakeup: PodWakeup) {
    self.node = node
    self.wakeup = wakeup
  }

  /// Forgets the images that the pod no longer needs. Returns the containers that wait for a pull.
  func pullingContainers(_ snapshot: PodSnapshot) -> Set<String> {
    guard !progress.isEmpty else { return [] }
    let containers = snapshot.intent == .run ? snapshot.pod.allContainers : []
    let needed = Set(containers.flatMap { WantedImage.all(of: $0, in: snapshot.pod) })
    progress = progress.filter { needed.contains($0.key) }
    return Set(progress.compactMap { if case .pulling = $1 { $0.container } else { nil } })
  }

  /// Returns all images that a container needs; nil while one is being pulled.
  func images(for container: PodSpecification.Container, _ snapshot: PodSnapshot) async throws
    -> [WantedImage: Image]?
  {
    let needed = WantedImage.all(of: container, in: snapshot.pod)
    var found: [WantedImage: Image] = [:]
    for wanted in needed { found[wanted] = try await image(wanted, snapshot) }
    guard found.count == needed.count else { return nil }
    for wanted in needed { progress[wanted] = nil }
    return found
  }

  private func image(_ wanted: WantedImage, _ snapshot: PodSnapshot) async throws -> Image? {
    let (pod, quoted) = (snapshot.pod, "\"\(wanted.reference)\"")
    let name: String
    do {
      name = try ImageReference.withTag(wanted.reference)
    } catch {
      let message =
        "Failed to apply default image tag \(quoted): couldn't parse image name \(quoted): "
        + error.message
      node.events.warn(pod, "InspectFailed", message, container: wanted.container)
      throw PodError("InvalidImageName", message)
    }
    switch progress[wanted] {
    case .present(let id):
      if let image = try await node.runtime.imageStatus(id) { return image }
    case .failed(let error):
      progress[wanted] = nil
      throw error
    case .pulling: return nil
    case nil: break
    }
    let present = wanted.pullPolicy == "Always" ? nil : try await node.runtime.imageStatus(name)
    if let present, await mayUse(present, name, pod) {
      node.events.note(
        pod, "Pulled",
        "Container image \(quoted) already present on machine and can be accessed by the pod",
        container: wanted.container)
      progress[wanted] = .present(id: present.id)
      return present
    }
    if wanted.pullPolicy == "Never" {
      let message =
        "Container image \(quoted) is "
        + (present == nil
          ? "not present with pull policy of Never"
          : "present with pull policy of Never, but the pod lacks the credentials it was pulled with")
      node.events.warn(pod, "ErrImageNeverPull", message, container: wanted.container)
      throw PodError("ErrImageNeverPull", message)
    }
    progress[wanted] = .pulling
    node.events.note(pod, "Pulling", "Pulling image \(quoted)", container: wanted.container)
    Task { await pull(wanted, name, snapshot) }
    return nil
  }

  private func mayUse(_ image: Image, _ name: String, _ pod: PodSpecification) async -> Bool {
    if await node.puller.isFree(image) {
      // A missing Secret is reported before another node needs it, but the start does not wait.
      if !pod.pullSecretReferences.isEmpty, !exchange(&hasCheckedSecrets, with: true) {
        Task { await keyring(of: pod) }
      }
      return true
    }
    let credentials = await keyring(of: pod).credentials(for: Self.repository(of: name))
    return await node.puller.admit(image.id, credentials: credentials)
  }

  private func pull(_ wanted: WantedImage, _ name: String, _ snapshot: PodSnapshot) async {
    let (pod, start) = (snapshot.pod, Timestamp.now)
    let sandbox = ContainerSettings.sandbox(
      pod, attempt: snapshot.observed.sandbox?.attempt ?? 0, configuration: node.configuration)
    let (keyring, repository) = (await keyring(of: pod), Self.repository(of: name))
    let request = ImagePuller.Request(image: name, logins: keyring.logins(for: repository))
    let (result, event): (Progress, PodEvent)
    do {
      let pulled = try await node.puller.pull(request, sandbox: sandbox)
      await node.puller.admit(pulled.id, credentials: keyring.credentials(for: repository))
      let size = try? await node.runtime.imageStatus(pulled.id)?.size
      let own = Duration.milliseconds(pulled.milliseconds)
      let total = Duration.milliseconds(max(Timestamp.now.milliseconds(since: start), 0))
      let message =
        "Successfully pulled image \"\(wanted.reference)\" in \(own.goText) "
        + "(\(total.goText) including waiting). Image size: \(size ?? 0) bytes."
      result = .present(id: pulled.id)
      event = PodEvent(.normal, "Pulled", message, container: wanted.container)
    } catch {
      let message = "Failed to pull image \"\(wanted.reference)\": \(error.message)"
      result = .failed(PodError("ErrImagePull", error.message))
      event = PodEvent(.warning, "Failed", message, container: wanted.container)
    }
    // The pod may have been deleted, or may want another image.
    guard case .pulling = progress[wanted] else { return }
    progress[wanted] = result
    node.events.record(event, about: pod)
    wakeup.wake()
  }

  private static func repository(of name: String) -> String {
    (try? ImageReference(parsing: name))?.repository ?? ""
  }

  /// Reads the pod's pull secrets, and records an event about those that are missing.
  @discardableResult
  private func keyring(of pod: PodSpecification) async -> RegistryKeyring {
    let references = pod.pullSecretReferences
    var (secrets, missing) = ([JSONValue](), [String]())
    for reference in references {
      if let secret = try? await node.objects.latest(reference, for: pod.view.metadata.uid) {
        secrets.append(secret)
      } else {
        missing.append(reference.key.name)
      }
    }
    if !missing.isEmpty {
      node.events.warn(
        pod, "FailedToRetrieveImagePullSecret",
        "Unable to retrieve some image pull secrets (\(missing.joined(separator: ", "))); "
          + "attempting to pull the image may not succeed.")
    }
    return RegistryKeyring(secrets: secrets)
  }
}
