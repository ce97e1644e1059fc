import Foundation
import KubernetesCore
import NIOConcurrencyHelpers
import Outbound
import TestSupport
import Testing

@testable import KubernetesClient

/// The identity that each field of a kubeconfig gives to requests.
struct KubeconfigIdentityTests {
  private static let v1: String = "apiVersion: client.authentication.k8s.io/v1"
  private static let certificate: String = "client-certificate: client.crt, client-key: client.key"

  private let directory: TemporaryDirectory
  private let certificates: TestCertificates

  init() throws {
    directory = try TemporaryDirectory()
    certificates = try TestCertificates()
    for (name, bytes) in [
      ("ca.crt", try TestCertificates().client + [0x0A] + certificates.authority),
      ("client.crt", certificates.client), ("client.key", certificates.clientKey),
    ] {
      try write(String(decoding: bytes, as: UTF8.self), to: name, encoding: .utf16)
    }
  }

  private func write(_ text: String, to name: String, encoding: String.Encoding = .utf8) throws {
    try text.write(toFile: "\(directory.path)/\(name)", atomically: true, encoding: encoding)
  }

  private func load(user: String, server: String = "https://127.0.0.1:1", cluster: String = "")
    throws -> KubeConfiguration
  {
    let text = """
      current-context: c
      contexts: [{name: c, context: {cluster: c, user: u}}, {name: x, context: {user: unused}}]
      clusters: [{name: c, cluster: {server: "\(server)", certificate-authority: ca.crt, \(cluster)}}]
      users: [{name: u, user: {\(user)}}, {name: unused, user: {auth-provider: {}, as: [1]}}]
      """
    try write(text.replacingOccurrences(of: "\n", with: "\r\n"), to: "config", encoding: .utf16)
    return try KubeConfiguration.load(path: directory.path + "/config")
  }

  /// Writes a plugin that records its runs, and whose token is `run-N`.
  private func writePlugin(status: String = "", version: String = "v1") throws {
    func json(_ pem: [UInt8]) -> String { String(decoding: pem, as: UTF8.self).debugDescription }
    try write(
      """
      #!/bin/sh
      cd "$(dirname "$0")"
      echo "$1 $GREETING $KUBERNETES_EXEC_INFO" >> runs
      cat <<END
      {"kind": "ExecCredential", "apiVersion": "client.authentication.k8s.io/\(version)",
       "status": {\(status) "token": "run-$(wc -l < runs)",
         "clientCertificateData": \(json(certificates.client)),
         "clientKeyData": \(json(certificates.clientKey))}}
      END
      """, to: "plugin")
    try FileManager.default.setAttributes(
      [.posixPermissions: 0o700], ofItemAtPath: directory.path + "/plugin")
  }

  private func runs() throws -> [Substring] {
    try String(contentsOfFile: directory.path + "/runs", encoding: .utf8).split(separator: "\n")
  }

  private func authorizations(_ server: TestServer) -> [String] {
    server.requests.withLockedValue { $0.flatMap { $0.headers["Authorization"] } }
  }

  @Test func requestsAndStreamsCarryTheImpersonationAndThePath() async throws {
    let server = try await TestServer(certificates) { _ in .whole(200, "{}") }
    let client = try HTTPSClient(
      configuration: load(
        user: """
          \(Self.certificate), username: a, password: b, as: zoë, as-uid: "7", as-groups: [x, "y"], \
          as-user-extra: {example.com/scope: [one, two]}, token: null, exec: null
          """, server: "https://127.0.0.1:\(server.port)/k8s/c%201/"))
    defer { client.shutDown() }
    _ = try await client.read(path: "/api")
    try await client.stream(path: "/api") { _ in }
    let requests = server.requests.withLockedValue { $0 }
    #expect(requests.map(\.uri) == ["/k8s/c%201/api", "/k8s/c%201/api"])
    for headers in requests.map(\.headers) {
      #expect(headers["Authorization"] == ["Basic YTpi"])
      #expect(headers["Impersonate-User"] + headers["Impersonate-Uid"] == ["zoë", "7"])
      #expect(headers["Impersonate-Group"] == ["x", "y"])
      #expect(headers["Impersonate-Extra-example.com%2Fscope"] == ["one", "two"])
    }
    try await server.kill()
  }

  @Test func aTokenFileTakesPrecedenceAndIsReread() throws {
    let configuration = try load(user: "token: inline, tokenFile: token")
    #expect(configuration.token == "inline")
    try write("first\r\n", to: "token", encoding: .utf16)
    #expect(configuration.token == "first")
    try write("\u{FEFF}the-second\n", to: "token")
    #expect(configuration.token == "the-second")
  }

