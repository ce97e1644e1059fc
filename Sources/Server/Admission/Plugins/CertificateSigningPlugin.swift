import APIRegistry
import JSONDocument
import KubernetesCore

/// Requires the `sign` verb on the signer to change a request's certificate or conditions.
final class CertificateSigningPlugin: ValidatingAdmission {
  let name: String = "CertificateSigning"

  func validates(_ target: AdmissionTarget) -> Bool {
    target.matches(.update, "certificatesigningrequests.certificates.k8s.io", "status")
  }

  func validate(_ object: JSONValue, _ request: AdmissionRequest) throws(APIStatus) {
    let isChanged = ["certificate", "conditions"].contains {
      object.at("status", $0) != request.oldObject?.at("status", $0)
    }
    if isChanged { try request.authorizeSigner(verb: "sign") }
  }
}
