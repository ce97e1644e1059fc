import ClusterChecks
import JSONDocument
import Keyspace
import KubernetesCore
import LogHistory
import Testing

@testable import FindingAlerts

struct StepComparisonTests {
  /// A write to the Service `a/web`, which begins with a node port.
  enum Write: Sendable {
    case open, close, annotate, requestDeletion, remove
  }

  private static let key: Key = Key("services/a/web")

  private static func service(hasPort: Bool, isDeleting: Bool = false, note: Int = 0) -> [UInt8] {
    let deletion = isDeleting ? #""deletionTimestamp":"2026-01-01T00:00:00Z","# : ""
    let spec = hasPort ? #""type":"NodePort","ports":[{"port":80,"nodePort":30001}]"# : ""
    let metadata = #""name":"web","namespace":"a","annotations":{"note":"\#(note)"}"#
    return Array(#"{"metadata":{\#(deletion)\#(metadata)},"spec":{\#(spec)}}"#.utf8)
  }

  /// The revisions count the writes from 1.
  @Test(
    arguments: [
      ([.close], [1]),
      ([.close, .annotate], [1]),
      ([.annotate, .close], [2]),
      ([.annotate, .annotate, .close, .annotate, .annotate, .annotate, .annotate], [3]),
      ([.close, .open], []),
      ([.close, .open, .close, .annotate], [3]),
      ([.remove, .open, .close, .annotate], [3]),
      ([.annotate, .requestDeletion, .remove], [2]),
    ] as [([Write], [Revision])])
  func aLossBelongsToTheWriteThatBroughtIt(writes: [Write], expected: [Revision]) {
    var hasPort = true
    let events = zip(Revision(1)..., writes).map { revision, write -> LoggedEvent in
      if write == .open || write == .close { hasPort = write == .open }
      let isDeleting = write == .requestDeletion
      let value = Self.service(hasPort: hasPort, isDeleting: isDeleting, note: Int(revision))
      return LoggedEvent(
        revision: revision, kind: write == .remove ? .delete : .put, key: Self.key,
        value: write == .remove ? [] : value, previousRevision: 0,
        provenance: Provenance(user: "alice", verb: isDeleting ? "delete" : "patch"),
        timeMilliseconds: 0)
    }
    let first = Entry(
      key: Self.key, value: Self.service(hasPort: true), createRevision: 1, modRevision: 1)
    let time = Timestamp(milliseconds: 0)
    let checks = IncrementalChecks(
      ClusterState(entries: [first], coverage: Coverage(withheld: []), time: time), namespace: nil)
    let before = checks.state
    let last = events.last.flatMap { $0.kind == .put ? $0.value : nil }
    checks.apply([Self.key: last], at: time)
    let after = checks.state.object(Subject(.services, namespace: "a", name: "web"))
    let comparison = StepComparison(of: events, from: before, to: checks)
    #expect(comparison.histories.flatMap(comparison.losses).map(\.write.revision) == expected)
    #expect(checks.state.object(Subject(.services, namespace: "a", name: "web")) == after)
  }
}
