import JSONDocument
import Keyspace
import KubernetesClient
import KubernetesCore

/// Lists single resources in pages, at one revision of the cluster where the server can.
package struct ResourceLister: Sendable {
  package struct Outcome: Sendable {
    var list: ListedResource?
    package var omission: Omission?
    package var revision: Revision = 0
  }

  /// Takes the items of a page as the server sent them. A first page starts the list again.
  package typealias Receiver = (_ items: [JSONValue], _ isFirstPage: Bool) async throws -> Void

  private static let pageSize: Int = 500
  /// The attempts at a list whose continue token expires, or whose server is briefly unavailable.
  private static let attempts: Int = 4

  let api: any ClusterAPI
  package let minor: Int
  let keepsUnknownFields: Bool
  /// Limits the namespaced resources.
  package var namespace: String?
  package var revision: Revision?
  let retryDelay: Duration
  /// Receives the change in the number of objects that are read.
  let progress: @Sendable (_ resource: String, _ objects: Int) -> Void

  /// - Parameter receiver: Takes the objects in place of the outcome.
  /// - Throws: If the server does not respond, or keeps failing the list of a built-in resource.
  package func list(_ request: ListRequest, receiver: Receiver? = nil) async throws -> Outcome {
    var (exact, attempt) = (revision, 0)
    while true {
      var converter = ObjectConverter(request, minor: minor, keepsUnknownFields: keepsUnknownFields)
      let status: APIStatus
      switch try await pages(of: request, at: exact, into: &converter, or: receiver) {
      case .failure(let failure): status = failure
      case .success(let revision):
        let cause = Omission.Cause.unsupported(
          version: request.source.apiVersion, count: converter.rejected)
        return Outcome(
          list: request.storage == nil ? nil : converter.list,
          omission: converter.rejected > 0 ? Omission(resource: request.name, cause: cause) : nil,
          revision: revision)
      }
      progress(request.name, -converter.count)
      if status.code == 403 {
        return Outcome(omission: Omission(resource: request.name, cause: .forbidden))
      }
      attempt += 1
      // A custom resource whose conversion webhook is down fails slowly, and every time.
      guard attempt < (request.isCustom && status.code != 410 ? 2 : Self.attempts) else {
        guard request.isCustom else {
          throw ClusterReadError(reading: request.name, from: api, status)
        }
        return Outcome(
          omission: Omission(resource: request.name, cause: .unavailable(status.message)))
      }
      // The revision may be compacted, or belong to another etcd than this resource.
      if exact == nil { try await Task.sleep(for: retryDelay) }
      exact = nil
    }
  }

  /// Returns the revision of the list.
  private func pages(
    of request: ListRequest, at exact: Revision?, into converter: inout ObjectConverter,
    or receiver: Receiver?
  ) async throws -> Result<Revision, APIStatus> {
    var position =
      exact.map { [("resourceVersion", String($0)), ("resourceVersionMatch", "Exact")] } ?? []
    while true {
      let path = ResourcePath.path(
        of: request.source, namespace: request.isNamespaced ? namespace : nil,
        query: [("limit", String(Self.pageSize))] + position)
      let page: JSONValue
      switch try await api.response(at: path, subject: request.name) {
      case .success(let document): page = document
      case .failure(let status): return .failure(status)
      }
      let token = page.at("metadata", "continue")?.stringValue ?? ""
      // Kubernetes 1.30 omits the items of an empty list of admission policies.
      let isList = page["items"] != nil || page["kind"]?.stringValue == request.kind + "List"
      guard isList, token != position.first?.1 else {
        throw ClusterReadError("\(api.address) returned an invalid list of \(request.name)")
      }
      let items = page["items"]?.arrayValue ?? []
      if let receiver {
        try await receiver(items, position.first?.0 != "continue")
      } else {
        for item in items { converter.add(item) }
      }
      progress(request.name, items.count)
      if token.isEmpty { return .success(Revision(listed: page.meta.resourceVersion) ?? 0) }
      position = [("continue", token)]
    }
  }
}
