import ClusterConfiguration
import Foundation
import X509

/// Decides which machine may act under a host's name. Pure.
public enum EnrollmentRules {
  /// Returns whether a certificate for a node's name is that of the name's current holder.
  ///
  /// Upstream kubelets have neither a record nor an enrollment. A host that has only lost its
  /// record stays accepted while its Node exists, so that deleting Secrets cuts off no node.
  ///
  /// - Parameter certificate: The enrollment that the certificate carries.
  public static func accepts(
    certificate: EnrollmentID?, record: HostRecord?, hasNode: @autoclosure () -> Bool
  ) -> Bool {
    guard let record else { return certificate == nil || hasNode() }
    return certificate.map { $0 == record.enrollment } ?? (record.isCertified != true)
  }

  /// Returns whether the CA has certified the request's secret for the name that it asks for.
  ///
  /// - Parameters:
  ///   - authority: The CA certificate, in PEM.
  ///   - earliest: The time before which the certificate must not have been issued.
  static func isCertified(
    _ request: JoinRequest, by authority: String, after earliest: Date = .distantPast
  ) -> Bool {
    guard let certificate = try? Certificate(pemEncoded: request.certificate ?? ""),
      certificate.notValidBefore + TimeInterval(RenewalPolicy.backdateSeconds) >= earliest,
      let issuer = try? Certificate(pemEncoded: authority),
      issuer.publicKey.isValidSignature(certificate.signature, for: certificate)
    else { return false }
    let names = certificate.subject.joined().filter { $0.type == .RDNAttributeType.commonName }
    return names.map { String($0.value) } == ["system:node:\(request.host.name)"]
      && EnrollmentID(certificate: certificate) == EnrollmentID(secret: request.hostSecret)
  }

  /// Returns the error for a request whose secret does not match the record of its name.
  ///
  /// - Parameters:
  ///   - known: The enrollment of the request's secret, if this history has ever had it.
  ///   - isMember: Whether the request names the current Raft ID of that host. Such a server
  ///     rewrites its own record.
  public static func rejection(
    known: EnrollmentID?, hasRecord: Bool, hasNode: Bool, isMember: Bool
  ) -> EnrollmentError {
    guard let known, !isMember, hasRecord || !hasNode else {
      return EnrollmentError(
        403, "this host is not registered in the cluster; repeat `taffrail join` with a new token")
    }
    var error = EnrollmentError(
      403, "this host is not registered in the cluster: it was removed or replaced")
    (error.removed, error.isDisowned) = (known, true)
    return error
  }
}
