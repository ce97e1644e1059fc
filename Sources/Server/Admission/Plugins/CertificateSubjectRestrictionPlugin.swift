import APIRegistry
import JSONDocument
import KubernetesCore

/// Rejects a request for a client certificate in the group `system:masters`.
final class CertificateSubjectRestrictionPlugin: ValidatingAdmission {
  let name: String = "CertificateSubjectRestriction"

  func validates(_ target: AdmissionTarget) -> Bool {
    target.matches(.create, "certificatesigningrequests.certificates.k8s.io")
  }

  func validate(_ object: JSONValue, _ request: AdmissionRequest) throws(APIStatus) {
    guard object.at("spec", "signerName")?.stringValue == CertificateRequests.client,
      let parsed = CertificateRequests.request(of: object),
      CertificateRequests.organizations(of: parsed).contains("system:masters")
    else { return }
    throw request.forbidden(
      object.meta.name,
      "use of \(CertificateRequests.client) signer with system:masters group is not allowed")
  }
}
