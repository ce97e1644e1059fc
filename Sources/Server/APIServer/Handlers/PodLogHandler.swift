import HTTPRelay
import HTTPServing
import JSONDocument
import KubernetesCore
import NIOCore
import NIOHTTP1

/// Streams a container's log from the kubelet of its node.
struct PodLogHandler: Sendable {
  let registry: Registry
  let kubelets: KubeletClient

  func respond(to call: ResourceCall) async throws(APIStatus) -> HTTPResponse {
    let (info, query) = (call.info, call.request.query)
    try PodLogOptions.check(query, pod: info.name)
    let pod = try await registry.get(
      call.resource, namespace: call.namespace, name: info.name
    ).value()
    let container = try Self.containerName(query["container"] ?? "", pod)
    let socket = try WebSocketOutput(call.request.headers)
    let nodeName = pod.at("spec", "nodeName")?.stringValue ?? ""
    // An unscheduled pod has no log.
    guard !nodeName.isEmpty else {
      if let socket {
        return socket.response { stream in
          stream.write(socket.end())
          stream.finish()
        }
      }
      var response = HTTPResponse(status: .noContent, bytes: [])
      response.headers.remove(name: "Content-Type")
      return response
    }
    let kubelet = try await kubelets.backend(ofNode: nodeName, in: registry)
    var parameters: [String] = []
    for name in [
      "follow", "limitBytes", "previous", "sinceSeconds", "sinceTime", "tailLines", "timestamps",
    ] {
      if let value = query[name] { parameters.append("\(name)=\(percentEncoded(value))") }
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
      throw .withoutReason("Get \"https://\(kubelet.authority)\(path)\": \(error)")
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
    return HTTPResponse(contentType: "text/plain") { stream in exchange.forward(to: stream) }
  }

  /// Returns the kubelet's message for a waiting container; nil if it is not waiting.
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
    return "container \"\(container)\" in pod \"\(pod.meta.name)\" is waiting to start: \(why)"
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
        "a container name must be specified for pod \(pod.meta.name), choose one of: "
          + "[\(choice.joined(separator: " "))]")
    }
    guard all.contains(asked) else {
      throw .badRequest("container \(asked) is not valid for pod \(pod.meta.name)")
    }
    return asked
  }
}

extension String {
  var trimmedLine: String {
    var text = Substring(self)
    while let last = text.last, last.isNewline || last == " " { text.removeLast() }
    return String(text)
  }
}
