import Foundation
import JSONDocument
import KubernetesCore
import NIOHTTP1
import SwiftASN1
import Synchronization
import Testing
import X509

@testable import ClusterConfiguration
@testable import Kubelet

struct NodeClientTests {
  static func request(_ method: HTTPMethod, _ uri: String, token: String? = nil) -> KubeletRequest {
    var head = HTTPRequestHead(version: .http1_1, method: method, uri: uri)
    if let token { head.headers.add(name: "Authorization", value: "Bearer \(token)") }
    return KubeletRequest(head)
  }

  @Test func certificatesNameTheirOwners() throws {
    let folder = TestFolder.folder()
    defer { TestFolder.remove(folder) }
    let keys = try StandalonePKI.ensure(directory: folder, hosts: [])
    let store = KeyFolder(path: folder, now: Date())
    let authority = try store.authority("ca", commonName: "taffrail-ca")
    let node = try store.credential("node", .node(name: "n"), by: authority)
    func client(_ path: String) throws -> ClientIdentity? {
      let text = try String(contentsOfFile: path, encoding: .utf8)
      var serializer = DER.Serializer()
      try serializer.serialize(Certificate(pemEncoded: text))
      return ClientIdentity(certificate: serializer.serializedBytes)
    }
    #expect(try client(keys.kubeletClient.certificate)?.isAdministrator == false)
    #expect(try client(keys.admin.certificate)?.isAdministrator == true)
    let identity = try #require(try client(node.certificate))
    #expect(identity.name == "system:node:n" && !identity.isAdministrator)
    #expect(identity.groups == ["system:nodes", "system:authenticated"])
    #expect(ClientIdentity(certificate: [1, 2, 3]) == nil)
  }

  /// KEP-2862.
  @Test(
    arguments: [
      (.GET, "/pods", "get", ["pods", "proxy"]), (.GET, "/runningpods/", "get", ["pods", "proxy"]),
      (.GET, "/healthz/ping?verbose", "get", ["healthz", "proxy"]),
      (.GET, "/configz", "get", ["configz", "proxy"]), (.GET, "/stats/summary", "get", ["stats"]),
      (.GET, "/metrics", "get", ["metrics"]), (.GET, "/metrics/cadvisor", "get", ["metrics"]),
      (.GET, "/logs/", "get", ["log"]), (.GET, "/statsx", "get", ["proxy"]),
      (.GET, "/containerLogs/n/p/c", "get", ["proxy"]), (.POST, "/exec/n/p/c", "create", ["proxy"]),
      (.GET, "/%65xec/n/p/c", "get", ["proxy"]), (.GET, "/", "get", ["proxy"]),
    ] as [(HTTPMethod, String, String, [String])])
  func whatARequestNeeds(method: HTTPMethod, uri: String, verb: String, subresources: [String]) {
    let request = Self.request(method, uri)
    #expect(request.verb == verb && request.subresources == subresources)
  }

  /// Counts how often the API is asked.
  final class Reviews: Sendable {
    let count = Mutex(0)

    func access() -> NodeAccess {
      NodeAccess(nodeName: "worker-1") { resource, review in
        self.count.withLock { $0 += 1 }
        var review = review
        if resource.resource == "tokenreviews" {
          let token = review.at("spec", "token")?.stringValue ?? ""
          if token == "broken" { throw APIStatus(code: 503, reason: "", message: "") }
          review["status"] = [
            "authenticated": .bool(token != "nobody"),
            "user": ["username": .string(token), "groups": ["g"]],
          ]
          return review
        }
        let wanted = review.at("spec", "resourceAttributes")
        #expect(wanted?["resource"] == "nodes" && wanted?["name"] == "worker-1")
        #expect(review.at("spec", "groups") == ["g"])
        if review.at("spec", "user") == "unlucky" {
          throw APIStatus(code: 500, reason: "", message: "")
        }
        review["status"] = [
          "allowed": .bool(
            review.at("spec", "user") == "metrics" && wanted?["subresource"] == "metrics")
        ]
        return review
      }
    }
  }

  @Test(
    arguments: [
      ("metrics", "/metrics", 200, ""), (nil, "/metrics", 401, "Unauthorized"),
      ("nobody", "/metrics", 401, "Unauthorized"), ("broken", "/metrics", 401, "Unauthorized"),
      (
        "metrics", "/pods", 403,
        "Forbidden (user=metrics, verb=get, resource=nodes, subresource(s)=[pods proxy])\n"
      ),
      (
        "unlucky", "/stats/summary", 500,
        "Authorization error (user=unlucky, verb=get, resource=nodes, subresource=stats)"
      ),
    ] as [(String?, String, Int, String)])
  func tokensAreForTheAPIToJudge(token: String?, uri: String, code: Int, message: String) async {
    let reviews = Reviews()
    let access = reviews.access()
    for _ in 0..<2 {
      do throws(NodeAccess.Refusal) {
        try await access.check(Self.request(.GET, uri, token: token), certificate: nil)
        #expect(code == 200)
      } catch {
        #expect(Int(error.status.code) == code && error.message == message)
      }
    }
    // Answers are remembered, failures are not.
    let asked = [200: 2, 401: token == "broken" ? 2 : token == nil ? 0 : 1, 403: 3, 500: 3]
    #expect(reviews.count.withLock { $0 } == asked[code])
  }

