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
  static let sourceAnnotation: String = "taffrail.dev/manifest"

  private let client: any KubernetesClient
  /// The resources of each API version.
  private var discovered: [String: [JSONValue]] = [:]

  init(client: any KubernetesClient) { self.client = client }

  /// - Parameters:
  ///   - takesOver: Whether to apply even if a newer file holds the object.
  ///   - appliedVersion: The result of the last apply; an object still at it needs no request.
  mutating func apply(_ manifest: Manifest, stamp: String, takesOver: Bool, appliedVersion: String?)
    async throws -> Outcome
  {
    let (resource, isNamespaced) = try await resource(of: manifest)
    var object = manifest.object
    let requested = object.meta.namespace
    let namespace = isNamespaced ? (requested.isEmpty ? "default" : requested) : nil
    object.meta.namespace = namespace ?? ""
    object.meta.annotations[Self.sourceAnnotation] = stamp

    var liveVersion: String?
    do {
      let live = try await client.get(resource, namespace: namespace, name: object.meta.name).meta
      if let other = live.annotation(Self.sourceAnnotation), other > stamp, !takesOver {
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

  private mutating func resource(of manifest: Manifest) async throws
    -> (resource: GroupVersionResource, isNamespaced: Bool)
  {
    let parts = manifest.apiVersion.split(separator: "/").map(String.init)
    let (group, version) = (parts.count > 1 ? parts[0] : "", parts.last ?? "")
    if discovered[manifest.apiVersion] == nil {
      let path = (group.isEmpty ? "/api/" : "/apis/") + manifest.apiVersion
      do {
        discovered[manifest.apiVersion] = try await client.read(path: path)["resources"]?.arrayValue
      } catch let status as APIStatus where status.code == 404 {
        discovered[manifest.apiVersion] = []
      }
    }
    for entry in discovered[manifest.apiVersion] ?? []
    where entry["kind"]?.stringValue == manifest.kind {
      guard let name = entry["name"]?.stringValue, !name.contains("/") else { continue }
      return (
        GroupVersionResource(group: group, version: version, resource: name),
        entry["namespaced"]?.boolValue ?? false
      )
    }
    throw ManifestError(
      "\(manifest.apiVersion) does not serve this kind; check the spelling, or install its CRD")
  }
}
