import JSONDocument
import KubernetesCore

/// One listener of a Gateway, and the Gateway API's rules for attaching a route to it.
struct GatewayListener: JSONView {
  var json: JSONValue

  init(_ json: JSONValue) { self.json = json }

  var name: String { text("name") }

  /// Whether a route's parent reference selects this listener.
  func isSelected(by parent: ReferenceView) -> Bool {
    ["", name].contains(parent.text("sectionName"))
      && (parent.port == nil || parent.port == IntOrString(json["port"]))
  }

  /// Returns why the listener does not take a route; nil if it does.
  ///
  /// - Parameter labels: Returns those of the route's namespace, or nil if they are unknown.
  func objection(to route: GatewayView, isSameNamespace: Bool, labels: () -> JSONObject?) -> String?
  {
    let kinds = list("allowedRoutes", "kinds").map(ReferenceView.init)
    let isListed = kinds.contains {
      $0.kind == route.kind && ["", GatewayCheck.group].contains($0.group)
    }
    guard kinds.isEmpty ? carries(route.kind) : isListed else { return "takes no \(route.kind)" }
    let isAdmitted = NamespaceRule(json.at("allowedRoutes", "namespaces") ?? .null)
      .admits(isSameNamespace: isSameNamespace, byDefault: isSameNamespace, labels: labels)
    guard isAdmitted else { return "admits no route of this namespace" }
    let host = text("hostname")
    let overlaps = route.hostnames.contains { Self.covers($0, host) || Self.covers(host, $0) }
    return host.isEmpty || route.hostnames.isEmpty || overlaps ? nil : "serves only \(host)"
  }

  /// An implementation's own protocol may carry any kind of route.
  private func carries(_ kind: String) -> Bool {
    switch text("protocol").uppercased() {
    case "HTTP", "HTTPS": ["HTTPRoute", "GRPCRoute"].contains(kind)
    case "TLS": kind == "TLSRoute" || kind == "TCPRoute" && text("tls", "mode") != "Passthrough"
    case "TCP": kind == "TCPRoute"
    case "UDP": kind == "UDPRoute"
    default: true
    }
  }

  private static func covers(_ pattern: String, _ host: String) -> Bool {
    pattern == host || pattern.hasPrefix("*.") && host.hasSuffix(pattern.dropFirst())
  }
}

/// The namespaces from which routes or ListenerSets may attach.
struct NamespaceRule: JSONView {
  var json: JSONValue

  init(_ json: JSONValue) { self.json = json }

  /// - Parameter labels: Returns those of the attaching namespace, or nil if they are unknown.
  func admits(isSameNamespace: Bool, byDefault: Bool, labels: () -> JSONObject?) -> Bool {
    switch text("from") {
    case "All": true
    case "Same": isSameNamespace
    case "Selector": labels().map(LabelSelector(object: json["selector"] ?? .null).matches) ?? true
    case "None": false
    default: byDefault
    }
  }
}