  @Test(arguments: [
    ("auth-provider: {name: oidc}", "", "auth-provider is not supported"),
    ("as-groups: [a]", "", "need a user to impersonate"), ("as: ' '", "", "is blank"),
    (#"as: "a\r\nX: b""#, "", "control character"), ("as: [a]", "", "as must be a string"),
    ("as: a, as-groups: b", "", "as-groups must be a list"),
    ("token: a, username: b", "", "cannot be combined"), ("password: a", "", "needs a username"),
    ("tokenFile: missing", "", "No such file"), ("tokenFile: ca.crt", "", "must be one line"),
    ("client-certificate: client.crt", "", "only one of client-certificate and client-key"),
    ("\(certificate), client-key-data: QUJD", "", "are both set"),
    ("exec: {\(v1), command: a}", "", "interactiveMode must be"),
    ("exec: {\(v1)alpha1, command: a}", "", "apiVersion must be"),
    ("exec: {\(v1)beta1}", "", "command is not set"),
    ("", "proxy-url: 'ftp://127.0.0.1:1'", "proxy-url has an unsupported scheme"),
    ("", "insecure-skip-tls-verify: maybe", "must be true or false"),
  ])
  func unusableFieldsAreRejected(user: String, cluster: String, message: String) {
    let error = #expect(throws: KubeConfigurationError.self) {
      try HTTPSClient(configuration: load(user: user, cluster: cluster))
    }
    #expect(error?.message.contains(message) == true, "\(error as Any)")
  }

