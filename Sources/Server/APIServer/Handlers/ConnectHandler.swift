import HTTPRelay
import HTTPServing
import JSONDocument
import KubernetesCore
import NIOHTTP1

/// A request for `exec`, `attach`, `portforward` or `proxy`.
struct ConnectCall: Sendable {
  var request: APIRequest
  var streamed: StreamedRequest
  var info: RequestInfo
  var resource: ResourceInfo
  var context: RequestContext

  /// The percent-encoded path after `proxy`; empty for `…/proxy` itself.
  var path: String {
    var rest = Substring(request.rawPath)
    // /api/v1/namespaces/NAMESPACE/pods/NAME/proxy, or /api/v1/nodes/NAME/proxy
    for _ in 0..<(resource.namespaced ? 7 : 5) {
      rest = rest.drop { $0 == "/" }.drop { $0 != "/" }
    }
    return String(rest)
  }

  /// The path up to and including `proxy`.
  var prefix: String { String(request.rawPath.dropLast(path.count)) }

  var query: String {
    streamed.uri.firstIndex(of: "?").map { String(streamed.uri[$0...]) } ?? ""
  }
}

/// Serves `exec`, `attach`, `portforward` and the proxies of pods, services and nodes.
struct ConnectHandler: Sendable {
  let registry: Registry
  let authorizer: Authorizer
  let kubelets: KubeletClient
  let tlsContexts: TLSContexts
  var tunnels: PodTunnels?

  func respond(to call: ConnectCall) async throws(APIStatus) -> HTTPResponse {
    if call.info.subresource != "proxy" { try authorizeUpgrade(call) }
    let options = try await admittedOptions(call)
    guard call.info.subresource == "proxy" else { return try await answerPodStream(call, options) }
    let asked = call.info.name
    guard let name = ProxiedName(parsing: asked) else {
      let kind = call.resource.kind.lowercased()
      throw .badRequest("invalid \(kind) request \(GoFormat.quoted(asked))")
    }
    let backend: Backend
    switch call.resource.groupResource {
    case "pods": backend = try await podBackend(name, call)
    case "services": backend = try await serviceBackend(name, call)
    default: backend = try await nodeBackend(name, call)
    }
    let isReading = call.request.method == .GET || call.request.method == .HEAD
    if call.path.isEmpty, isReading, !ForwardedHeaders.isUpgrade(call.request.headers) {
      // Relative links of a page work only below a path that ends with a slash.
      var response = HTTPResponse(status: .movedPermanently, bytes: [])
      response.headers = ["Location": call.request.rawPath + "/" + call.query]
      return response
    }
    let route = ReverseProxy.Route(
      backend: backend, target: (call.path.isEmpty ? "/" : call.path) + call.query,
      links: ProxiedLinks(
        prefix: call.prefix,
        hosts: [backend.authority] + call.request.headers["host"]))
    do throws(ReverseProxy.Failure) {
      return try await ReverseProxy.forward(call.request, call.streamed, to: route)
    } catch {
      throw error.status
    }
  }

  private func admittedOptions(_ call: ConnectCall) async throws(APIStatus) -> ConnectOptions {
    let info = call.info
    let options = try ConnectOptions(
      call.request.query, subresource: info.subresource, path: call.path)
    let kind = call.resource.subresource(info.subresource)?.kind ?? ""
    return ConnectOptions(
      object: try await registry.admitConnect(
        options.object(kind: kind), to: info.name, namespace: info.namespace,
        subresource: info.subresource, call.resource, call.context),
      subresource: info.subresource)
  }

  /// Requires the `create` permission also for a stream that is opened with GET.
  private func authorizeUpgrade(_ call: ConnectCall) throws(APIStatus) {
    guard call.info.verb == "get" else { return }
    var access = AccessAttributes(call.info, user: call.context.user, query: call.request.query)
    access.verb = "create"
    guard authorizer.allows(access) else {
      throw .forbidden(call.resource.gvr, name: call.info.name, "")
    }
  }

  // MARK: Proxies

  /// Returns a proxy target. As in kube-apiserver, its certificate is not verified.
  private func backend(_ host: String, _ port: Int, isHTTPS: Bool) throws(APIStatus) -> Backend {
    guard isHTTPS else { return Backend(host: host, port: port) }
    do {
      let tls = try tlsContexts.tls(for: TLSContexts.Peer(isVerified: false))
      return Backend(host: host, port: port, tls: tls)
    } catch {
      throw .internalError("\(error)")
    }
  }

