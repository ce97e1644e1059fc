import ClusterChecks
import JSONDocument
import Keyspace
import KubernetesCore
import LogHistory

/// A possible explanation of a failure.
struct Candidate: Sendable {
  /// The base scores, by kind of evidence. `Symptom.fit` moves a difference between them.
  enum Score {
    /// A check fails since the change.
    static let proven: Int = 200
    /// The explanation of a dependency that failed first.
    static let failingDependency: Int = 100
    /// A comparison of two states shows that the change broke a route.
    static let lostRoute: Int = 70
    /// The way of failing, or the last words, point to it.
    static let indicated: Int = 70
    /// No pod has been well with it.
    static let untried: Int = 50
    /// It reached running pods, or took something from them.
    static let live: Int = 45
    /// It changed a dependency that looks healthy.
    static let dependency: Int = 35
    /// Pods have only been well with it briefly, or the relation is loose.
    static let weak: Int = 28
    /// The least that is given as an answer.
    static let threshold: Int = 20
    static let cleared: Int = 0
  }

  var score: Int
  /// The deepest object that fails, and how.
  var subject: Subject
  var failure: String
  /// The start of that failure, if it is known.
  var onset: Instant?
  /// Nil for a failure that no change explains.
  var write: LoggedEvent?
  /// When the write took effect. Of two equal scores, the later one wins.
  var effect: Revision = 0
  var field: String?
  var evidence: String
  /// The check that proves it.
  var proof: Finding?
  /// The type of the failing check; nil for the failure of a pod.
  var kind: Finding.Kind?
  /// The write that began a failure which no change explains.
  var origin: KeyVersion?
  /// A write whose causes lead to the restart, scale-up or eviction that revealed it.
  var trigger: KeyVersion?
  /// Whether pods have run well since.
  var isCleared: Bool = false
  /// Whether it is the fault of a dependency, with which the examined workload has started well.
  var isTolerated: Bool = false
  /// The inputs of the failing pod that the caller may not read, and that may be the cause instead.
  var rivals: [Subject] = []

  func names(_ object: Subject) -> Bool {
    failure.split { " ,:;()".contains($0) }.contains { $0 == object.description }
  }

  static func isOrdered(_ left: Candidate, before right: Candidate) -> Bool {
    (left.score, left.effect, left.write?.revision ?? 0)
      > (right.score, right.effect, right.write?.revision ?? 0)
  }
}

/// Returns a span in the largest unit that fits, such as `3 minutes`.
func duration(_ seconds: Double) -> String {
  let units: [(name: String, size: Double)] = [("day", 86_400), ("hour", 3_600), ("minute", 60)]
  let unit = units.first { seconds >= 2 * $0.size } ?? ("second", 1)
  return counted(Int(seconds / unit.size), unit.name)
}
