import JSONDocument
import KubernetesClient
import KubernetesCore

/// Applies objects with server-side apply. It caches discovery, so one value serves one pass.
struct ManifestApplier {
  enum Outcome: Hashable {
    case applied(resourceVersion: String, didChange: Bool)
    /// A newer file, perhaps on another server, holds the same object.
    case superseded(stamp: String)
  }

  static let fieldManager: String = "taffrail-manifests"
  /// Holds the `ManifestFile.stamp` of the file that last applied the object. Without it, servers
  /// with different versions of a file would overwrite each other forever.
  static let sourceAnnotation: String = ManifestAnnotation.source

  private let client: any KubernetesClient
  private var resolver: ManifestResolver

  init(client: any KubernetesClient) {
    self.client = client
    resolver = ManifestResolver(client: client)
  }

  /// - Parameters:
  ///   - takesOver: Whether to apply even if a newer file holds the object.
  ///   - appliedVersion: The result of the last apply; an object still at it needs no request.
  mutating func apply(_ manifest: Manifest, stamp: String, takesOver: Bool, appliedVersion: String?)
    async throws -> Outcome
  {
    let (resource, isNamespaced) = try await resolver.resource(of: manifest)
    var object = manifest.object
    let requested = object.meta.namespace
    let namespace = isNamespaced ? (requested.isEmpty ? "default" : requested) : nil
    object.meta.namespace = namespace ?? ""
    object.meta.annotations[Self.sourceAnnotation] = stamp

    var liveVersion: String?
    do {
      let live = try await client.get(resource, namespace: namespace, name: object.meta.name).meta
      if let other = live.annotation(Self.sourceAnnotation), other > stamp, !takesOver,
        Self.ownsSource(live.managedFields)
      {
        return .superseded(stamp: other)
      }
      if live.resourceVersion == appliedVersion {
        return .applied(resourceVersion: live.resourceVersion, didChange: false)
      }
      liveVersion = live.resourceVersion
    } catch let status as APIStatus where status.code == 404 {}
    let version = try await client.apply(
      resource, namespace: namespace, name: object.meta.name, configuration: object,
      manager: Self.fieldManager
    ).meta.resourceVersion
    return .applied(resourceVersion: version, didChange: version != liveVersion)
  }

  /// Whether a server wrote the source annotation. Earlier releases let any editor change it.
  private static func ownsSource(_ managers: [MetaV1.ManagedFieldsEntry]) -> Bool {
    managers.contains {
      $0.manager == fieldManager && $0.operation == "Apply"
        && $0.json.at("fieldsV1", "f:metadata", "f:annotations", "f:" + sourceAnnotation) != nil
    }
  }
}
