import JSONDocument
import KubernetesCore

/// What is done to containers when they start and stop, and how they are asked whether they are well.
extension Validation.Checker {
  mutating func hooksAndProbes(of container: JSONValue, _ field: String, _ pod: PodScope) {
    let grace = pod.spec["terminationGracePeriodSeconds"]?.intValue ?? 30
    for hook in ["postStart", "preStop"] {
      guard let handler = container.at("lifecycle", hook) else { continue }
      self.handler(handler, "\(field).lifecycle.\(hook)", grace: grace)
    }
    for key in ["livenessProbe", "readinessProbe", "startupProbe"] {
      guard let probe = container[key] else { continue }
      self.probe(probe, "\(field).\(key)", isReadiness: key == "readinessProbe", grace: grace)
    }
  }

  private mutating func probe(
    _ probe: JSONValue, _ field: String, isReadiness: Bool, grace: Int64
  ) {
    handler(probe, field, grace: grace)
    for key in [
      "initialDelaySeconds", "timeoutSeconds", "periodSeconds", "successThreshold",
      "failureThreshold",
    ] {
      notNegative(probe[key], "\(field).\(key)")
    }
    if let seconds = probe["terminationGracePeriodSeconds"] {
      let place = "\(field).terminationGracePeriodSeconds"
      if (seconds.intValue ?? 0) <= 0 { add(.invalid(place, seconds, "must be greater than 0")) }
      if isReadiness { add(.invalid(place, seconds, "must not be set for readinessProbes")) }
    }
    if !isReadiness, let threshold = probe["successThreshold"], threshold != 1 {
      add(.invalid("\(field).successThreshold", threshold, "must be 1"))
    }
  }

  /// - Parameter grace: how long a container has from the signal on that it shall end.
  private mutating func handler(_ handler: JSONValue, _ field: String, grace: Int64) {
    let kinds = ["exec", "httpGet", "tcpSocket", "grpc", "sleep"].filter { handler[$0] != nil }
    guard let kind = kinds.first, let action = handler[kind] else {
      return add(.required(field, "must specify a handler type"))
    }
    self.action(action, kind, "\(field).\(kind)", grace: grace)
    for kind in kinds.dropFirst() {
      add(.forbidden("\(field).\(kind)", "may not specify more than 1 handler type"))
    }
  }

  private mutating func action(
    _ action: JSONValue, _ kind: String, _ place: String, grace: Int64
  ) {
    switch kind {
    case "exec": required(action["command"], "\(place).command")
    case "sleep":
      let seconds = action["seconds"]?.intValue ?? 0
      guard !(0...max(grace, 0)).contains(seconds) else { return }
      add(
        .invalid(
          place, .int(seconds),
          "must be non-negative and less than terminationGracePeriodSeconds (\(grace))"))
    default: targetPort(action["port"] ?? 0, "\(place).port")
    }
    guard kind == "httpGet" else { return }
    required(action["path"], "\(place).path")
    oneOf(action["scheme"], "\(place).scheme", ["HTTP", "HTTPS"])
    for header in action["httpHeaders"]?.arrayValue ?? [] {
      let name = header["name"]?.stringValue ?? ""
      let isName = name.utf8.allSatisfy {
        NameRules.isAlphanumeric($0) || $0 == UInt8(ascii: "-")
      }
      guard name.isEmpty || !isName else { continue }
      add(
        .invalid(
          "\(place).httpHeaders", .string(name),
          "a valid HTTP header must consist of alphanumeric characters or '-' (e.g. "
            + "'X-Header-Name', regex used for validation is '[-A-Za-z0-9]+')"))
    }
  }

  /// A number, or the name of a port.
  mutating func targetPort(_ value: JSONValue?, _ field: String) {
    switch value {
    case .string(let name)?: add(Self.portNameProblems(name), field, value)
    default: port(value, field)
    }
  }
}
