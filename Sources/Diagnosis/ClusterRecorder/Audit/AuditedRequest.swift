import JSONDocument
import Keyspace
import KubernetesCore
import LogTools
import RecordedLog

/// A successful write request, from an event of `audit.k8s.io/v1`.
struct AuditedRequest: Sendable, Equatable {
  private static let verbs: Set<String> = [
    "create", "update", "patch", "delete", "deletecollection",
  ]
  /// The subresources whose creation changes their object, unlike `exec` or `token`.
  private static let creatable: Set<String> = ["", "binding", "eviction"]

  var id: String
  /// The object, or the collection if the name was generated or all were deleted.
  var key: Key
  var author: ObservedAuthors.Author
  /// The field manager that the server derives from the request.
  var manager: String
  /// From receipt to response, in Unix milliseconds of the server's clock.
  var period: ClosedRange<UInt64>
  /// The resource version of the response, which only the level RequestResponse has.
  var version: UInt64?

  var isOfCollection: Bool { key.bytes.last == UInt8(ascii: "/") }
  var isDeletion: Bool { author.verb.hasPrefix("delete") || author.subresource == "eviction" }
}

extension AuditedRequest {
  /// Returns nil for a read, a failure, a dry run or an earlier stage.
  init?(_ event: JSONValue) {
    // The catalogue has no typed view of audit events. `AuditEventScanner` lists these members.
    func text(_ path: String...) -> String {
      String((event.at(path: path)?.stringValue ?? "").unicodeScalars.prefix(512))
    }
    func time(_ name: String) -> UInt64? {
      Timestamp(parsing: text(name)).map { UInt64(clamping: $0.milliseconds) }
    }
    var author = ObservedAuthors.Author()
    (author.verb, author.subresource) = (text("verb"), text("objectRef", "subresource"))
    guard Self.verbs.contains(author.verb), text("stage") == "ResponseComplete",
      author.verb != "create" || Self.creatable.contains(author.subresource),
      (200..<300).contains(event.at("responseStatus", "code")?.intValue ?? 0),
      let start = time("requestReceivedTimestamp"), let end = time("stageTimestamp"), start <= end
    else { return nil }
    let query = WebAddress(parsing: event["requestURI"]?.stringValue ?? "")?.parameters ?? [:]
    guard query["dryRun"] == nil, event.at("requestObject", "dryRun") == nil else { return nil }
    let (user, impersonated) = (text("user", "username"), text("impersonatedUser", "username"))
    (author.user, author.impersonator) = impersonated.isEmpty ? (user, "") : (impersonated, user)
    author.agent = text("userAgent")
    var resource = GroupVersionResource(
      group: text("objectRef", "apiGroup"), resource: text("objectRef", "resource"))
    if resource.group == "events.k8s.io" { resource = .events }
    // Lease renewals are most of an audit log, and are not recorded.
    guard !user.isEmpty, !resource.resource.isEmpty, resource != .leases || author.verb != "update"
    else { return nil }
    let (name, response) = (text("objectRef", "name"), (event["responseObject"] ?? .null).meta)
    self.init(
      id: text("auditID"),
      key: resource.key(
        namespace: resource == .namespaces ? "" : text("objectRef", "namespace"),
        name: name.isEmpty ? response.name : name),
      author: author,
      manager: query["fieldManager"]?.first ?? String(author.agent.prefix { $0 != "/" }),
      period: start...end, version: nil)
    if !isDeletion { version = UInt64(response.resourceVersion) }
  }
}
