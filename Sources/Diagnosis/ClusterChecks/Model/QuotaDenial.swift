import JSONDocument
import KubernetesCore

/// A ResourceQuota's denial, as a finding, a status or an Event quotes it. Pure.
package struct QuotaDenial: Sendable {
  /// The beginnings of the messages of `QuotaCheck`, which are upstream's.
  private static let leads: [String] = [
    "exceeded quota: ", "failed quota: ", "status unknown for quota: ",
  ]

  package let quota: Subject
  /// The words after the quota's name, among which are the names of its limits.
  private let words: Set<String>

  package init?(in message: String, namespace: String) {
    guard let lead = Self.leads.lazy.compactMap({ message.firstRange(of: $0) }).first else {
      return nil
    }
    let words = message[lead.upperBound...].split { " ,;:=".contains($0) }.map(String.init)
    guard let name = words.first, !name.contains("/") else { return nil }
    quota = Subject(.resourceQuotas, namespace: namespace, name: name)
    self.words = Set(words.dropFirst())
  }

  /// Whether an edit of the quota has set a limit that the denial names, or the scopes.
  ///
  /// - Parameter old: Nil for a creation.
  package func isDecided(byEditFrom old: JSONValue?, to new: JSONValue?) -> Bool {
    guard let old, let new else { return true }
    let (before, after) = (CoreV1.ResourceQuota(old).spec, CoreV1.ResourceQuota(new).spec)
    return words.contains { before.hard[$0] != after.hard[$0] }
      || before.scopes != after.scopes || before.scopeSelector != after.scopeSelector
  }

  /// Returns a text such as `pods 1 of 1, requests.cpu 0 of 2`.
  package static func usage(of quota: JSONValue) -> String {
    let status = CoreV1.ResourceQuota(quota).status
    return status.hard.dictionary.sorted { $0.key < $1.key }
      .map { "\($0.key) \(status.used[$0.key] ?? .zero) of \($0.value)" }.joined(separator: ", ")
  }
}
