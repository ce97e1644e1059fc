import Foundation
import JSONDocument
import KubernetesCore
import SwiftASN1
import X509

/// Judges the TLS Secret of a route. No part of its values appears in a finding.
enum ServingCertificate {
  private static let issuerAnnotations: [String] = [
    "cert-manager.io/issuer", "cert-manager.io/cluster-issuer",
  ]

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
      return nil
    }
    let documents = try? PEMDocument.parseMultiple(
      pemString: String(decoding: bytes, as: UTF8.self))
    guard let leaf = documents?.first(where: { $0.discriminator == "CERTIFICATE" }),
      let certificate = try? Certificate(pemDocument: leaf)
    else { return finding(.harm, "holds no valid certificate") }
    if certificate.notValidAfter.timeIntervalSince1970 < Double(state.now.seconds) {
      return finding(.harm, "holds an expired certificate")
    }
    let alternatives = (try? certificate.extensions.subjectAlternativeNames).map(Array.init) ?? []
    let names = alternatives.compactMap { name in
      if case .dnsName(let text) = name { text.lowercased() } else { nil }
    }
    let uncovered = hosts.first { host in
      !names.contains(host) && !names.contains("*" + host.drop { $0 != "." })
    }
    return uncovered.map { finding(.harm, "holds a certificate that is not valid for \($0)") }
  }
}

extension Subject {
  /// Among the unreadable collections of a state whose Secrets are redacted.
  package static let secretValues: Subject = Subject(
    resource: "secretvalues.history.taffrail.dev", namespace: "", name: "")
}
