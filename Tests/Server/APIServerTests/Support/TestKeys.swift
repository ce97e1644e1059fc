import Crypto
import CryptoExtras
import SwiftASN1
import X509

/// Keys and requests that tests make up.
enum TestKeys {
  /// Signs the service account tokens of all test servers: a key takes a while to make.
  static let signing = Result { try _RSA.Signing.PrivateKey(keySize: .bits2048).pemRepresentation }

  static func pem() -> String { P256.Signing.PrivateKey().pemRepresentation + "\n" }

  /// A request for a certificate, in PEM.
  static func request(commonName: String, organization: String) throws -> String {
    let request = try CertificateSigningRequest(
      version: .v1,
      subject: try DistinguishedName {
        OrganizationName(organization)
        CommonName(commonName)
      }, privateKey: Certificate.PrivateKey(P256.Signing.PrivateKey()),
      attributes: CertificateSigningRequest.Attributes())
    return try request.serializeAsPEM().pemString
  }
}
