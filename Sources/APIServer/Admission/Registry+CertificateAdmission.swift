import JSONDocument
import KubernetesAPI

extension Registry {
  /// Nobody becomes an administrator by a certificate.
  func checkCertificateSubject(_ object: JSONValue, _ info: ResourceInfo) throws(APIStatus) {
    guard configuration.isEnabled(AdmissionPlugin.certificateSubjectRestriction),
      object.at("spec", "signerName")?.stringValue == CertificateRequests.client,
      let request = CertificateRequests.request(of: object),
      CertificateRequests.organizations(of: request).contains("system:masters")
    else { return }
    throw .forbidden(
      info.gvr, name: object.name,
      "use of \(CertificateRequests.client) signer with system:masters group is not allowed")
  }

  /// Approving and signing need the right to do so for the signer.
  func checkSigner(
    _ object: JSONValue, old: JSONValue, _ info: ResourceInfo, subresource: String,
    _ context: RequestContext
  ) throws(APIStatus) {
    let verb: String
    switch subresource {
    case "approval":
      guard configuration.isEnabled(AdmissionPlugin.certificateApproval) else { return }
      verb = "approve"
    case "status":
      guard configuration.isEnabled(AdmissionPlugin.certificateSigning),
        object.at("status", "certificate") != old.at("status", "certificate")
          || object.at("status", "conditions") != old.at("status", "conditions")
      else { return }
      verb = "sign"
    default: return
    }
    let signer = old.at("spec", "signerName")?.stringValue ?? ""
    let domain = signer.prefix { $0 != "/" }
    for name in [signer, "\(domain)/*"] {
      let question = AccessAttributes(
        user: context.user, verb: verb, group: info.group, resource: "signers", name: name)
      if access?.allows(question) ?? true { return }
    }
    throw .forbidden(
      info.gvr, name: object.name,
      "user not permitted to \(verb) requests with signerName \(GoFormat.quoted(signer))")
  }
}
