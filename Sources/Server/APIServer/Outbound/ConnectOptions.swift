import HTTPRelay
import HTTPServing
import JSONDocument
import KubernetesCore

/// What the query of a request for a stream into a pod asks for. Pure.
struct ConnectOptions: Sendable, Hashable {
  private var subresource: String
  var stdin = false
  var stdout = false
  var stderr = false
  var isTerminal = false
  /// Empty: the only one.
  var container = ""
  var command: [String] = []
  var ports: [Int64] = []
  /// Of a proxy: what is behind it in the path.
  var path = ""

  /// - Throws: 400 for a port that is none.
  init(_ query: QueryParameters, subresource: String, path: String = "") throws(APIStatus) {
    self.subresource = subresource
    switch subresource {
    case "proxy": self.path = path
    case "portforward":
      for list in query.all("ports") {
        for text in list.split(separator: ",", omittingEmptySubsequences: false) {
          ports.append(try Self.port(text))
        }
      }
    default:
      stdin = query.isTrue("stdin")
      stdout = query.isTrue("stdout")
      stderr = query.isTrue("stderr")
      isTerminal = query.isTrue("tty")
      container = query["container"] ?? ""
      if subresource == "exec" { command = query.all("command") }
    }
  }

  private static func port(_ text: Substring) throws(APIStatus) -> Int64 {
    let isNumber = HTTPFieldRules.isNumber(String(text))
    if isNumber, let port = UInt16(text) { return Int64(port) }
    throw .badRequest(
      "cannot convert to []int32: strconv.ParseUint: parsing \(GoFormat.quoted(String(text))): "
        + (isNumber ? "value out of range" : "invalid syntax"))
  }

  /// What `object` made, and admission may have changed.
  init(object: JSONValue, subresource: String) {
    self.subresource = subresource
    stdin = object["stdin"]?.boolValue ?? false
    stdout = object["stdout"]?.boolValue ?? false
    stderr = object["stderr"]?.boolValue ?? false
    isTerminal = object["tty"]?.boolValue ?? false
    container = object["container"]?.stringValue ?? ""
    command = object.texts("command")
    ports = (object["ports"]?.arrayValue ?? []).compactMap(\.intValue)
    path = object["path"]?.stringValue ?? ""
  }

  /// The query of the same request to a kubelet.
  var kubeletParameters: [(name: String, value: String)] {
    var parameters = command.map { (name: "command", value: $0) }
    for (name, isSet) in [("error", stderr), ("input", stdin), ("output", stdout)] where isSet {
      parameters.append((name, "1"))
    }
    if !ports.isEmpty {
      parameters.append(("port", ports.map { String($0) }.joined(separator: ",")))
    }
    if isTerminal { parameters.append(("tty", "1")) }
    return parameters
  }

  /// As admission sees it, e.g. a `PodExecOptions`.
  func object(kind: String) -> JSONValue {
    var object: JSONValue = ["kind": .string(kind), "apiVersion": "v1"]
    for (name, isSet) in [
      ("stdin", stdin), ("stdout", stdout), ("stderr", stderr), ("tty", isTerminal),
    ] where isSet {
      object[name] = true
    }
    if !container.isEmpty { object["container"] = .string(container) }
    if subresource == "exec" {
      object["command"] = command.isEmpty ? .null : .array(command.map { .string($0) })
    }
    if !ports.isEmpty { object["ports"] = .array(ports.map { .int($0) }) }
    if !path.isEmpty { object["path"] = .string(path) }
    return object
  }
}
