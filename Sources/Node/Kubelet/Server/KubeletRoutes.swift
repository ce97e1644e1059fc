import Foundation
import HTTPRelay
import KubernetesCore
import MetricFamilies
import NIOHTTP1

/// Which path is answered how.
struct KubeletRoutes: Sendable {
  /// The checks that `/healthz` consists of. Who gets an answer at all finds them well.
  private static let checks = ["ping", "log", "syncloop"]

  var sources: KubeletServer.Sources
  var responder: KubeletResponder

  func answer(_ request: KubeletRequest) async {
    let path = request.path
    if let page = NodePage(request) { return await answer(page) }
    switch path.first {
    case "healthz" where path.count == 1: await responder.answer(.ok, health(request))
    case "healthz" where path.count == 2 && Self.checks.contains(path[1]):
      await responder.answer(.ok, "ok")
    case "logs": await answerNodeLog(request)
    case "containerLogs":
      guard path.count == 4 else {
        return await responder.answer(
          .badRequest, "expected the path /containerLogs/NAMESPACE/POD/CONTAINER\n")
      }
      guard request.head.method == .GET else {
        return await responder.answer(.methodNotAllowed, "logs are read-only\n")
      }
      await answerLog(
        namespace: path[1], pod: path[2], container: path[3], parameters: request.parameters)
    case "exec", "attach", "portForward": await answerStream(request)
    case Tunnel.pathPrefix: await answerTunnel(request)
    default: await responder.answer(.notFound, "404 page not found\n")
    }
  }

  private func health(_ request: KubeletRequest) -> String {
    guard request.parameters["verbose"] != nil else { return "ok" }
    return Self.checks.map { "[+]\($0) ok\n" }.joined() + "healthz check passed\n"
  }

  private func answer(_ page: NodePage) async {
    do {
      await responder.answer(.ok, try await sources.page(page), contentType: page.contentType)
    } catch let error as MetricSources.UnknownComponent {
      await responder.answer(.notFound, "\(error)\n")
    } catch {
      await responder.answer(
        .internalServerError, "cannot list pods from the container runtime: \(error)\n")
    }
  }

  private func answerNodeLog(_ request: KubeletRequest) async {
    let endsWithSlash = request.head.uri.prefix { $0 != "?" }.hasSuffix("/")
    switch NodeLogs.find(Array(request.path.dropFirst()), endsWithSlash: endsWithSlash) {
    case .notFound: await responder.answer(.notFound, "404 page not found\n")
    case .list(let page):
      await responder.answer(.ok, page, contentType: "text/html; charset=utf-8")
    case .redirect(let location):
      try? await responder.begin(
        .movedPermanently, contentType: "text/plain", headers: ["Location": location])
      await responder.end()
    case .file(let file):
      do {
        guard let handle = FileHandle(forReadingAtPath: file.path) else { throw FileProblem("log") }
        defer { try? handle.close() }
        try await responder.begin(.ok, contentType: "text/plain; charset=utf-8")
        while let block = try handle.read(upToCount: LogStreamer.blockBytes), !block.isEmpty {
          try await responder.write(Array(block))
        }
      } catch {}
      await responder.end()
    }
  }

  private func answerLog(
    namespace: String, pod: String, container: String, parameters: [String: String]
  ) async {
    let now = Timestamp(milliseconds: Int64(Date().timeIntervalSince1970 * 1_000))
    let query: LogQuery
    do {
      query = try LogQuery(parameters: parameters, now: now)
    } catch {
      return await responder.answer(.badRequest, error.message + "\n")
    }
    guard let location = await sources.log(namespace, pod, container, query.previous) else {
      // In upstream's words.
      return await responder.answer(
        .badRequest,
        query.previous
          ? "previous terminated container \"\(container)\" in pod \"\(pod)\" not found\n"
          : "container \"\(container)\" in pod \"\(pod)\" is waiting to start - no logs yet\n")
    }
    if ContainerLog(path: location.path).open().isEmpty, await location.isRunning() {
      return await responder.answer(
        .badRequest,
        "container \"\(container)\" has no log file; with Docker, use the log driver json-file\n")
    }
    do {
      try await responder.begin(.ok, contentType: "text/plain")
      try await LogStreamer(query: query, location: location, write: responder.write).run()
    } catch {}
    await responder.end()
  }

  private func answerStream(_ request: KubeletRequest) async {
    let head = request.head
    guard let stream = PodStream(path: request.path, query: request.query) else {
      return await responder.answer(.notFound, "404 page not found\n")
    }
    guard ForwardedHeaders.isUpgrade(head.headers) else {
      return await responder.answer(.badRequest, "Upgrade request required\n")
    }
    let address: String
    do throws(PodStream.Failure) {
      address = try await sources.stream(stream)
    } catch {
      return await responder.answer(
        error.isNotFound ? .notFound : .internalServerError, error.message)
    }
    guard let url = StreamingURL(parsing: address) else {
      return await responder.answer(
        .internalServerError, "the container runtime returned an unusable streaming address: \(address)\n")
    }
    await responder.pass(head, on: Backend(host: url.host, port: url.port), uri: url.uri)
  }
}