  private func podBackend(_ name: ProxiedName, _ call: ConnectCall) async throws(APIStatus)
    -> Backend
  {
    let pod = try await registry.get(
      call.resource, namespace: call.info.namespace, name: name.name
    ).value()
    var port = name.port
    if port.isEmpty {
      let first = pod.at("spec", "containers")?.arrayValue?.lazy.compactMap {
        $0["ports"]?.arrayValue?.first?["containerPort"]?.intValue
      }.first
      port = first.map { String($0) } ?? (name.isHTTPS ? "443" : "80")
    }
    let address = pod.at("status", "podIPs")?.arrayValue?.first?["ip"]?.stringValue ?? ""
    try ProxyAddress.check(address)
    guard let number = Int(port), (1...65535).contains(number) else {
      let host = IPAddress(address)?.urlHost ?? address
      throw .unavailable(
        "error trying to reach service: dial tcp: address \(host):\(port): invalid port")
    }
    var target = try backend(address, number, isHTTPS: name.isHTTPS)
    target.tunnel = try tunnels?.tunnel(to: address, on: CoreV1.Pod(pod).spec.nodeName)
    return target
  }

  private func serviceBackend(_ name: ProxiedName, _ call: ConnectCall) async throws(APIStatus)
    -> Backend
  {
    let namespace = call.info.namespace
    let service = try await registry.get(call.resource, namespace: namespace, name: name.name)
      .value()
    guard let port = ServiceEndpoints.portName(name.port, of: service) else {
      throw .unavailable(
        "no service port \(name.port) found for service \(GoFormat.quoted(name.name))")
    }
    let slices = try registry.endpointSlices(of: name.name, namespace: namespace)
    for endpoint in ServiceEndpoints(slices: slices, port: port, of: service).ready.shuffled()
    where try registry.isPod(endpoint, namespace: namespace) {
      try ProxyAddress.check(endpoint.address)
      var target = try backend(endpoint.address, endpoint.port, isHTTPS: name.isHTTPS)
      target.tunnel = try tunnels?.tunnel(to: endpoint.address, on: endpoint.nodeName)
      return target
    }
    guard !slices.isEmpty else { throw .notFound(call.resource.gvr, name: name.name) }
    let areEmpty = slices.allSatisfy { $0["endpoints"]?.arrayValue?.isEmpty ?? true }
    let asked = areEmpty ? name.name : call.info.name
    throw .unavailable("no endpoints available for service \(GoFormat.quoted(asked))")
  }

  private func nodeBackend(_ name: ProxiedName, _ call: ConnectCall) async throws(APIStatus)
    -> Backend
  {
    let node = try await registry.get(call.resource, namespace: nil, name: name.name).value()
    var kubelet = try kubelets.checkedBackend(of: node)
    kubelet.host = try await ProxyAddress.resolve(kubelet.host)
    guard !name.port.isEmpty, name.port != String(kubelet.port) else { return kubelet }
    guard let port = Int(name.port), (1...65535).contains(port) else {
      throw .badRequest("invalid node request \(GoFormat.quoted(call.info.name))")
    }
    return try backend(kubelet.host, port, isHTTPS: name.isHTTPS)
  }

  // MARK: Streams into pods

  private func answerPodStream(_ call: ConnectCall, _ options: ConnectOptions)
    async throws(APIStatus) -> HTTPResponse
  {
    let info = call.info
    let pod = try await registry.get(call.resource, namespace: info.namespace, name: info.name)
      .value()
    var path = "/\(info.subresource)/\(info.namespace)/\(info.name)"
    if info.subresource == "portforward" {
      path = "/portForward/\(info.namespace)/\(info.name)"
    } else {
      path += "/" + (try PodLogHandler.containerName(options.container, pod))
    }
    let nodeName = pod.at("spec", "nodeName")?.stringValue ?? ""
    guard !nodeName.isEmpty else {
      throw .badRequest("pod \(info.name) does not have a host assigned")
    }
    let kubelet = try await kubelets.backend(ofNode: nodeName, in: registry)
    guard !call.streamed.isHTTP2, ForwardedHeaders.isUpgrade(call.request.headers) else {
      throw .badRequest("Upgrade request required")
    }
    let parameters = options.kubeletParameters.map { "\($0)=\(percentEncoded($1))" }
    let route = ReverseProxy.Route(
      backend: kubelet, target: path + "?" + parameters.joined(separator: "&"))
    let upgrade = try PodStreamUpgrade(
      call.request.headers, subresource: info.subresource, options)
    do throws(ReverseProxy.Failure) {
      guard let upgrade else {
        return try await ReverseProxy.forward(call.request, call.streamed, to: route)
      }
      return try await upgrade.answer(call.request, call.streamed, to: route)
    } catch {
      throw error.status
    }
  }
}
