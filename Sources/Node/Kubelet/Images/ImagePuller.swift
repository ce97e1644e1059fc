import ChildProcesses
import ContainerRuntime
import Foundation
import JSONDocument

/// Fetches images for all pods of the node: those that want the same with the same logins share
/// one pull, and only so many run at a time.
actor ImagePuller {
  struct Request: Hashable, Sendable {
    var image: String
    /// Tried in turn until one is let in; none: the registry is asked without.
    var logins: [RegistryLogin]
  }

  struct Pulled: Sendable, Hashable {
    var id: String
    /// What the registry took, without the wait for other pulls.
    var milliseconds: Int64
  }

  /// More at once only share the line and the disk.
  static let maximumPulls = 4

  private let runtime: any RuntimeService
  private let registries: NodeRegistries?
  private var pulls: [Request: Task<Result<Pulled, ContainerRuntimeError>, Never>] = [:]
  private var running = 0
  /// At most one for each distinct request, so bounded by the node's pods.
  private var waiting: [CheckedContinuation<Void, Never>] = []

  private var access: ImageAccess
  /// Keeps `access` over restarts of the agent.
  private let accessFile: String

  /// - Parameter folder: where the node agent keeps its files.
  init(runtime: any RuntimeService, folder: String, registries: NodeRegistries? = nil) {
    self.runtime = runtime
    self.registries = registries
    accessFile = "\(folder)/image-logins.json"
    let json = FileManager.default.contents(atPath: accessFile).flatMap {
      try? JSONValue(parsing: Array($0))
    }
    access = json.map { ImageAccess($0) } ?? ImageAccess()
  }

  /// Whether every pod may use an image that the node has.
  func isFree(_ image: Image) -> Bool {
    access.resolveDigests(of: image)
    return access.isFree(image.id)
  }

  /// Returns whether a pod with these credentials may use a cached image, and records its Secret.
  @discardableResult
  func admit(_ image: String, credentials: [PullCredential]) -> Bool {
    let before = access
    defer { if access != before { save() } }
    return access.admit(image, credentials: credentials)
  }

  private func record(_ image: String, _ login: RegistryLogin?) async {
    if login == nil, access.isFree(image) { return }
    let present = (try? await runtime.listImages()).map {
      Set($0.flatMap { [$0.id] + $0.repoDigests })
    }
    access.record(image, login: login, present: present)
    save()
  }

  private func save() {
    // A file that can't be written is missed only by the agent's next run.
    try? AtomicFile.write(bytes: access.json.serialized(), to: accessFile, mode: 0o600)
  }

  /// A pull that has begun goes on when its callers no longer wait: the next pod may want it.
  func pull(_ request: Request, sandbox: PodSandboxConfig) async throws(ContainerRuntimeError)
    -> Pulled
  {
    let task =
      pulls[request]
      ?? Task {
        await begin()
        let result = await fetch(request, sandbox)
        end(request)
        return result
      }
    pulls[request] = task
    return try await task.value.get()
  }

  private func begin() async {
    if running < Self.maximumPulls {
      running += 1
    } else {
      // Whoever ends hands over its place.
      await withCheckedContinuation { waiting.append($0) }
    }
  }

  private func end(_ request: Request) {
    pulls[request] = nil
    if waiting.isEmpty { running -= 1 } else { waiting.removeFirst().resume() }
  }

  private func fetch(_ request: Request, _ sandbox: PodSandboxConfig) async
    -> Result<Pulled, ContainerRuntimeError>
  {
    let start = ContinuousClock.now
    var messages: [String] = []
    let nodeLogins = await registries?.prepare(pullOf: request.image) ?? []
    let logins = request.logins + nodeLogins
    // A login does not take a cached image from the pods that may already use it.
    let cached = request.logins.isEmpty ? nil : try? await runtime.imageStatus(request.image)
    let free = cached.flatMap { isFree($0) ? $0.id : nil }
    for login in logins.isEmpty ? [nil] : logins.map(Optional.some) {
      do {
        let id = try await runtime.pullImage(request.image, credentials: login, sandbox: sandbox)
        // Every pod has the node's logins.
        if id != free { await record(id, nodeLogins.contains { $0 == login } ? nil : login) }
        let took = (ContinuousClock.now - start).components
        return .success(
          Pulled(
            id: id, milliseconds: took.seconds * 1000 + took.attoseconds / 1_000_000_000_000_000))
      } catch {
        // As upstream, a status other than Unknown is part of the message.
        let message =
          (error as? ContainerRuntimeError).map {
            $0.status == "Unknown" ? $0.message : $0.rpcDescription
          } ?? "\(error)"
        if !messages.contains(message) { messages.append(message) }
      }
    }
    return .failure(
      ContainerRuntimeError(
        code: .other, operation: "PullImage", message: messages.joined(separator: "; ")))
  }
}
