import KubernetesCore

/// What is asked of a container's output, as parameters of a request. Pure.
enum PodLogOptions {
  /// - Throws: 400 for what can't be read, 422 for what can't be meant.
  static func check(_ query: QueryParameters, pod name: String) throws(APIStatus) {
    let sinceSeconds = try integer(query, "sinceSeconds")
    let sinceTime = query["sinceTime"] ?? ""
    if !sinceTime.isEmpty, Timestamp(parsing: sinceTime) == nil {
      let text = GoFormat.quoted(sinceTime)
      throw .badRequest(
        "parsing time \(text) as \"2006-01-02T15:04:05Z07:00\": cannot parse \(text) as \"2006\"")
    }
    var errors: [FieldError] = []
    if let lines = try integer(query, "tailLines"), lines < 0 {
      errors.append(.invalid("tailLines", .int(lines), "must be greater than or equal to 0"))
    }
    if let bytes = try integer(query, "limitBytes"), bytes < 1 {
      errors.append(.invalid("limitBytes", .int(bytes), "must be greater than 0"))
    }
    if let seconds = sinceSeconds {
      if !sinceTime.isEmpty {
        errors.append(
          .forbidden("[]", "at most one of `sinceTime` or `sinceSeconds` may be specified"))
      } else if seconds < 1 {
        errors.append(.invalid("sinceSeconds", .int(seconds), "must be greater than 0"))
      }
    }
    // The two streams of a container are one here, as they are upstream by default.
    if query["stream"] != nil { errors.append(.forbidden("stream", "may not be specified")) }
    guard errors.isEmpty else {
      throw .invalid(kind: "PodLogOptions", group: "", name: name, errors: errors)
    }
  }

  /// Unlike other parameters, a number that is there must be one.
  private static func integer(_ query: QueryParameters, _ name: String) throws(APIStatus) -> Int64?
  {
    if query[name] == "" { throw .badRequest("strconv.ParseInt: parsing \"\": invalid syntax") }
    return try query.integer(name)
  }
}
