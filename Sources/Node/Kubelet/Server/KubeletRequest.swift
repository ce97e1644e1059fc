import Foundation
import NIOHTTP1

/// A request to the node agent, read once: what it needs is judged by the same path as it is answered
/// by. Pure.
struct KubeletRequest: Sendable {
  var head: HTTPRequestHead
  /// The segments of the path, decoded.
  var path: [String]
  /// Names may come more than once.
  var query: [(name: String, value: String)]

  init(_ head: HTTPRequestHead) {
    self.head = head
    let url = URLComponents(string: head.uri)
    path = (url?.path ?? "").split(separator: "/").map(String.init)
    query = (url?.queryItems ?? []).map { ($0.name, $0.value ?? "") }
  }

  var parameters: [String: String] {
    Dictionary(query.map { ($0.name, $0.value) }, uniquingKeysWith: { first, _ in first })
  }

  /// What a client that sends it does to the Node, in the words of its authorization.
  var verb: String {
    switch head.method {
    case .GET: "get"
    case .POST: "create"
    case .PUT: "update"
    case .PATCH: "patch"
    case .DELETE: "delete"
    default: ""
    }
  }

  /// Of the Node: whoever may do that to one of them may send the request (KEP-2862). `proxy` stands for
  /// everything, so also for commands in the node's containers.
  var subresources: [String] {
    switch path.first {
    case "pods", "runningpods": ["pods", "proxy"]
    case "healthz": ["healthz", "proxy"]
    case "configz": ["configz", "proxy"]
    case "stats": ["stats"]
    case "metrics": ["metrics"]
    case "logs": ["log"]
    case "checkpoint": ["checkpoint"]
    default: ["proxy"]
    }
  }

  var bearerToken: String? {
    guard let value = head.headers.first(name: "Authorization") else { return nil }
    let words = value.split(separator: " ", omittingEmptySubsequences: true)
    guard words.count == 2, words[0].lowercased() == "bearer" else { return nil }
    return String(words[1])
  }
}
