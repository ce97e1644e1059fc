import APIRegistry
import JSONDocument
import KubernetesCore

/// Requires the `approve` verb on the signer to approve or deny a CertificateSigningRequest.
final class CertificateApprovalPlugin: ValidatingAdmission {
  let name: String = "CertificateApproval"

  func validates(_ target: AdmissionTarget) -> Bool {
    target.matches(.update, "certificatesigningrequests.certificates.k8s.io", "approval")
  }

  func validate(_ object: JSONValue, _ request: AdmissionRequest) throws(APIStatus) {
    try request.authorizeSigner(verb: "approve")
  }
}

extension AdmissionRequest {
  /// Requires `verb` on the stored CertificateSigningRequest's signer, or on its whole domain.
  func authorizeSigner(verb: String) throws(APIStatus) {
    let signer = oldObject?.at("spec", "signerName")?.stringValue ?? ""
    for signerName in [signer, "\(signer.prefix { $0 != "/" })/*"] {
      let attributes = AccessAttributes(
        user: user, verb: verb, group: resource.group, resource: "signers", name: signerName)
      if cluster.authorize(attributes).isAllowed { return }
    }
    throw forbidden(
      name, "user not permitted to \(verb) requests with signerName \(GoFormat.quoted(signer))")
  }
}
