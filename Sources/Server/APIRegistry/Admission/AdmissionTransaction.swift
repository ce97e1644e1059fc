import JSONDocument
import Keyspace
import KubernetesCore

/// The compares and mutations that admission adds to the transaction of one write.
package struct AdmissionTransaction: Sendable {
  /// The key of the object being written.
  package let key: Key
  package var compares: [Compare] = []
  package var mutations: [Mutation] = []
  /// The error to return if the added compares fail on every attempt.
  package var contentionError: APIStatus?

  /// Whether admission added a compare on this key.
  package func covers(_ key: Key) -> Bool { compares.contains { $0.key == key } }

  /// Makes the write conditional on the namespace's guard key. Call it before reading the state that
  /// the guard protects, so that no change in between goes unnoticed.
  package mutating func compareGuard(ofNamespace namespace: String, in cluster: AdmissionCluster) {
    let key = NamespaceGuard.key(namespace)
    guard !covers(key) else { return }
    compares.append(Compare(key: key, revision: cluster.entry(key)?.modRevision ?? 0))
  }
}

/// The transactional phase of one create or update.
struct AdmissionCommit: Sendable {
  let plugins: [any TransactionalAdmission]
  let object: JSONValue
  let request: AdmissionRequest

  /// The queue in which the write must commit, if any.
  var queue: String? {
    guard !request.isDryRun else { return nil }
    for plugin in plugins {
      if let queue = plugin.queue(for: request) { return queue }
    }
    return nil
  }

  /// Runs the plugins for one attempt to commit.
  func additions(writing key: Key) async throws(APIStatus) -> AdmissionTransaction {
    var transaction = AdmissionTransaction(key: key)
    for plugin in plugins { try await plugin.prepare(&transaction, for: object, request) }
    return transaction
  }
}
