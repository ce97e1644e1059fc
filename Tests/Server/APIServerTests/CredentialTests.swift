import JSONDocument
import KubernetesCore
import NIOHTTP1
import Testing

@testable import APIRegistry
@testable import APIServer

/// What a request shows of its maker, and for which object it asks.
@Suite struct CredentialTests {
  static let headers: [(String, BearerToken.Found)] = [
    ("Bearer abc", .token("abc")), ("bearer abc def", .token("abc")),
    (" Bearer abc ", .token("abc")),
    ("Bearer  abc", .none), ("Bearer ", .none), ("Basic abc", .none), ("abc", .none),
  ]

  @Test(arguments: headers)
  func tokensInTheHeader(value: String, found: BearerToken.Found) {
    #expect(BearerToken.inHeader(["Authorization": value]) == found)
  }

  private static func socket(_ subprotocols: String) -> HTTPHeaders {
    [
      "Connection": "Upgrade", "Upgrade": "websocket", "Sec-WebSocket-Protocol": subprotocols,
      "Sec-WebSocket-Version": "13", "Sec-WebSocket-Key": "dGhlIHNhbXBsZSBub25jZQ==",
    ]
  }

  private static let prefix = BearerToken.subprotocolPrefix

  static let subprotocols: [(String, BearerToken.Found)] = [
    ("\(prefix)YWJj, binary.k8s.io", .token("abc")), ("a, \(prefix)YWJj", .token("abc")),
    ("binary.k8s.io", .none), ("\(prefix)YWJj", .malformed), ("\(prefix)YWJjZA==, a", .malformed),
    ("\(prefix)!!, a", .malformed), ("\(prefix)YWJj, \(prefix)YWJj, a", .malformed),
  ]

  @Test(arguments: subprotocols)
  func tokensAmongSubprotocols(value: String, found: BearerToken.Found) {
    let headers = Self.socket(value)
    #expect(BearerToken.inSubprotocols(headers) == found)
    let rest = BearerToken.withoutSubprotocol(headers)
    #expect(!rest["sec-websocket-protocol"].joined().contains(Self.prefix))
    // Without an upgrade the header means nothing.
    #expect(BearerToken.inSubprotocols(["Sec-WebSocket-Protocol": value]) == .none)
  }

  @Test func aCertificateComesBeforeTokensAndAnyTokenCounts() async throws {
    try await TestServer.run { server in
      let token = try await AccessTests.robotToken(server)
      let admin = server.admin.with("Authorization", "Bearer \(token)")
      #expect(try await AccessTests.userName(of: admin) == "kubernetes-admin")
      var socket = server.nobody.with("Authorization", "Bearer wrong")
      for (name, value) in Self.socket(Self.prefix + Base64URL.encode(token.utf8) + ", a") {
        socket = socket.with(name, value)
      }
      #expect(
        try await AccessTests.userName(of: socket) == "system:serviceaccount:default:robot")
    }
  }

  static let selectors: [(String, String)] = [
    ("metadata.name=x", "x"), ("metadata.name==x", "x"), ("status.phase=a,metadata.name=x", "x"),
    ("metadata.name=x,metadata.name=y", "x"), ("metadata.name!=x", ""), ("metadata.name=..", ""),
    ("metadata.name=a/b", ""), ("status.phase=a", ""), ("x", ""),
  ]

  @Test(arguments: selectors)
  func whoeverMaySeeAnObjectMayListIt(selector: String, name: String) {
    for (method, path, expected) in [
      (HTTPMethod.GET, "/api/v1/namespaces/a/pods?fieldSelector=", name),
      (.GET, "/api/v1/pods?watch=1&fieldSelector=", name),
      (.DELETE, "/api/v1/namespaces/a/pods?fieldSelector=", ""),
    ] {
      let request = APIRequest(
        head: HTTPRequestHead(version: .http1_1, method: method, uri: path + selector))
      #expect(request.info.listedName == expected, "\(method) \(path)")
    }
  }

  static let lives: [(Int64, Bool, Bool, Bool)] = [
    (3607, true, true, true), (3606, true, true, false), (3607, false, true, false),
    (3607, true, false, false),
  ]

  @Test(arguments: lives)
  func tokensThatPodsDidNotAskFor(
    seconds: Int64, isOfPod: Bool, isForServer: Bool, isExtended: Bool
  ) {
    #expect(
      ServiceAccountTokens.isExtended(
        expirationSeconds: seconds, isOfPod: isOfPod, isForServer: isForServer) == isExtended)
  }
}