  @Test(arguments: [("http://127.0.0.1:1", "without TLS"), ("https://a:b@127.0.0.1:1", "its URL")])
  func credentialsAreNeitherExposedNorDropped(server: String, message: String) {
    let error = #expect(throws: KubeConfigurationError.self) {
      try HTTPSClient(configuration: load(user: "token: a", server: server))
    }
    #expect(error?.message.contains(message) == true)
  }

  @Test func aPluginRunsOnceForAllClientsAndAgainAfterA401() async throws {
    let accepted = NIOLockedValueBox("Bearer run-1")
    let server = try await TestServer(certificates) { request in
      .whole(
        request.headers["Authorization"] == [accepted.withLockedValue { $0 }] ? 200 : 401, "{}")
    }
    try writePlugin()
    let configuration = try load(
      user: """
        exec: {\(Self.v1), command: ./plugin, args: [a b], env: [{name: GREETING, value: hi}], \
        interactiveMode: Never, provideClusterInfo: true}
        """, server: "https://127.0.0.1:\(server.port)",
      cluster: "extensions: [{name: client.authentication.k8s.io/exec, extension: {audience: k}}]")
    let clients = try (0..<4).map { _ in try HTTPSClient(configuration: configuration) }
    defer { for client in clients { client.shutDown() } }
    try await withThrowingDiscardingTaskGroup { group in
      for client in clients { group.addTask { _ = try await client.read(path: "/api") } }
    }
    let run = try #require(try runs().first)
    #expect(try runs().count == 1)
    for part in [
      "a b hi {", #""interactive":false"#, #""config":{"audience":"k"}"#,
      #""server":"\#(configuration.server)""#, #""certificate-authority-data":"LS0t"#,
    ] { #expect(run.contains(part)) }

    accepted.withLockedValue { $0 = "Bearer run-2" }
    #expect(try await clients[0].raw(method: "POST", path: "/api", body: []).status == 200)
    accepted.withLockedValue { $0 = "Bearer run-3" }
    try await clients[1].stream(path: "/api") { _ in }
    accepted.withLockedValue { $0 = "none" }
    #expect(try await clients[2].raw(method: "GET", path: "/api").status == 401)
    #expect(
      authorizations(server).dropFirst(4) == [1, 2, 2, 3, 3, 4].map { "Bearer run-\($0)" }[...])
    try await server.kill()
  }

  @Test(arguments: [("2001", 2), ("2999", 1)])
  func aCredentialIsCachedUntilItsExpiry(year: String, expectedRuns: Int) async throws {
    try writePlugin(
      status: #""expirationTimestamp": "\#(year)-01-01T00:00:00Z","#, version: "v1beta1")
    let user = "exec: {\(Self.v1)beta1, command: ./plugin, args: null, env: null}"
    let plugin = try #require(try load(user: user).plugin)
    _ = try await plugin.credential()
    #expect(try await plugin.credential().token == "run-\(expectedRuns)")
    #expect(try runs().allSatisfy { !$0.contains("cluster") })
    #expect(try load(user: "token: a, \(user)").plugin == nil)
  }

  @Test(arguments: [
    (#"command: no-such-plugin, installHint: "Get\nit""#, "is not installed: Get it"),
    ("command: ./ca.crt", "cannot be started"), ("command: 'false'", "exited with status 1"),
    ("command: echo, args: [hunter2]", "did not print an ExecCredential"),
    ("command: 'yes'", "printed more than 1 MiB"),
    ("command: echo, args: ['{kind: ExecCredential}']", "apiVersion in the kubeconfig"),
    ("command: echo, args: ['{kind: ExecCredential, \(v1)}']", "neither a token nor"),
    (
      "command: echo, args: ['{kind: ExecCredential, \(v1), status: {clientKeyData: hunter2}}']",
      "only one of"
    ),
  ])
  func aFailingPluginStopsTheRequest(exec: String, message: String) async throws {
    let client = try HTTPSClient(
      configuration: load(user: "exec: {\(Self.v1), interactiveMode: Never, \(exec)}"))
    let status = await #expect(throws: APIStatus.self) { try await client.read(path: "/api") }
    #expect(status?.code == 401)
    #expect(status?.message.contains(message) == true, "\(status as Any)")
    #expect(status?.message.contains("hunter2") == false)
  }

  @Test(
    arguments: [("Never", false, false), ("IfAvailable", true, false), ("Always", true, nil)]
      as [(String, Bool, Bool?)])
  func interactiveModeDecidesOnStandardInput(mode: String, terminal: Bool, pipe: Bool?) throws {
    let exec = try KubeconfigEntry(
      parsing: "{\(Self.v1), command: a, interactiveMode: \(mode)}", path: "k")
    let command = try ExecCommand(exec: exec, cluster: exec)
    #expect(try command.isInteractive(hasTerminal: true) == terminal)
    #expect((try? command.isInteractive(hasTerminal: false)) == pipe)
  }

  @Test func theCertificateMustHaveTheTLSServerName() async throws {
    let server = try await TestServer(certificates) { _ in .whole(200, "{}") }
    func read(name: String) async throws {
      let configuration = try load(
        user: Self.certificate, server: "https://127.0.0.1:\(server.port)",
        cluster: "tls-server-name: \(name)")
      let client = try HTTPSClient(
        configuration: configuration, options: .init(retryBudgetMilliseconds: 0))
      defer { client.shutDown() }
      _ = try await client.read(path: "/api")
    }
    for name in ["other.test", "127.0.0.2"] {
      await #expect(throws: APIStatus.self) { try await read(name: name) }
    }
    #expect(server.requests.withLockedValue { $0.isEmpty })
    try await read(name: "127.0.0.1")
    try await server.kill()
  }

  @Test(arguments: ["a.test", "a.test:443", "a.test:6443", "[::1]", "[::1]:6443"])
  func theHostHeaderIsThatOfTheURL(authority: String) throws {
    let client = try HTTPSClient(configuration: load(user: "", server: "https://\(authority)/a"))
    let head = client.head(.GET, "/api", contentType: nil, bodyBytes: nil, credential: nil)
    #expect(head.headers["host"] == [authority])
  }

  @Test func onlyAUsersKubeconfigFollowsTheProxyVariables() throws {
    let rules = ProxyRules(["HTTPS_PROXY": "variable.test:1"])
    let plain = try load(user: "", server: "https://a.test")
    #expect(try plain.selectedProxy() == nil)
    #expect(try plain.followingProxyVariables(rules).selectedProxy()?.host == "variable.test")
    let own = try load(user: "", server: "https://a.test", cluster: "proxy-url: 'http://own.test'")
    #expect(try own.followingProxyVariables(rules).selectedProxy()?.host == "own.test")
  }

  @Test(arguments: [("k", "ca.crt"), ("/k", "/ca.crt"), ("a/b/k", "a/b/ca.crt")])
  func pathsAreRelativeToTheFile(path: String, expected: String) throws {
    #expect(try KubeconfigEntry(parsing: "", path: path).resolve("ca.crt") == expected)
  }

  @Test func filesOfAListKeepTheirOwnDirectories() throws {
    _ = try load(user: "token: hidden")
    try FileManager.default.createDirectory(
      atPath: directory.path + "/other", withIntermediateDirectories: false)
    try write("first", to: "other/token")
    try write("\u{FEFF}users: [{name: u, user: {tokenFile: token, as: a}}]", to: "other/config")
    try write("", to: "empty")
    let configuration = try KubeConfiguration.load(
      paths: ["missing", "empty", "other/config", "config"].map { "\(directory.path)/\($0)" })
    #expect(configuration.identityHeaders.map(\.value) == ["Bearer first", "a"])
  }
}
