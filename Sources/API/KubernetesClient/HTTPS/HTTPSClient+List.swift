import JSONDocument
import KubernetesCore

extension HTTPSClient {
  public func list(_ resource: GroupVersionResource, namespace: String?, options: ListOptions)
    async throws -> ObjectList
  {
    try await list(resource, namespace: namespace, options: options) { $0 }
  }

  /// Lists in pages of one revision, and keeps only the transformed objects of earlier pages.
  ///
  /// If the continue token expires, the list restarts as a single response, which cannot expire.
  public func list(
    _ resource: GroupVersionResource, namespace: String?, options: ListOptions,
    transform: @Sendable (JSONValue) -> JSONValue
  ) async throws -> ObjectList {
    var items: [JSONValue] = []
    var isPaged = true
    var token: String?
    while true {
      let body: [UInt8]
      do {
        body = try await listPage(
          resource, namespace: namespace, options: options, continuing: token, isPaged: isPaged)
      } catch let status as APIStatus where status.code == 410 && token != nil && isPaged {
        (items, isPaged, token) = ([], false, nil)
        continue
      }
      guard let page = try? JSONValue(parsing: body) else {
        throw Self.invalidList(of: resource, "is not JSON")
      }
      guard let version = page.at("metadata", "resourceVersion")?.stringValue else {
        throw Self.invalidList(of: resource, "has no resourceVersion")
      }
      items += (page["items"]?.arrayValue ?? []).map(transform)
      guard let next = page.at("metadata", "continue")?.stringValue, !next.isEmpty else {
        return ObjectList(items: items, resourceVersion: version)
      }
      guard next != token else { throw Self.invalidList(of: resource, "repeats a continue token") }
      token = next
    }
  }

  /// Returns the unparsed body of one page of a list.
  package func listPage(
    _ resource: GroupVersionResource, namespace: String?, options: ListOptions,
    continuing token: String?, isPaged: Bool = true
  ) async throws -> [UInt8] {
    var query = Self.selectors(options)
    // Without a limit, the server looks a name up instead of scanning for it.
    let isNamed = options.fieldSelector.hasPrefix("metadata.name=")
    if isPaged, !isNamed { query.append(("limit", String(self.options.pageSize))) }
    if let token { query.append(("continue", token)) }
    let response = try await raw(
      method: "GET", path: ResourcePath.path(of: resource, namespace: namespace, query: query))
    guard (200..<300).contains(response.status) else {
      throw Self.status(of: response, parsed: try? JSONValue(parsing: response.body))
    }
    return response.body
  }

  private static func invalidList(of resource: GroupVersionResource, _ cause: String) -> APIStatus {
    APIStatus(code: 500, reason: "InternalError", message: "the list of \(resource) \(cause)")
  }
}
