import Foundation

@testable import ClusterConfiguration

extension TestServer {
  /// Issues a certificate from the server's CA, for use as a client and as a server.
  func credential(commonName: String, organization: String? = nil) throws -> Credential {
    let directory = KeyFolder(path: folder + "/pki", now: Date())
    return try directory.credential(
      UUID().uuidString,
      CertificateProfile(
        commonName: commonName, organization: organization, isServer: true, isClient: true),
      by: directory.authority("ca", commonName: "taffrail-ca"))
  }

  /// Returns a client that presents `credential`.
  func client(with credential: Credential) -> TestClient {
    TestClient(
      port: port, authority: keys.authority, certificate: credential.certificate,
      key: credential.key)
  }
}
