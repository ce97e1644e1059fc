import Keyspace
import Synchronization

/// The annotations that authorization, admission and the store add to a request's audit event.
package final class AuditAnnotations: Sendable {
  /// The revision of the request's write; of the last one if there were several.
  package static let revisionKey: String = "taffrail.dev/revision"
  /// The revision of the first write, if there were several.
  package static let firstRevisionKey: String = "taffrail.dev/first-revision"

  /// Begins the keys of webhooks' patches, which the `Metadata` level leaves out.
  package static let patchPrefix: String = "patch.webhook.admission.k8s.io/"
  /// The first failed validation of a policy whose binding has the `Audit` action.
  package static let validationFailure: String =
    "validation.policy.admission.k8s.io/validation_failure"

  private static let maximumCount: Int = 256
  private static let maximumValueBytes: Int = 10 * 1024

  private struct State {
    var values: [String: String] = [:]
    var revisions: ClosedRange<Revision>?
  }

  private let state: Mutex<State> = Mutex(State())

  package init() {}

  /// Adds an annotation. As upstream, the first value of a key stays.
  package func add(_ key: String, _ value: String) {
    let value = String(decoding: value.utf8.prefix(Self.maximumValueBytes), as: UTF8.self)
    state.withLock { state in
      guard state.values[key] == nil, state.values.count < Self.maximumCount else { return }
      state.values[key] = value
    }
  }

  /// Records a committed transaction.
  package func add(revision: Revision) {
    state.withLock { state in
      let known = state.revisions ?? revision...revision
      state.revisions = min(known.lowerBound, revision)...max(known.upperBound, revision)
    }
  }

  package var all: [String: String] {
    state.withLock { state in
      var values = state.values
      guard let revisions = state.revisions else { return values }
      values[Self.revisionKey] = String(revisions.upperBound)
      if revisions.lowerBound != revisions.upperBound {
        values[Self.firstRevisionKey] = String(revisions.lowerBound)
      }
      return values
    }
  }
}

extension AdmissionRequest {
  /// Whether the request has an audit event, so that annotations are worth computing.
  package var isAudited: Bool { context.audit != nil }

  /// Adds an annotation to the request's audit event, if it has one.
  package func annotate(_ key: String, _ value: @autoclosure () -> String) {
    context.audit?.add(key, value())
  }
}
