import Foundation
import TestSupport
import Testing

@testable import Outbound

struct ConnectionErrorTests {
  @Test(arguments: [
    ("TLSV1_ALERT_PROTOCOL_VERSION", "remote error: tls: protocol version"),
    ("TLSV1_CERTIFICATE_REQUIRED", "remote error: tls: certificate required"),
    ("SSLV3_ALERT_BAD_CERTIFICATE", "remote error: tls: bad certificate"),
    ("UNSUPPORTED_PROTOCOL", "tls: unsupported protocol"),
  ])
  func errorsOfBoringSSLBecomeWords(code: String, words: String) {
    let text =
      "sslError([Error: 1 error:1000042e:SSL routines:OPENSSL_internal:\(code) at /a.cc:1])"
    #expect(ConnectionError(ConnectionError.cause(ofTLS: text)).description == words)
  }

  @Test(arguments: ["", "text", "-----BEGIN CERTIFICATE-----\nQUJD\n-----END CERTIFICATE-----\n"])
  func aBundleWithoutACertificateIsAnError(pem: String) {
    let error = #expect(throws: TLSClientContext.Invalid.self) {
      try TLSClientContext(trust: .bundle(Array(pem.utf8)))
    }
    #expect(error?.description == "the CA bundle has no valid certificate in PEM format")
  }

  /// Another client would not have Go's rules. Raft's peers keep BoringSSL's stricter ones, and the
  /// load generator measures servers.
  @Test func noOtherModuleIsAClientOfTLSOrHTTP() throws {
    let root = Repository.path("Sources")
    let clients = try FileManager.default.subpathsOfDirectory(atPath: root).filter { path in
      guard path.hasSuffix(".swift"), !path.hasPrefix("Support/Outbound/") else { return false }
      let text = try Data(contentsOf: URL(fileURLWithPath: "\(root)/\(path)"))
      return ["NIOSSLClientHandler(", "HTTPResponseDecoder", "addHTTPClientHandlers"].contains {
        text.range(of: Data($0.utf8)) != nil
      }
    }
    #expect(
      clients.sorted() == [
        "Store/EventStore/Peers/PeerDialer.swift",
        "Tools/DevelopmentTools/APIBench/LoadGenerator.swift",
      ])
  }
}
