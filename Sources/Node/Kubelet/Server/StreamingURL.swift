import KubernetesCore

/// The location at which the runtime serves one exec, attach or port-forward stream.
struct StreamingURL {
  var host: String
  var port: Int
  /// The path and the query.
  var uri: String

  /// Returns nil unless the URL is plain HTTP. cri-dockerd omits the scheme.
  init?(parsing text: String) {
    guard let url = WebAddress(parsing: text), ["http", ""].contains(url.scheme), !url.host.isEmpty,
      let port = Int(url.port.isEmpty ? "80" : url.port)
    else { return nil }
    (host, self.port) = (url.hostname, port)
    uri = url.query.isEmpty ? url.path : "\(url.path)?\(url.query)"
  }
}
