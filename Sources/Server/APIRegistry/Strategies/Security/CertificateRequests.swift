import JSONDocument
import KubernetesCore
import SwiftASN1
import X509

/// The PKCS #10 request in a CertificateSigningRequest object.
package enum CertificateRequests {
  package static let client: String = "kubernetes.io/kube-apiserver-client"
  package static let kubeletClient: String = "kubernetes.io/kube-apiserver-client-kubelet"

  /// Parses `spec.request`; `nil` if it is invalid.
  package static func request(of object: JSONValue) -> CertificateSigningRequest? {
    guard let encoded = object.at("spec", "request")?.stringValue,
      let document = document(encoded)
    else { return nil }
    return try? CertificateSigningRequest(derEncoded: document.derBytes)
  }

  /// Returns the validation errors of `spec.request`.
  package static func errors(of object: JSONValue) -> [FieldError] {
    guard let encoded = object.at("spec", "request")?.stringValue else {
      return [.required("spec.request")]
    }
    guard let document = document(encoded) else {
      return [
        .invalid("spec.request", .string(encoded), "PEM block type must be CERTIFICATE REQUEST")
      ]
    }
    do {
      _ = try CertificateSigningRequest(derEncoded: document.derBytes)
      return []
    } catch {
      return [.invalid("spec.request", .string(encoded), "\(error)")]
    }
  }

  package static func organizations(of request: CertificateSigningRequest) -> [String] {
    request.subject.flatMap { attributes in
      attributes.compactMap { attribute in
        attribute.type == .RDNAttributeType.organizationName
          ? DirectoryString.text(of: attribute.value) : nil
      }
    }
  }

  private static func document(_ encoded: String) -> PEMDocument? {
    let text = String(decoding: Base64.decode(encoded) ?? [], as: UTF8.self)
    guard let document = try? PEMDocument(pemString: text),
      document.discriminator == "CERTIFICATE REQUEST"
    else { return nil }
    return document
  }
}
