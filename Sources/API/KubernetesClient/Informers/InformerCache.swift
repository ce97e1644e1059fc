import JSONDocument
import KubernetesCore
import NIOConcurrencyHelpers

/// The cached objects of a server process: one list and one watch per resource, for as long as the
/// process runs.
///
/// Components follow the cache through the mirrors of a `SharedInformers`. They share the parsed
/// objects, and a component that restarts lists nothing.
public final class InformerCache: Sendable {
  private let sources: NIOLockedValueBox<[GroupVersionResource: Informer]> = NIOLockedValueBox([:])
  /// Holds at most one informer per resource.
  private let added: AsyncStream<Informer>
  private let add: AsyncStream<Informer>.Continuation

  public init() { (added, add) = AsyncStream.makeStream(of: Informer.self) }

  /// Follows every resource that is or will be requested, until the task is cancelled.
  public func run() async {
    await withDiscardingTaskGroup { group in
      for await source in added { group.addTask { await source.run() } }
    }
  }

  /// Returns the informer that caches a resource. The first caller's client lists and watches it.
  func source(_ resource: GroupVersionResource, client: any KubernetesClient) -> Informer {
    sources.withLockedValue { sources in
      if let source = sources[resource] { return source }
      let sharing = NIOLockedValueBox(TemplateSharing())
      let source = Informer(client: client, resource: resource) { object in
        let object = Informer.withoutManagedFields(object)
        return sharing.withLockedValue { $0.share(object) }
      }
      source.addHandler { delta in sharing.withLockedValue { $0.observe(delta) } }
      sources[resource] = source
      add.yield(source)
      return source
    }
  }
}