  @Test func administratorsNeedNoAPI() async throws {
    let reviews = Reviews()
    try await reviews.access().check(
      Self.request(.POST, "/exec/n/p/c"),
      certificate: ClientIdentity(name: "api", groups: ["system:masters"]))
    #expect(reviews.count.withLock { $0 } == 0)
  }

  @Test func whatIsRememberedHasABound() {
    var cache = ExpiringCache<Int, Int>(maximumCount: 2)
    let now = Timestamp(milliseconds: 0)
    for key in 0..<3 { cache.insert(key, for: key, seconds: key == 0 ? 1 : 100, at: now) }
    #expect(cache.value(for: 2, at: now) == 2 && cache.value(for: 0, at: now) == nil)
    cache.insert(9, for: 9, seconds: 1, at: now.adding(seconds: 50))
    #expect(cache.value(for: 2, at: now.adding(seconds: 50)) == 2)
    #expect(cache.value(for: 9, at: now.adding(seconds: 51)) == nil)
  }

  /// Over HTTP, not by ending the connection; also those who show a token.
  @Test(arguments: [[], [["name": "Authorization", "value": "Bearer nobody"]]] as [JSONValue])
  func whoeverShowsNoCertificateIsUnauthorized(headers: JSONValue) async throws {
    let folder = TestFolder.folder()
    defer { TestFolder.remove(folder) }
    let keys = try StandalonePKI.ensure(directory: folder, hosts: [])
    let server = try await KubeletServer.start(
      KubeletServer.Configuration(
        host: "127.0.0.1", port: 0, certificatePath: keys.api.certificate,
        keyPath: keys.api.key, clientAuthorityPath: keys.authority),
      access: Reviews().access(),
      sources: KubeletServer.Sources(
        log: { _, _, _, _ in nil }, stream: { _ throws(PodStream.Failure) in "" },
        page: { _ in "" }))
    let pod = PodSpecification(["spec": ["containers": [["name": "c"]]]])
    let action = try HTTPGetAction(
      [
        "scheme": "HTTPS", "path": "/healthz", "port": .int(Int64(server.boundPort)),
        "httpHeaders": headers,
      ], container: pod.containers[0], podAddress: "127.0.0.1",
      agent: "test")
    let answer = try await action.send(timeoutSeconds: 30)
    #expect(answer.status == 401)
    await server.shutDown()
  }

  @Test func theServerListensOnBothAddresses() async throws {
    let folder = TestFolder.folder()
    defer { TestFolder.remove(folder) }
    let keys = try StandalonePKI.ensure(directory: folder, hosts: [])
    var configuration = KubeletServer.Configuration(
      host: "::1", port: 0, certificatePath: keys.api.certificate, keyPath: keys.api.key,
      clientAuthorityPath: keys.authority)
    configuration.secondaryHost = "127.0.0.1"
    let server = try await KubeletServer.start(
      configuration, access: Reviews().access(),
      sources: KubeletServer.Sources(
        log: { _, _, _, _ in nil }, stream: { _ throws(PodStream.Failure) in "" },
        page: { _ in "" }))
    let pod = PodSpecification(["spec": ["containers": [["name": "c"]]]])
    for address in ["::1", "127.0.0.1"] {
      let action = try HTTPGetAction(
        ["scheme": "HTTPS", "port": .int(Int64(server.boundPort))], container: pod.containers[0],
        podAddress: address, agent: "test")
      #expect(try await action.send(timeoutSeconds: 30).status == 401)
    }
    await server.shutDown()
  }

  @Test func logsOfTheNode() throws {
    let folder = TestFolder.folder()
    defer { TestFolder.remove(folder) }
    let files = FileManager.default
    try files.createDirectory(atPath: folder + "/sub<", withIntermediateDirectories: true)
    try Data("line\n".utf8).write(to: URL(fileURLWithPath: folder + "/sub</a b"))
    try files.createSymbolicLink(atPath: folder + "/out", withDestinationPath: "/etc/passwd")
    func answer(_ path: String...) -> String {
      let (path, endsWithSlash) = (path.filter { !$0.isEmpty }, path.last == "")
      return switch NodeLogs.find(path, endsWithSlash: endsWithSlash, in: folder) {
      case .list(let page): page
      case .file(let file): TestFolder.text(file.path) ?? ""
      case .redirect(let location): "to \(location)"
      case .notFound: "none"
      }
    }
    #expect(answer("").contains("<a href=\"sub%3C/\">sub&lt;/</a>\n"))
    #expect(answer("sub<") == "to sub</")
    #expect(answer("sub<", "").contains("<a href=\"a%20b\">a b</a>"))
    #expect(answer("sub<", "a b") == "line\n")
    for path in ["out", "none", ".."] { #expect(answer(path) == "none") }
    #expect(answer("sub<", "..", "sub<", "a b") == "none")
  }
}
