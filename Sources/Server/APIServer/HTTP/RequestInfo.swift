import KubernetesCore
import NIOHTTP1

/// What a path and a method ask for, before anything is looked up.
struct RequestInfo: Sendable, Hashable {
  /// Why a request is answered the same, whoever asks.
  enum Foregone: Sendable {
    /// The path has a `%` that no two hexadecimal digits follow.
    case malformed
    /// The first word of the path asks for something that must follow and does not.
    case undetermined
    /// It asks what the server as a whole can do (RFC 9110, section 9.3.7).
    case serverWide
  }

  var isResource = false
  var foregone: Foregone?
  /// Whether it is a watch in the way of before there was a parameter for it.
  var isOldWatch = false
  /// The path with its escapes decoded.
  var path = ""
  /// get, list, watch, create, update, patch, delete, deletecollection; for other paths the
  /// method in lower case.
  var verb = ""
  var group = ""
  var version = ""
  var resource = ""
  var subresource = ""
  /// Behind the subresource, e.g. what a proxy is to fetch.
  var rest: [String] = []
  /// Empty for cluster-scoped resources and for all namespaces.
  var namespace = ""
  /// Whether there is a place for a namespace in the path, and nothing in it.
  var lacksNamespace = false
  var name = ""
  /// Whether the request is for a long-running `PathRoute`.
  var isLongRunningPath: Bool = false
  /// The access rule of the request's route.
  var access: PathRoute.Access = .authorized

  init() {}

  /// - Parameter rawPath: percent-encoded.
  init(_ method: HTTPMethod, _ rawPath: String, _ query: QueryParameters) {
    let hasEscapes = rawPath.utf8.contains(UInt8(ascii: "%"))
    path = hasEscapes ? percentDecoded(rawPath.utf8) : rawPath
    guard !hasEscapes || hasOnlyEscapes(rawPath.utf8) else {
      verb = method.rawValue.lowercased()
      foregone = .malformed
      return
    }
    // A slash parts what it stands between, however it is written.
    let all = Self.segments(of: path)
    let isOfAPI =
      all.first == "api" && all.count >= 3 || all.first == "apis" && all.count >= 4
    guard isOfAPI, !Self.hasEmptySegment(rawPath) else {
      if isOfAPI, let shorter = Self.withoutPlaceOfNamespace(rawPath) {
        let path = path
        self = RequestInfo(method, shorter, query)
        self.path = path
        lacksNamespace = true
      } else {
        verb = method.rawValue.lowercased()
      }
      return
    }
    if all[0] == "apis" { group = all[1] }
    var next = group.isEmpty && all[0] == "api" ? 2 : 3
    version = all[next - 1]
    if next == all.count - 1, all[next] == "watch" || all[next] == "proxy" {
      verb = method.rawValue.lowercased()
      foregone = .undetermined
      return
    }
    isResource = true
    isOldWatch = all[next] == "watch"
    if isOldWatch { next += 1 }
    if all[next] == "namespaces", all.count >= next + 2 {
      // `namespaces/x/pods` is inside x; `namespaces/x` and its subresources are x itself.
      let isNamespaceItself =
        all.count == next + 2
        || group.isEmpty && (all[next + 2] == "status" || all[next + 2] == "finalize")
      namespace = all[next + 1]
      if !isNamespaceItself { next += 2 }
    }
    resource = all[next]
    if all.count > next + 1 { name = all[next + 1] }
    if all.count > next + 2 { subresource = all[next + 2] }
    if all.count > next + 3 { rest = Array(all[(next + 3)...]) }
    switch method {
    // Nothing else is done in the old way, whatever the method.
    case _ where isOldWatch && method != .GET && method != .HEAD: verb = "watch"
    case .POST: verb = "create"
    case .PUT: verb = "update"
    case .PATCH: verb = "patch"
    case .DELETE: verb = name.isEmpty ? "deletecollection" : "delete"
    case .GET, .HEAD:
      let isWatch = isOldWatch || query.isTrue("watch")
      if name.isEmpty {
        verb = isWatch ? "watch" : "list"
      } else {
        verb = isOldWatch && subresource.isEmpty ? "watch" : "get"
      }
    default: verb = method.rawValue.lowercased()
    }
    if name.isEmpty, verb == "list" || verb == "watch", let text = query["fieldSelector"],
      let selected = (try? FieldSelector(parsing: text))?.exactName, Self.isSegment(selected)
    {
      listedName = selected
    }
  }

