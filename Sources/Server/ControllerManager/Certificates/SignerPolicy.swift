/// What the built-in signers sign. Pure.
enum SignerPolicy {
  static let client = "kubernetes.io/kube-apiserver-client"
  static let kubeletClient = "kubernetes.io/kube-apiserver-client-kubelet"
  static let kubeletServing = "kubernetes.io/kubelet-serving"
  static let legacy = "kubernetes.io/legacy-unknown"
  static let all = [client, kubeletClient, kubeletServing, legacy]

  /// The kinds of names that a certificate may have beside its subject.
  enum NameKind: String, Sendable, CaseIterable {
    case dns = "DNS"
    case mail = "Email"
    case address = "IP"
    case uri = "URI"
  }

  /// What a request asks to be certified.
  struct Subject: Sendable, Hashable {
    var commonName = ""
    var organizations: [String] = []
    var names: Set<NameKind> = []
  }

  /// Why a signer does not sign a request; nil if it does.
  static func problem(_ signer: String, _ subject: Subject, usages: Set<String>) -> String? {
    switch signer {
    case client:
      let allowed: Set<String> = ["digital signature", "key encipherment", "client auth"]
      if let other = usages.subtracting(allowed).min() {
        return "invalid usage for client certificate: \(other)"
      }
      return usages.contains("client auth")
        ? nil : "missing required usage for client certificate: client auth"
    case kubeletClient:
      return nodeProblem(subject) ?? foreign(subject.names) ?? match(usages, "client auth")
    case kubeletServing:
      if let problem = nodeProblem(subject) { return problem }
      let hosts: Set<NameKind> = [.dns, .address]
      if subject.names.isDisjoint(with: hosts) { return "DNS or IP subjectAltName is required" }
      return foreign(subject.names.subtracting(hosts)) ?? match(usages, "server auth")
    case legacy: return nil
    default: return "no such signer"
    }
  }

  private static func foreign(_ names: Set<NameKind>) -> String? {
    NameKind.allCases.first(where: names.contains)
      .map { "\($0.rawValue) subjectAltNames are not allowed" }
  }

  private static func nodeProblem(_ subject: Subject) -> String? {
    if subject.organizations != ["system:nodes"] {
      return "subject organization is not system:nodes"
    }
    let prefix = "system:node:"
    guard subject.commonName.hasPrefix(prefix), subject.commonName.count > prefix.count else {
      return "subject common name does not begin with \(prefix)"
    }
    return nil
  }

  private static func match(_ usages: Set<String>, _ purpose: String) -> String? {
    let required: Set<String> = ["digital signature", purpose]
    let all = required.union(["key encipherment"])
    return usages == required || usages == all
      ? nil : "usages did not match [\(all.sorted().joined(separator: " "))]"
  }
}
