import JSONDocument
import NIOHTTP1
import SwiftASN1
import Testing
import X509

@testable import APIRegistry
@testable import APIServer

/// The admission checks of CertificateSigningRequests.
@Suite struct SignerAuthorizationTests {
  private static let requests = "/apis/certificates.k8s.io/v1/certificatesigningrequests"

  /// Returns a CSR whose organization is ASCII text in the ASN.1 string type `tag`.
  private static func request(_ organization: String, tag: UInt8 = 12, width: Int = 1) throws
    -> JSONValue
  {
    let content = organization.utf8.flatMap { [UInt8](repeating: 0, count: width - 1) + [$0] }
    let value = try ASN1Any(derEncoded: [tag, UInt8(content.count)] + content)
    let subject = try DistinguishedName([
      RelativeDistinguishedName.Attribute(type: .RDNAttributeType.organizationName, value: value)
    ])
    let spec: JSONValue = [
      "signerName": "kubernetes.io/kube-apiserver-client", "usages": ["client auth"],
      "request": try SampleObjects.certificateRequest(subject),
    ]
    return ["metadata": ["name": "r"], "spec": spec]
  }

  @Test func systemMastersIsDeniedInEveryStringType() async throws {
    try await TestServer.run { server in
      // UTF8, Numeric, Printable, T61, IA5, Visible, General, Universal and BMP strings.
      let types: [(tag: UInt8, width: Int)] = [
        (12, 1), (18, 1), (19, 1), (20, 1), (22, 1), (26, 1), (27, 1), (28, 4), (30, 2),
      ]
      let path = Self.requests + "?dryRun=All"
      for (tag, width) in types {
        let denied = try await server.admin.send(
          .POST, path, try Self.request("system:masters", tag: tag, width: width))
        #expect(denied.message.hasSuffix("system:masters group is not allowed"), "tag \(tag)")
        try await server.admin.create(path, try Self.request("team", tag: tag, width: width))
      }
      let terminated = try Self.request("system:masters\0", tag: 30, width: 2)
      #expect(try await server.admin.send(.POST, path, terminated).status == 403)
    }
  }

  @Test func everyConditionNeedsPermissionForTheSigner() async throws {
    try await TestServer.run { server in
      try await server.admin.create(Self.requests, try Self.request("team"))
      try await server.grant(
        "signer", ["patch"],
        on: ["certificatesigningrequests/status", "certificatesigningrequests/approval"])
      let signer = server.client(of: "signer")
      for (subresource, verb) in [("status", "sign"), ("approval", "approve")] {
        let path = "\(Self.requests)/r/\(subresource)?dryRun=All"
        let patch: JSONValue = ["status": ["conditions": [["type": "Custom", "status": "True"]]]]
        let denied = try await signer.merge(path, patch)
        #expect(denied.message.contains("user not permitted to \(verb) requests"))
        try await server.grant("signer", [verb], on: ["signers"], named: ["kubernetes.io/*"])
        #expect(try await signer.merge(path, patch).status == 200)
      }
    }
  }
}
