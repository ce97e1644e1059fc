import Keyspace
import KubernetesCore

/// The names and query parameters of the history API group, shared by its server and client.
public enum HistoryAPI {
  public static let group: String = "history.taffrail.dev"
  public static let version: String = "v1alpha1"
  public static let apiVersion: String = "\(group)/\(version)"

  /// The most resources or fields that one request may name.
  private static let maximumNames: Int = 200

  public typealias Parameters = [(name: String, value: String)]

  /// Typed access to a request's parameters. Malformed values throw `invalid`.
  public struct ParameterReader: Sendable {
    private let parameters: Parameters

    public init(_ parameters: Parameters) { self.parameters = parameters }

    public func text(_ name: String) -> String? {
      parameters.first { $0.name == name && !$0.value.isEmpty }?.value
    }

    /// The values of a parameter that may be repeated; nil if there are none.
    func all(_ name: String) -> [String]? {
      let values = parameters.filter { $0.name == name && !$0.value.isEmpty }.map(\.value)
      return values.isEmpty ? nil : values
    }

    public func number(_ name: String) throws -> UInt64? {
      try parsed(name, "a non-negative integer") { UInt64($0) }
    }

    public func flag(_ name: String) throws -> Bool? {
      try parsed(name, "true or false") { Bool($0) }
    }

    func time(_ name: String) throws -> UInt64? {
      try parsed(name, "an RFC 3339 time") { milliseconds(ofRFC3339: $0) }
    }

    func list(_ name: String) throws -> [String]? {
      try parsed(name, "at most \(maximumNames) comma-separated names") { text in
        let names = text.split(separator: ",").map(String.init)
        return names.count <= maximumNames ? names : nil
      }
    }

    func labels() throws -> LabelSelector? {
      try parsed("labelSelector", "a label selector") { try? LabelSelector(parsing: $0) }
    }

    func parsed<Value>(_ name: String, _ expected: String, _ parse: (String) -> Value?) throws
      -> Value?
    {
      guard let text = text(name) else { return nil }
      guard let value = parse(text) else {
        throw LogToolError("the parameter \(name) must be \(expected)", kind: .invalid)
      }
      return value
    }
  }

  /// Drops the parameters without a value.
  static func parameters(_ optional: KeyValuePairs<String, String?>) -> Parameters {
    optional.compactMap { name, value in value.map { (name, $0) } }
  }
}

func rfc3339(_ milliseconds: UInt64) -> String {
  Timestamp(milliseconds: Int64(clamping: milliseconds)).rfc3339Milli()
}

func milliseconds(ofRFC3339 text: String) -> UInt64? {
  Timestamp(parsing: text).map { UInt64(clamping: $0.milliseconds) }
}

extension LogPosition {
  /// The name in a URL: `latest`, a revision or an RFC 3339 time.
  public var name: String {
    switch self {
    case .latest: "latest"
    case .revision(let revision): String(revision)
    case .time(let time): rfc3339(time)
    }
  }

  public init(name: String) throws {
    if name == "latest" {
      self = .latest
    } else if let revision = Revision(name) {
      self = .revision(revision)
    } else if let time = milliseconds(ofRFC3339: name) {
      self = .time(time)
    } else {
      throw LogToolError("the name must be a revision, an RFC 3339 time or latest", kind: .invalid)
    }
  }
}

extension ChangeQuery {
  /// The query parameters. The namespace belongs in the path.
  public var parameters: HistoryAPI.Parameters {
    HistoryAPI.parameters([
      "after": after == 0 ? nil : String(after),
      "through": through == .max ? nil : String(through),
      "newestFirst": newestFirst ? "true" : nil,
      "limit": String(limit),
      "values": includesValues ? "true" : nil,
      "key": filter.reference?.prefix.description,
      "resources": filter.resources?.sorted().joined(separator: ","),
      "user": filter.user,
      "verb": filter.verb,
      "labelSelector": filter.labels?.description,
      "since": filter.sinceMilliseconds.map(rfc3339),
      "until": filter.untilMilliseconds.map(rfc3339),
      "internal": filter.includesInternal ? "true" : nil,
      "leaseRenewals": filter.includesLeaseRenewals ? nil : "false",
      "external": filter.isExternalOnly ? "true" : nil,
      "routine": filter.includesRoutine ? nil : "false",
      "versions": selection == nil ? nil : String(versionsPerKey),
    ]) + (filter.writers ?? []).sorted().map { (name: "writer", value: $0) }
      + (selection?.parameters ?? [])
  }

  public init(_ reader: HistoryAPI.ParameterReader, namespace: String?) throws {
    var filter = LogFilter()
    filter.namespace = namespace
    filter.reference = try reader.parsed("key", "RESOURCE/[NAMESPACE/[NAME]]") { text in
      let parts = text.split(separator: "/", maxSplits: 2, omittingEmptySubsequences: false)
      let names = (parts + ["", ""]).map { $0.isEmpty ? nil : String($0) }
      return names[0].map { ObjectReference(resource: $0, namespace: names[1], name: names[2]) }
    }
    filter.resources = try reader.list("resources").map(Set.init)
    filter.user = reader.text("user")
    filter.verb = reader.text("verb")
    filter.labels = try reader.labels()
    filter.sinceMilliseconds = try reader.time("since")
    filter.untilMilliseconds = try reader.time("until")
    filter.includesInternal = try reader.flag("internal") ?? false
    filter.includesLeaseRenewals = try reader.flag("leaseRenewals") ?? true
    filter.isExternalOnly = try reader.flag("external") ?? false
    filter.includesRoutine = try reader.flag("routine") ?? true
    filter.writers = reader.all("writer").map(Set.init)
    self.init(
      filter, after: try reader.number("after") ?? 0, through: try reader.number("through") ?? .max,
      newestFirst: try reader.flag("newestFirst") ?? false,
      includesValues: try reader.flag("values") ?? false)
    if let limit = try reader.number("limit"), limit > 0 { self.limit = Int(clamping: limit) }
    selection = try KeySelection(reader)
    versionsPerKey = Int(clamping: try reader.number("versions") ?? 1)
    if selection != nil { newestFirst = true }
    if let next = try reader.number("continue") { resume(at: next) }
  }
}

extension ObjectQuery {
  /// The query parameters. The namespace belongs in the path.
  public var parameters: HistoryAPI.Parameters {
    HistoryAPI.parameters([
      "revision": revision == .max ? nil : String(revision),
      "resource": resource,
      "labelSelector": labels?.description,
      "fields": fields.isEmpty ? nil : fields.joined(separator: ","),
      "limit": String(limit),
      "continue": after.map { "\(revision):\($0)" },
    ]) + (selection?.parameters ?? [])
  }

  public init(_ reader: HistoryAPI.ParameterReader, namespace: String?) throws {
    self.init(
      revision: try reader.number("revision") ?? .max, resource: reader.text("resource"),
      namespace: namespace, labels: try reader.labels())
    fields = try reader.list("fields") ?? []
    selection = try KeySelection(reader)
    if let limit = try reader.number("limit"), limit > 0 { self.limit = Int(clamping: limit) }
    if let token = try reader.parsed("continue", "a token from a response", Self.parseToken) {
      (revision, after) = token
    }
  }

  /// Parses a continue token, `REVISION:KEY`.
  static func parseToken(_ text: String) -> (Revision, Key)? {
    let parts = text.split(separator: ":", maxSplits: 1)
    guard parts.count == 2, let revision = Revision(parts[0]) else { return nil }
    return (revision, Key(String(parts[1])))
  }
}
