import Crypto
import Foundation
import JSONDocument
import KubernetesCore
import NIOSSL
import Testing
import X509

@testable import APIServer

@Suite struct TrustAnchorsTests {
  private struct Issued {
    let certificate: Certificate
    let key: Certificate.PrivateKey = Certificate.PrivateKey(P256.Signing.PrivateKey())

    /// - Parameter usage: Nil for a CA.
    init(
      _ name: String, by issuer: Issued? = nil, usage: ExtendedKeyUsage.Usage? = nil,
      lifetime: TimeInterval = 3_600
    ) throws {
      let subject = try DistinguishedName { CommonName(name) }
      certificate = try Certificate(
        version: .v3, serialNumber: .init(), publicKey: key.publicKey,
        notValidBefore: Date() - 7_200, notValidAfter: Date() + lifetime,
        issuer: issuer?.certificate.subject ?? subject, subject: subject,
        signatureAlgorithm: .ecdsaWithSHA256,
        extensions: Certificate.Extensions {
          if let usage {
            try ExtendedKeyUsage([usage])
            Critical(SubjectAlternativeNames([.dnsName(name)]))
          } else {
            Critical(BasicConstraints.isCertificateAuthority(maxPathLength: nil))
          }
        }, issuerPrivateKey: issuer?.key ?? key)
    }
  }

  private func pem(_ certificates: [Issued]) throws -> [UInt8] {
    Array(
      try certificates.map { try $0.certificate.serializeAsPEM().pemString + "\n" }.joined().utf8)
  }

  private func bundle(_ anchor: Issued, trusts chain: Issued...) async throws -> Bool {
    try await #require(TrustAnchors(pem: pem([anchor])))
      .trusts(NIOSSLCertificate.fromPEMBytes(pem(chain)))
  }

  @Test func anIntermediateOrAServingCertificateIsAnAnchor() async throws {
    let root = try Issued("root")
    let intermediate = try Issued("intermediate", by: root)
    let leaf = try Issued("leaf", by: intermediate, usage: .serverAuth)
    #expect(TrustAnchors(pem: try pem([root, intermediate])) == nil)
    #expect(try await bundle(intermediate, trusts: leaf))
    #expect(try await bundle(leaf, trusts: leaf, intermediate))

    let sibling = try Issued("leaf", by: intermediate, usage: .serverAuth)
    #expect(try await !bundle(leaf, trusts: sibling, intermediate, root))
    #expect(try await !bundle(leaf, trusts: Issued("child", by: leaf, usage: .serverAuth), leaf))
    #expect(try await !bundle(intermediate, trusts: Issued("leaf", by: root, usage: .serverAuth)))
    for unfit in [
      try Issued("leaf", by: intermediate, usage: .serverAuth, lifetime: -3_600),
      try Issued("leaf", by: intermediate, usage: .clientAuth),
    ] {
      #expect(try await !bundle(unfit, trusts: unfit))
      #expect(try await !bundle(intermediate, trusts: unfit))
    }
  }

  /// The server's certificate is for 127.0.0.1 only.
  @Test(arguments: [("127.0.0.1", 201), ("127.0.0.2", 500)])
  func aWebhookWithItsOwnCertificateAsBundleStillNeedsItsName(host: String, status: Int)
    async throws
  {
    try await TestServer.run { server in
      let leaf = Array(try Data(contentsOf: URL(fileURLWithPath: server.keys.api.certificate)))
      try #require(TrustAnchors(pem: leaf) != nil)
      let allow: TestWebhook.Answer = { _ in ["allowed": true] }
      try await TestWebhook.run(on: server, host: host, allow) { webhook in
        let client: JSONValue = [
          "url": .string("https://\(host):\(webhook.port)/"),
          "caBundle": .string(Base64.encode(leaf)),
        ]
        try await WebhookTests.register(
          "ValidatingWebhookConfiguration", webhook, server, ["clientConfig": client])
        let response = try await server.admin.send(
          .POST, ObjectTests.path, ObjectTests.configMap("a"))
        #expect(response.status == status, "\(response.message)")
        #expect(webhook.requests.isEmpty == (status == 500))
      }
    }
  }

  @Test(arguments: [("//validate", "/validate"), ("/a/./b/../c/", "/a/c"), ("", "/")])
  func aWebhookPathIsNormalized(path: String, expected: String) throws {
    let address = try WebhookAddress(.url("https://a" + path), timeoutSeconds: 1) { _, _ in nil }
    #expect(address.target == expected + "?timeout=1s")
  }
}
