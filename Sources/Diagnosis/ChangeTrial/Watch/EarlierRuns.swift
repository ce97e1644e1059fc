import ClusterChecks
import JSONDocument
import KubernetesCore
import LogHistory

/// The Jobs and pods from before a change that it has not disturbed. Their failures are their own. Pure.
struct EarlierRuns: Sendable {
  private let before: ClusterState
  /// The UIDs of those whose spec the change has edited, or whose pod it has written.
  private var disturbed: Set<String> = []

  init(in before: ClusterState, changes: [Change]) {
    self.before = before
    for change in changes {
      guard let subject = Subject(change.event.key), let old = change.previous?.object else {
        continue
      }
      let new = change.event.object ?? .null
      if subject.isOne(of: .jobs), BatchV1.Job(old).spec != BatchV1.Job(new).spec {
        disturbed.insert(old.meta.uid)
      } else if subject.isOne(of: .pods) {
        if CoreV1.Pod(old).spec != CoreV1.Pod(new).spec { disturbed.insert(old.meta.uid) }
        if let owner = old.meta.controller { disturbed.insert(owner.uid) }
      }
    }
  }

  /// - Parameter object: Its present version.
  func contains(_ subject: Subject, _ object: JSONValue?) -> Bool {
    guard let uid = object?.meta.uid else { return false }
    return before.object(subject)?.meta.uid == uid && !disturbed.contains(uid)
  }
}
