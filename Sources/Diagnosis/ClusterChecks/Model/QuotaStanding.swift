import JSONDocument
import KubernetesCore

/// The ResourceQuotas behind a rejection, and how much of them is used. Pure.
package enum QuotaStanding {
  /// Returns the quotas that the messages of findings, statuses or Events name.
  package static func quotas(namedIn messages: [String], namespace: String) -> Set<Subject> {
    Set(
      messages.compactMap(QuotaCheck.quotaName(inDenial:)).map {
        Subject(.resourceQuotas, namespace: namespace, name: $0)
      })
  }

  /// Returns a text such as `pods 1 of 1, requests.cpu 0 of 2`.
  package static func usage(of quota: JSONValue) -> String {
    let status = CoreV1.ResourceQuota(quota).status
    return status.hard.dictionary.sorted { $0.key < $1.key }
      .map { "\($0.key) \(status.used[$0.key] ?? .zero) of \($0.value)" }.joined(separator: ", ")
  }
}
