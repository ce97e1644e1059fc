import HTTPRelay
import JSONDocument
import KubernetesAPI
import NIOCore
import NIOHTTP1

extension RequestDispatcher {
  /// Passes a container's output on from the kubelet of its node.
  func answerLog(_ call: ResourceCall) async throws(APIStatus) -> APIResponse {
    let (info, query) = (call.info, call.request.query)
    try PodLogOptions.check(query, pod: info.name)
    let pod = try await registry.get(
      call.resource, namespace: call.namespace, name: info.name
    ).value()
    let container = try Self.containerName(query["container"] ?? "", pod)
    let socket = try WebSocketOutput(call.request.headers)
    let nodeName = pod.at("spec", "nodeName")?.stringValue ?? ""
    // Nothing runs yet: there is no output.
    guard !nodeName.isEmpty else {
      if let socket {
        return socket.response { stream in
          stream.write(socket.end())
          stream.finish()
        }
      }
      var response = APIResponse(status: .noContent, bytes: [])
      response.headers.remove(name: "Content-Type")
      return response
    }
    let kubelet = try await kubelet(ofNode: nodeName)
    var parameters: [String] = []
    for name in [
      "follow", "limitBytes", "previous", "sinceSeconds", "sinceTime", "tailLines", "timestamps",
    ] {
      if let value = query[name] { parameters.append("\(name)=\(Self.percentEncoded(value))") }
    }
    var path = "/containerLogs/\(info.namespace)/\(info.name)/\(container)"
    if !parameters.isEmpty { path += "?" + parameters.joined(separator: "&") }
    let exchange: BackendExchange
    do {
      exchange = try await BackendExchange.begin(
        HTTPRequestHead(
          version: .http1_1, method: .GET, uri: path,
          headers: ["Host": kubelet.authority, "User-Agent": "taffrail-apiserver"]),
        to: kubelet, on: registry.loops.next())
    } catch {
      let reason = NetworkErrorText.describe(error, dialing: kubelet)
      throw .withoutReason("Get \"https://\(kubelet.authority)\(path)\": \(reason)")
    }
    guard exchange.head.status == .ok else {
      let reason = (try? await exchange.collect(limit: 64 * 1024)).map { String(buffer: $0) } ?? ""
      exchange.cancel()
      if exchange.head.status == .badRequest {
        let waiting = query.isTrue("previous") ? nil : Self.waiting(container, in: pod)
        throw .badRequest(waiting ?? reason.trimmedLine)
      }
      throw APIStatus(
        code: Int(exchange.head.status.code), reason: "InternalError",
        message: reason.isEmpty
          ? "the kubelet of node \(nodeName) returned \(exchange.head.status.code)"
          : reason.trimmedLine)
    }
    if let socket {
      return socket.response { stream in
        exchange.forward(to: stream, changing: socket.frame, ending: socket.end)
      }
    }
    return APIResponse(contentType: "text/plain") { stream in exchange.forward(to: stream) }
  }

  /// What keeps a container from starting, in upstream's words; nil: the pod does not say. Pure.
  static func waiting(_ container: String, in pod: JSONValue) -> String? {
    let statuses = ["containerStatuses", "initContainerStatuses", "ephemeralContainerStatuses"]
      .flatMap { pod.at("status", $0)?.arrayValue ?? [] }
    let status = statuses.first { $0["name"]?.stringValue == container }
    guard let reason = status?.at("state", "waiting", "reason")?.stringValue else { return nil }
    let why =
      switch reason {
      case "ErrImagePull": "image can't be pulled"
      case "ImagePullBackOff": "trying and failing to pull image"
      default: reason
      }
    return "container \"\(container)\" in pod \"\(pod.name)\" is waiting to start: \(why)"
  }

  static func containerName(_ asked: String, _ pod: JSONValue) throws(APIStatus) -> String {
    func names(_ list: String) -> [String] {
      pod.at("spec", list)?.arrayValue?.compactMap { $0["name"]?.stringValue } ?? []
    }
    let containers = names("containers")
    let all = containers + names("initContainers") + names("ephemeralContainers")
    if asked.isEmpty {
      if let only = containers.first, containers.count == 1 { return only }
      let choice = names("initContainers") + containers + names("ephemeralContainers")
      throw .badRequest(
        "a container name must be specified for pod \(pod.name), choose one of: "
          + "[\(choice.joined(separator: " "))]")
    }
    guard all.contains(asked) else {
      throw .badRequest("container \(asked) is not valid for pod \(pod.name)")
    }
    return asked
  }

  static func percentEncoded(_ text: String) -> String {
    var result = ""
    let digits = Array("0123456789ABCDEF")
    for byte in text.utf8 {
      let scalar = UnicodeScalar(byte)
      if scalar.isASCII,
        ("a"..."z").contains(scalar) || ("A"..."Z").contains(scalar)
          || ("0"..."9").contains(scalar) || scalar == "-" || scalar == "." || scalar == "_"
      {
        result.unicodeScalars.append(scalar)
      } else {
        result += "%\(digits[Int(byte >> 4)])\(digits[Int(byte & 15)])"
      }
    }
    return result
  }
}

extension String {
  var trimmedLine: String {
    var text = Substring(self)
    while let last = text.last, last.isNewline || last == " " { text.removeLast() }
    return String(text)
  }
}
