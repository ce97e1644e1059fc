import JSONDocument
import KubernetesCore

extension Conversion {
  /// Removes what the source's CAs and service account keys have signed. The API does not serve
  /// those keys, so the restored cluster has its own.
  mutating func convertCredentials() {
    let tokens = objects.remove(.secrets) {
      CoreV1.Secret($0).type == "bootstrap.kubernetes.io/token"
    }
    let requests = objects.remove(.signingRequests) {
      CertificatesV1.CertificateSigningRequest($0).spec.signerName.hasPrefix("kubernetes.io/")
    }
    report.add(
      .leftOut, "credentials", (tokens + requests).titles,
      "Bootstrap tokens, and certificate requests to the source's CA.")
    report.add(
      .actions, "kubeconfigs",
      "The cluster gets new CAs and service account keys. Replace every kubeconfig, and every "
        + "token or CA certificate that is held outside the cluster. Pods get new ones.")
    // The token controller fills in the keys that are missing.
    let secrets = objects.edit(.secrets) { secret in
      guard CoreV1.Secret(secret).type == "kubernetes.io/service-account-token" else { return }
      for key in ["token", "ca.crt"] where secret.at("data", key) != nil {
        secret.set(nil, at: "data", key)
      }
    }
    markRecreated(secrets, of: .secrets)
    report.add(
      .actions, "token-secrets", secrets.titles,
      "These Secrets get new tokens after the restore. Copy them to the clients that use them.")
  }
}
