import JSONDocument
import KubernetesCore

/// Where a webhook is reached: `clientConfig` of admission and conversion webhooks.
enum WebhookClientRules {
  static func errors(in client: JSONValue?, _ field: String) -> [FieldError] {
    let url = client?["url"]?.stringValue
    let service = client?["service"]
    guard (url == nil) != (service == nil) else {
      return [.required(field, "exactly one of url or service is required")]
    }
    if let url { return errors(inURL: url, "\(field).url") }
    return service.map { errors(inService: $0, "\(field).service") } ?? []
  }

  private static func errors(inURL text: String, _ field: String) -> [FieldError] {
    let form = "; desired format: https://host[/path]"
    guard let address = WebAddress(reference: text) else {
      let problem = "parse \(GoFormat.quoted(text)): \(WebAddress.problem(of: text))"
      return [.required(field, "url must be a valid URL: \(problem)\(form)")]
    }
    var errors: [FieldError] = []
    func refuse(_ part: String, _ detail: String) {
      errors.append(.invalid(field, .string(part), detail))
    }
    if address.scheme != "https" {
      refuse(address.scheme, "'https' is the only allowed URL scheme\(form)")
    }
    if address.host.isEmpty { refuse("", "host must be specified\(form)") }
    if let user = address.user { refuse(user, "user information is not permitted in the URL") }
    if !address.fragment.isEmpty {
      refuse(address.fragment, "fragments are not permitted in the URL")
    }
    if !address.query.isEmpty {
      refuse(address.query, "query parameters are not permitted in the URL")
    }
    return errors
  }

  private static func errors(inService service: JSONValue, _ field: String) -> [FieldError] {
    var errors: [FieldError] = []
    // Upstream takes one for the other.
    for (key, shown) in [("namespace", "name"), ("name", "namespace")]
    where (service[key]?.stringValue ?? "").isEmpty {
      errors.append(.required("\(field).\(shown)"))
    }
    if let port = service["port"]?.intValue, !(1...65535).contains(port) {
      errors.append(
        .invalid(
          "\(field).port", .int(port),
          "port is not valid: must be between 1 and 65535, inclusive"))
    }
    let path = service["path"]?.stringValue ?? ""
    guard !path.isEmpty, path != "/" else { return errors }
    func refuse(_ detail: String) {
      errors.append(.invalid("\(field).path", .string(path), detail))
    }
    if !path.hasPrefix("/") { refuse("must start with a '/'") }
    var steps = path.dropFirst().split(separator: "/", omittingEmptySubsequences: false)
    // One slash at the end is fine.
    if steps.count > 1, steps.last?.isEmpty ?? false { steps.removeLast() }
    for (index, step) in steps.enumerated() {
      if step.isEmpty { refuse("segment[\(index)] may not be empty") }
      for problem in step.isEmpty ? [] : NameRules.dns1123Subdomain(String(step)) {
        refuse("segment[\(index)]: \(problem)")
      }
    }
    return errors
  }
}