  /// What stands between slashes, without what is empty.
  private static func segments(of path: String) -> [String] {
    var path = path
    return path.withUTF8 { bytes in
      var segments: [String] = []
      segments.reserveCapacity(8)
      var start = 0
      for end in 0...bytes.count where end == bytes.count || bytes[end] == UInt8(ascii: "/") {
        if end > start {
          segments.append(
            String(decoding: UnsafeBufferPointer(rebasing: bytes[start..<end]), as: UTF8.self))
        }
        start = end + 1
      }
      return segments
    }
  }

  /// Whether an object may have the name: it has to stand in paths.
  private static func isSegment(_ name: String) -> Bool {
    name != "." && name != ".." && !name.utf8.contains { "/%".utf8.contains($0) }
  }

  /// `/api/v1/pods` for `/api/v1/namespaces//pods`, as scripts ask that know no namespace; nil for any other
  /// path.
  private static func withoutPlaceOfNamespace(_ path: String) -> String? {
    guard let place = path.firstRange(of: "/namespaces//") else { return nil }
    let version = path[..<place.lowerBound]
    let rest = path[place.upperBound...]
    let slashes = version.utf8.count(where: { $0 == UInt8(ascii: "/") })
    guard slashes == (version.hasPrefix("/api/") ? 2 : 3), !rest.hasPrefix("/"),
      !["status", "finalize"].contains(rest.prefix { $0 != "/" })
    else { return nil }
    return "\(version)/\(rest)"
  }

  private static func hasEmptySegment(_ path: String) -> Bool {
    // Hardly any path has two slashes in a row, and those that have none need no closer look.
    let isPlain = path.utf8.withContiguousStorageIfAvailable { bytes in
      !bytes.indices.dropFirst().contains {
        bytes[$0] == UInt8(ascii: "/") && bytes[$0 - 1] == UInt8(ascii: "/")
      }
    }
    if isPlain == true { return false }
    var previous: UInt8 = 0
    var offset = 0
    // Slashes at the end say nothing, however many there are.
    let ending = path.utf8.reversed().prefix { $0 == UInt8(ascii: "/") }.count
    for byte in path.utf8.dropLast(ending) {
      // What a proxy is to fetch may be written in any way.
      if byte == UInt8(ascii: "/"), previous == byte {
        return !String(decoding: path.utf8.prefix(offset), as: UTF8.self).contains("/proxy/")
      }
      previous = byte
      offset += 1
    }
    return false
  }

  /// The name that a list or watch is restricted to: whoever may see that object may ask so.
  var listedName = ""

  /// Whether this is the one resource request that needs no credentials by default.
  ///
  /// `kubeadm join` reads `cluster-info` before it trusts the server with its token. The read still
  /// needs authorization, which `kubeadm init phase bootstrap-token` grants.
  var readsClusterInfo: Bool {
    isResource && verb == "get" && path == "/api/v1/namespaces/kube-public/configmaps/cluster-info"
  }

  var isMutating: Bool {
    switch verb {
    case "create", "update", "patch", "delete", "deletecollection", "post", "put": true
    default: false
    }
  }

  /// Wants what is behind an object: a stream into a pod, or a proxy.
  var isConnect: Bool {
    guard isResource, group.isEmpty, !subresource.isEmpty else { return false }
    return switch subresource {
    case "proxy", "exec", "attach", "portforward": true
    default: false
    }
  }

  /// Takes as long as the client wishes: it must not occupy one of the bounded places.
  var isLongRunning: Bool {
    if verb == "watch" || isLongRunningPath { return true }
    return switch subresource {
    case "log", "exec", "attach", "portforward", "proxy": true
    default: false
    }
  }
}
