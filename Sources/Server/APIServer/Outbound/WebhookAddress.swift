import Foundation
import JSONDocument
import KubernetesCore
import KubernetesRules

/// Where a webhook is called: what to connect to, and as whom it must show itself. Pure.
struct WebhookAddress: Sendable, Hashable {
  /// A name or an address to connect to.
  var host: String
  var port: Int
  /// The node of the endpoint at `host`, or empty.
  var nodeName: String = ""
  /// A Service is in the cluster, so it is never reached through a proxy.
  var isService: Bool = false
  /// What its certificate must be for.
  var serverName: String
  /// Of the Host header.
  var authority: String
  /// Path and query.
  var target: String
  /// As messages name it.
  var url: String

  struct Problem: Error {
    var message: String
    /// As far as it is known.
    var url: String
  }

  /// - Parameter service: finds a Service; nil where there is none of that name.
  init(
    _ client: AdmissionWebhook.Client, timeoutSeconds: Int,
    service: (_ namespace: String, _ name: String) -> JSONValue?
  ) throws(Problem) {
    let query = "timeout=\(timeoutSeconds)s"
    switch client {
    case .service(let namespace, let name, let path, let port):
      serverName = "\(name).\(namespace).svc"
      authority = "\(serverName):\(port)"
      target = "\(Self.cleaned(path))?\(query)"
      url = "https://\(authority)\(target)"
      self.port = port
      isService = true
      guard let found = service(namespace, name) else {
        throw Problem(message: "service \"\(name)\" not found", url: url)
      }
      host = try Self.host(of: found, port: port, url: url)
    case .url(let text):
      guard let parsed = WebAddress(parsing: text), parsed.scheme == "https" else {
        throw Problem(message: "\(text) is not an https URL", url: text)
      }
      host = parsed.hostname
      port = Int(parsed.port) ?? 443
      serverName = parsed.hostname
      authority = parsed.host
      target = "\(Self.cleaned(parsed.path))?\(query)"
      url = "https://\(authority)\(target)"
    }
  }

  /// Connects to an endpoint instead of the Service's cluster IP.
  mutating func use(_ endpoint: ServiceEndpoints.Endpoint) {
    (host, port, nodeName) = (endpoint.address, endpoint.port, endpoint.nodeName)
  }

  /// Returns the address that a redirect names; nil if it leaves this server or HTTPS.
  func following(_ location: String) -> WebhookAddress? {
    guard let base = URL(string: url), let next = URL(string: location, relativeTo: base),
      next.scheme == "https", next.host?.lowercased() == base.host?.lowercased(),
      next.port ?? 443 == base.port ?? 443
    else { return nil }
    var address = self
    let path = next.path(percentEncoded: true)
    address.target = (path.isEmpty ? "/" : path) + (next.query.map { "?\($0)" } ?? "")
    address.url = "https://\(authority)\(address.target)"
    return address
  }

  /// Normalizes a path as client-go does. envtest registers URLs such as `https://HOST//validate`.
  private static func cleaned(_ path: String) -> String {
    var segments: [Substring] = []
    for segment in path.split(separator: "/") where segment != "." {
      if segment == ".." { _ = segments.popLast() } else { segments.append(segment) }
    }
    return "/" + segments.joined(separator: "/")
  }

  /// What stands for a Service: its address, or the name that it is another one for.
  private static func host(of service: JSONValue, port: Int, url: String) throws(Problem) -> String
  {
    if ServiceFields.type(service) == "ExternalName" {
      return service.at("spec", "externalName")?.stringValue ?? ""
    }
    guard let address = Allocations.clusterAddress(of: service) else {
      throw Problem(message: "cannot route to service with ClusterIP \"None\"", url: url)
    }
    guard ServiceFields.ports(service).contains(where: { $0["port"]?.intValue == Int64(port) })
    else {
      throw Problem(
        message: "no service port \(port) found for service \"\(service.meta.name)\"", url: url)
    }
    return address
  }
}
