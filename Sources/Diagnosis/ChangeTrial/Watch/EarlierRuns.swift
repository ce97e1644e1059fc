import ClusterChecks
import JSONDocument
import KubernetesCore
import LogHistory

/// The Jobs and pods from before a change that it has not disturbed. Their failures are their own. Pure.
struct EarlierRuns: Sendable {
  private let before: ClusterState
  /// The UIDs of those whose spec the change has edited, or of whose pod it has written more than metadata.
  private var disturbed: Set<String> = []

  init(in before: ClusterState, changes: [Change]) {
    self.before = before
    for change in changes {
      guard let subject = Subject(change.event.key), let old = change.previous?.object else {
        continue
      }
      let new = change.event.object ?? .null
      if subject.isOne(of: .jobs), Self.runSpec(of: old) != Self.runSpec(of: new) {
        disturbed.insert(old.meta.uid)
      } else if subject.isOne(of: .pods) {
        let (was, now) = (CoreV1.Pod(old), CoreV1.Pod(new))
        if was.spec != now.spec { disturbed.insert(old.meta.uid) }
        let isEnded = change.event.isDeletion || new.meta.isBeingDeleted
        if let owner = old.meta.controller,
          isEnded || was.spec != now.spec || was.status != now.status
        {
          disturbed.insert(owner.uid)
        }
      }
    }
  }

  /// Returns the part of a Job's spec that matters before it ends.
  private static func runSpec(of job: JSONValue) -> JSONValue {
    var spec = BatchV1.Job(job).spec
    spec.ttlSecondsAfterFinished = 0
    return spec.json
  }

  func isDisturbed(_ object: JSONValue) -> Bool { disturbed.contains(object.meta.uid) }

  /// - Parameter object: Its present version.
  func contains(_ subject: Subject, _ object: JSONValue?) -> Bool {
    guard let uid = object?.meta.uid else { return false }
    return before.object(subject)?.meta.uid == uid && !disturbed.contains(uid)
  }
}
