import JSONDocument
import KubernetesCore

/// Judges the TLS Secret of a route. Of its values, only the expiry appears in a finding.
enum ServingCertificate {
  private static let issuerAnnotations: [String] = [
    "cert-manager.io/issuer", "cert-manager.io/cluster-issuer",
  ]
  /// The time that an issuer gets for a renewal.
  private static let issuanceSeconds: Int64 = 3_600

  static func finding(of route: Subject, secret: Subject, hosts: [String], in state: StateReader)
    -> Finding?
  {
    func finding(_ severity: Finding.Severity, _ fault: String) -> Finding {
      Finding(
        severity, .certificateInvalid, route, aspect: "\(secret) \(fault)",
        "its TLS Secret \(secret.name) \(fault)")
    }
    let validity = "is valid" + (hosts.isEmpty ? "" : " for \(hosts.joined(separator: ", "))")
    guard let object = state.object(secret) else {
      guard state.lacksOptional(secret) else {
        if !secret.name.isEmpty { state.assume(secret, validity) }
        return nil
      }
      let metadata = state.object(route)?.meta
      let isIssued =
        issuerAnnotations.contains { metadata?.annotation($0) != nil }
        || ExpectedObjects.producer(of: secret, among: state.writes, in: state.state) != nil
      let isAwaited = isIssued && state.earlier != nil && !state.existed(secret)
      return finding(isAwaited ? .warning : .harm, "does not exist")
    }
    guard let encoded = CoreV1.Secret(object).data["tls.crt"] else {
      return finding(.harm, "has no key tls.crt")
    }
    // A redacted value is empty.
    guard let bytes = Base64.decode(encoded), !bytes.isEmpty else {
      if !state.canList(Subject.secretValues) { state.assume(secret, validity) }
      let hasKey = CoreV1.Secret(object).data["tls.key"]?.isEmpty == false
      return hasKey ? finding(.harm, "holds no valid certificate") : nil
    }
    let parsed = state.shared("certificate", for: secret) { CertificateValidity(pem: bytes) }
    guard let chain = parsed else { return finding(.harm, "holds no valid certificate") }
    let noun = chain.isLimitedByIssuer ? "issuer certificate" : "certificate"
    if chain.expiry.seconds < state.now.seconds {
      return finding(.harm, "holds an expired \(noun)")
    }
    if state.isFuture(chain.start) {
      return finding(.harm, "holds a certificate that is not valid yet")
    }
    if let host = hosts.first(where: { !chain.covers($0) }) {
      return finding(.harm, "holds a certificate that is not valid for \(host)")
    }
    guard chain.renewalLate < state.now, !awaitsRenewal(object, before: chain.expiry, in: state)
    else { return nil }
    // Alerts leave out warnings. A change is not harmful for using a certificate that still works.
    let isUrgent = chain.renewalUrgent < state.now && state.earlier == nil
    return Finding(
      isUrgent ? .harm : .warning, .certificateExpiring, route, aspect: secret.description,
      "the \(noun) in its TLS Secret \(secret.name) expires at \(chain.expiry.rfc3339()); renew it")
  }

  /// Whether cert-manager has scheduled a renewal that is not late yet.
  private static func awaitsRenewal(
    _ secret: JSONValue, before expiry: Timestamp, in state: StateReader
  ) -> Bool {
    let source = Subject(
      resource: "certificates.cert-manager.io", namespace: secret.meta.namespace,
      name: secret.meta.annotation("cert-manager.io/certificate-name") ?? "")
    guard let renewal = state.object(source).flatMap({ SecretSourceView($0).renewalTime }) else {
      return false
    }
    return renewal < expiry && state.now < renewal.adding(seconds: issuanceSeconds)
  }
}

extension Subject {
  /// Among the unreadable collections of a state whose Secrets are redacted.
  package static let secretValues: Subject = Subject(
    resource: "secretvalues.history.taffrail.dev", namespace: "", name: "")
}
