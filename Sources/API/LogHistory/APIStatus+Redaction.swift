import KubernetesCore

extension APIStatus {
  /// The resources whose request bodies hold credentials, as `RESOURCE[/SUBRESOURCE]`.
  private static let confidential: [String: Set<String>] = [
    "": ["secrets", "serviceaccounts/token"], "authentication.k8s.io": ["tokenreviews"],
  ]
  /// The codes of errors that are about the request or the store, and quote no object.
  private static let plainCodes: Set<Int> = [401, 403, 404, 405, 409, 410, 413, 429, 503, 504, 507]
  /// The ends of the server's own words in the denial of a webhook or policy.
  private static let denials: [String] = [" denied the request", " denied request"]
  package static let omission: String = "(details are omitted, because they may hold values)"

  /// Whether the request bodies of a resource hold credentials.
  package static func isConfidential(group: String, resource: String, subresource: String) -> Bool {
    let name = subresource.isEmpty ? resource : "\(resource)/\(subresource)"
    return confidential[group]?.contains(name) == true
  }

  /// Returns the error as it may be copied into an Event, a log, a report or an audit record.
  ///
  /// The API quotes a rejected request's values to the client that sent them. For a confidential
  /// resource, the result has only parts that are known to be free of values, such as field paths.
  public func redacted(group: String, resource: String, subresource: String = "") -> APIStatus {
    guard Self.isConfidential(group: group, resource: resource, subresource: subresource) else {
      return self
    }
    var result = self
    result.causes = []
    if let end = Self.denials.compactMap({ message.firstRange(of: $0)?.upperBound }).min(),
      message[..<end].hasPrefix("admission webhook ") || message[..<end].contains("Policy '")
    {
      // A webhook chooses the details, too.
      result = APIStatus(code: code, reason: "", message: "\(message[..<end]) \(Self.omission)")
    } else if Self.plainCodes.contains(code), !message.contains("olicy '") {
      return self
    } else if code == 422, !causes.isEmpty {
      result.causes = causes.map(Self.redacted)
      result.message =
        "\(kind) \(GoFormat.quoted(self.name)) is invalid: "
        + result.causes.map { "\($0.field): \($0.message)" }.joined(separator: ", ")
    } else {
      result.message = Self.diagnosis(in: message) ?? "the request failed \(Self.omission)"
    }
    return result
  }

  public func redacted(for resource: GroupVersionResource) -> APIStatus {
    redacted(group: resource.group, resource: resource.resource)
  }

  private static func redacted(_ cause: Cause) -> Cause {
    var cause = cause
    let kind = FieldError.Kind(rawValue: cause.reason)
    // A missing blank after a colon makes a value part of its key.
    if cause.field.wholeMatch(of: /[A-Za-z.]*(\[[A-Za-z0-9._-]*\])?[A-Za-z.]*/) == nil {
      cause.field = String(cause.field.prefix { $0.isLetter || $0 == "." })
    }
    let isPlain = kind == .required || kind == .forbidden || kind == .tooLong
    if isPlain || cause.field == "type" || cause.field.hasPrefix("metadata.") { return cause }
    let detail = diagnosis(in: cause.message)
    cause.message = "Invalid value" + (detail.map { ": \($0)" } ?? "")
    return cause
  }

  /// Finds the field and the mistake in an error of a decoder.
  private static func diagnosis(in message: String) -> String? {
    // A rejected patch is quoted before the error, and a rejected value after it.
    let text = message.hasPrefix("Invalid value: \"") ? message.suffix(512) : message.prefix(1_024)
    if let match = text.firstMatch(
      of: /\.[A-Za-z][A-Za-z0-9._-]*: (?:expected (?:string|map|list|bool)|field not declared)/)
    {
      return String(match.output)
    }
    if let match = text.firstMatch(
      of: /cannot unmarshal ([a-z]+) .*?Go struct field ([A-Za-z.]+) of type (\S+)/)
    {
      return "\(match.2) must be of type \(match.3), not \(match.1)"
    }
    if let match = text.firstMatch(of: /unknown field "[A-Za-z0-9._-]+"/) {
      return String(match.output)
    }
    let known = [
      "illegal base64 data", "a valid config key must consist of alphanumeric characters",
      "excessive aliasing", "error decoding YAML", "json parse error", "failed calling webhook",
    ]
    return known.first { text.contains($0) }
  }
}
