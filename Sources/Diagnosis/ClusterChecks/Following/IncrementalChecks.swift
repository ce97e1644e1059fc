import Keyspace
import KubernetesCore
import LogHistory

/// The findings of a state that changes. After a write, it checks only the subjects that read it.
///
/// Each finding above a warning is one that a full check has too. One that shows only through a
/// summary of a collection, or through the clock, may be missing until `settle`.
package final class IncrementalChecks {
  private static let resultName: String = "findings"

  /// The number of times that a subject was checked.
  package private(set) var checkCount: Int = 0
  private let reader: StateReader
  private let namespace: String?
  private var keyspace: KeyspaceState
  private var found: [Subject: [Finding]] = [:]
  /// The inputs of the checks that have found a fault.
  private var evidence: [Subject: Set<ReadGraph.Input>] = [:]

  package var state: ClusterState { reader.state }
  /// In no order.
  package var findings: [Finding] {
    found.values.joined() + Checks.gaps(in: reader, namespace: namespace)
  }
  package var keptResultCount: Int { reader.graph?.count ?? 0 }

  /// - Parameter namespace: Limits the subjects; nil for the whole cluster.
  package init(_ state: ClusterState, namespace: String?) {
    self.namespace = namespace
    keyspace = KeyspaceState(
      restoring: state.keyspace.range(from: Key(""), to: nil, limit: 0),
      revision: state.keyspace.revision, requests: [])
    reader = StateReader(state)
    let subjects = Checks.subjects(in: reader, namespace: namespace)
    reader.startFollowing()
    reader.advance(to: keyspace.snapshot, time: nil)
    check(Set(subjects))
  }

  /// - Parameter values: The new value of each written object; nil for a deleted one.
  package func apply(_ values: [Key: [UInt8]?], at time: Timestamp) {
    let mutations = values.map { key, value -> Mutation in
      value.map { .put(key: key, value: $0, revisionOffset: nil) } ?? .delete(key: key)
    }
    _ = keyspace.replay(
      Transaction(
        mutations: mutations, provenance: Provenance(user: "", verb: ""), timeMilliseconds: 0),
      at: keyspace.revision + 1)
    reader.advance(to: keyspace.snapshot, time: time)
    guard !values.isEmpty else { return }
    var subjects = Set(values.keys.compactMap(Subject.init))
    let invalid = reader.forget { graph in
      subjects.flatMap { graph.invalidate(graph.inputs(changedWith: $0)) }
    }
    for definition in subjects where definition.isOne(of: .definitions) {
      let objects = state.keyspace.entries(prefix: Key(definition.name + "/"))
      subjects.formUnion(objects.compactMap { Subject($0.key) })
    }
    for record in subjects where HelmMarker.isRecord(record.key) {
      if let newest = ReleaseCheck.newest(beside: record, in: state) { subjects.insert(newest) }
    }
    subjects.formUnion(Self.subjects(of: invalid + expireEvidence()))
    while !subjects.isEmpty {
      check(subjects)
      subjects = Self.subjects(of: expireEvidence())
    }
    _ = reader.forget { $0.removeUnread() }
  }

  /// Makes the findings equal to those of a full check.
  package func settle() {
    check(Self.subjects(of: reader.forget { $0.invalidate([.clock]) + $0.expire { _ in true } }))
    _ = reader.forget { $0.removeUnread() }
  }

  /// Whether a failure of pods has only paused: it is still a warning, or a container has restarted.
  /// An expiring certificate has not recovered by becoming invalid either.
  package func mayReturn(_ finding: Finding) -> Bool {
    if finding.kind == .certificateExpiring {
      return found[finding.subject]?.contains { $0.kind == .certificateInvalid } == true
    }
    if finding.kind == .statusFailed, finding.aspect == "Ready" {
      // Its controller is only trying again.
      return !state.isWithdrawn(finding.subject)
        && found[finding.subject]?.first(where: finding.isSameFault)?.severity == .warning
    }
    guard finding.isSymptom else { return false }
    let present = found[finding.subject]?.first(where: finding.isSameFault)
    return present.map { $0.severity == .warning } ?? state.mayCrashAgain(finding.subject)
  }

  private static func subjects(of results: [ReadGraph.Result]) -> Set<Subject> {
    Set(results.filter { $0.name == resultName }.map(\.subject))
  }

  private func expireEvidence() -> [ReadGraph.Result] {
    reader.forget { graph in
      graph.expire(where: graph.summaries(behind: evidence.values.joined()).contains)
    }
  }

  private func check(_ subjects: Set<Subject>) {
    for subject in subjects.sorted() {
      (found[subject], evidence[subject]) = (nil, nil)
      guard Checks.examines(subject, in: reader, namespace: namespace) else { continue }
      checkCount += 1
      let (findings, reads) = reader.recording { Checks.findings(of: subject, in: reader) }
      reader.graph?.add(
        ReadGraph.Result(name: Self.resultName, subject: subject), reading: reads.inputs)
      guard !findings.isEmpty else { continue }
      (found[subject], evidence[subject]) = (findings, reads.evidence)
    }
    reader.releaseObjects()
  }
}
