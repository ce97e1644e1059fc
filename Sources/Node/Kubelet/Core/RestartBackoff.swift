import JSONDocument
import KubernetesCore

/// How long a container that keeps ending waits for its next start.
///
/// The first restart is immediate; then 10 s, doubling to 5 minutes; a container that ran for 10
/// minutes begins anew. The figures are upstream's.
struct RestartBackoff: Sendable, Hashable {
  static let initialSeconds: Int64 = 10
  static let maximumSeconds: Int64 = 300
  static let resetSeconds: Int64 = 600

  /// By a container's name and what it is made of: a changed one begins anew.
  private struct Key: Hashable, Sendable {
    var name: String
    var image: String
    var resources: JSONValue?

    init(_ container: PodSpecification.Container) {
      name = container.name
      image = container.image
      resources = container.json["resources"]
    }
  }

  private var delays: [Key: Int64] = [:]

  /// When the container may start again after its last instance.
  ///
  /// One that the agent stopped, for its probe or for another image, makes way for the next at once,
  /// unless the one before it had ended only just. Upstream stops and starts in one step, and so
  /// looks at that one.
  func notBefore(
    _ container: PodSpecification.Container, after last: ObservedPod.Container,
    _ predecessor: ObservedPod.Container?
  ) -> Timestamp {
    guard let delay = delays[Key(container)], !hasRecovered(last) else { return last.endedAt }
    if last.isReplaced {
      guard let predecessor, last.endedAt < predecessor.endedAt.adding(seconds: delay) else {
        return last.endedAt
      }
    }
    return last.endedAt.adding(seconds: delay)
  }

  /// The seconds in force, for the message that tells of them.
  func delaySeconds(_ container: PodSpecification.Container) -> Int64 {
    delays[Key(container)] ?? 0
  }

  mutating func restarted(
    _ container: PodSpecification.Container, after last: ObservedPod.Container,
    _ predecessor: ObservedPod.Container?
  ) {
    if last.isReplaced, predecessor == nil { return }
    let key = Key(container)
    if hasRecovered(last) { delays[key] = nil }
    delays[key] = min((delays[key] ?? Self.initialSeconds / 2) * 2, Self.maximumSeconds)
  }

  private func hasRecovered(_ last: ObservedPod.Container) -> Bool {
    guard let started = last.startedAt else { return false }
    return last.endedAt.milliseconds(since: started) >= Self.resetSeconds * 1000
  }
}
