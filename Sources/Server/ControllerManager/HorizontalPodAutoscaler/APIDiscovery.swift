import JSONDocument
import KubernetesClient
import KubernetesCore

/// Resolves API groups and kinds through the discovery API.
///
/// A lookup reads only the documents of its own group. Nothing is cached, so a changed CRD or
/// APIService takes effect at once.
struct APIDiscovery: Sendable {
  let client: any KubernetesClient

  /// Returns the served versions of a group, the preferred one first; empty for an unknown group.
  func versions(of group: String) async throws -> [String] {
    guard !group.isEmpty else { return ["v1"] }
    guard let document = try await read("/apis/\(ResourcePath.encoded(group))") else { return [] }
    return Self.ordered(
      (document["versions"]?.arrayValue ?? []).compactMap { $0["version"]?.stringValue },
      first: document.at("preferredVersion", "version")?.stringValue)
  }

  /// Returns the resource of a reference's group and kind; nil if no version serves the kind.
  ///
  /// The reference's own version is preferred, but need not be served.
  ///
  /// - Parameter subresource: Selects a version that has this subresource, if there is one.
  /// - Throws: The first discovery error, unless another version has what was asked for.
  func resource(of reference: OwnerReference, preferring subresource: String? = nil) async throws
    -> GroupVersionResource?
  {
    let (group, kind) = (reference.group, reference.kind)
    if let known = BuiltInResources.resource(group: group, version: reference.version, kind: kind) {
      return known.gvr
    }
    var fallback: GroupVersionResource?
    var failure: APIStatus?
    for version in Self.ordered(try await versions(of: group), first: reference.version) {
      let prefix = group.isEmpty ? "/api" : "/apis/\(ResourcePath.encoded(group))"
      let entries: [JSONValue]
      do {
        let list = try await read("\(prefix)/\(ResourcePath.encoded(version))")
        entries = list?["resources"]?.arrayValue ?? []
      } catch let status as APIStatus {
        failure = failure ?? status
        continue
      }
      let names = entries.filter { $0["kind"]?.stringValue == kind }
        .compactMap { $0["name"]?.stringValue }
      guard let name = names.first(where: { !$0.isEmpty && !$0.contains("/") }) else { continue }
      let resource = GroupVersionResource(group: group, version: version, resource: name)
      guard let subresource,
        !entries.contains(where: { $0["name"]?.stringValue == "\(name)/\(subresource)" })
      else { return resource }
      fallback = fallback ?? resource
    }
    if let failure { throw failure }
    return fallback
  }

  private static func ordered(_ versions: [String], first: String?) -> [String] {
    versions.filter { $0 == first } + versions.filter { $0 != first }
  }

  private func read(_ path: String) async throws -> JSONValue? {
    do {
      return try await client.read(path: path)
    } catch let status as APIStatus where status.code == 404 {
      return nil
    }
  }
}
