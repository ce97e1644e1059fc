import JSONDocument
import KubernetesCore
import NIOHTTP1

/// The fields of an `audit.k8s.io/v1` Event that the stages of a request share. Pure.
struct AuditEvent: Sendable {
  private static let maximumUserAgentBytes: Int = 1024
  private static let maximumForwardedAddresses: Int = 32

  let id: String
  let info: RequestInfo
  private let uri: String
  private let headers: HTTPHeaders
  private let clientAddress: String?
  private let receivedMicroseconds: Int64

  /// Nil until authentication has succeeded.
  var user: UserInfo?
  var impersonatedUser: UserInfo?
  /// The `metadata` of the object in the request, which completes `objectRef`.
  var sentMetadata: JSONValue?
  var requestObject: JSONValue?
  var responseStatus: JSONValue?
  var responseObject: JSONValue?

  init(
    id: String, _ head: HTTPRequestHead, _ info: RequestInfo, clientAddress: String?,
    receivedMicroseconds: Int64
  ) {
    self.id = id
    self.info = info
    uri = head.uri
    headers = head.headers
    self.clientAddress = clientAddress
    self.receivedMicroseconds = receivedMicroseconds
  }

  func object(
    _ stage: AuditStage, _ decision: AuditPolicy.Decision, annotations: [String: String],
    nowMicroseconds: Int64
  ) -> JSONValue {
    func body(_ value: JSONValue?) -> JSONValue? {
      decision.omitsManagedFields ? value.map(Self.withoutManagedFields) : value
    }
    var event: JSONValue = [
      "kind": "Event", "apiVersion": "audit.k8s.io/v1", "level": .string(decision.level.rawValue),
      "auditID": .string(id), "stage": .string(stage.rawValue), "requestURI": .string(uri),
      "verb": .string(info.verb), "user": user?.reviewObject ?? [:],
    ]
    event["impersonatedUser"] = impersonatedUser?.reviewObject
    let addresses = sourceIPs
    if !addresses.isEmpty { event["sourceIPs"] = .array(addresses.map { .string($0) }) }
    event["userAgent"] = userAgent.map { .string($0) }
    if info.isResource { event["objectRef"] = objectReference }
    event["responseStatus"] = responseStatus
    event["requestObject"] = body(requestObject)
    event["responseObject"] = body(responseObject)
    event["requestReceivedTimestamp"] = .string(Self.timestamp(receivedMicroseconds))
    event["stageTimestamp"] = .string(
      Self.timestamp(stage == .requestReceived ? receivedMicroseconds : nowMicroseconds))
    if !annotations.isEmpty {
      let sorted = annotations.sorted { $0.key < $1.key }
      event["annotations"] = .object(
        JSONObject(sorted.map { ($0.key, JSONValue.string($0.value)) }))
    }
    return event
  }

  /// The addresses that proxies claim in headers, then the connection's, which alone is trustworthy.
  private var sourceIPs: [String] {
    func claimed(_ header: String) -> [String] {
      (headers.first(name: header) ?? "").split(separator: ",")
        .prefix(Self.maximumForwardedAddresses).compactMap { IPAddress($0.trimmed)?.description }
    }
    var addresses = claimed("x-forwarded-for")
    if let real = claimed("x-real-ip").first, !addresses.contains(real) { addresses.append(real) }
    if let clientAddress, addresses.last != clientAddress { addresses.append(clientAddress) }
    return addresses
  }

  private var userAgent: String? {
    guard let agent = headers.first(name: "user-agent"), !agent.isEmpty else { return nil }
    guard agent.utf8.count > Self.maximumUserAgentBytes else { return agent }
    return String(decoding: agent.utf8.prefix(Self.maximumUserAgentBytes), as: UTF8.self)
      + "...TRUNCATED"
  }

  private var objectReference: JSONValue {
    func sent(_ field: String) -> String { sentMetadata?[field]?.stringValue ?? "" }
    let fields: [(String, String)] = [
      ("resource", info.resource),
      ("namespace", info.namespace.isEmpty ? sent("namespace") : info.namespace),
      ("name", [info.name, info.listedName, sent("name")].first { !$0.isEmpty } ?? ""),
      ("uid", sent("uid")), ("apiGroup", info.group), ("apiVersion", info.version),
      ("resourceVersion", sent("resourceVersion")), ("subresource", info.subresource),
    ]
    return .object(
      JSONObject(fields.filter { !$0.1.isEmpty }.map { ($0.0, JSONValue.string($0.1)) }))
  }

  /// Removes `managedFields` from an object, the items of a list, or the rows of a table.
  private static func withoutManagedFields(_ value: JSONValue) -> JSONValue {
    var value = value
    if value.at("metadata", "managedFields") != nil {
      value.set(nil, at: "metadata", "managedFields")
    }
    if let items = value["items"]?.arrayValue {
      value["items"] = .array(items.map(withoutManagedFields))
    } else if value["kind"] == "Table", let rows = value["rows"]?.arrayValue {
      value["rows"] = .array(
        rows.map { row in
          var row = row
          if let object = row["object"] { row["object"] = withoutManagedFields(object) }
          return row
        })
    }
    return value
  }

  /// Formats a `MicroTime`: RFC 3339 in UTC with six fractional digits.
  static func timestamp(_ microseconds: Int64) -> String {
    let fraction = String(1_000_000 + microseconds % 1_000_000).dropFirst()
    return "\(WallClock.timestamp(seconds: microseconds / 1_000_000).dropLast()).\(fraction)Z"
  }
}
