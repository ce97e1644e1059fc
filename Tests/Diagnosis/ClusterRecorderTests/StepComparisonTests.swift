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
    let before = Self.state([Self.key: Self.service(hasPort: true)])
    let last = events.last.flatMap { $0.kind == .put ? $0.value : nil }
    let after = Self.state(last.map { [Self.key: $0] } ?? [:])
    var comparison = StepComparison(of: events, from: before, to: after)
    let losses = comparison.histories.flatMap { comparison.losses(in: $0) }
    #expect(losses.map(\.write.revision) == expected)
  }

  /// Each Ingress loses its host and is then annotated.
  @Test(arguments: [5, 100, 1_000])
  func manyLossesKeepTheirWritesWithABoundedNumberOfProbes(count: Int) {
    func ingress(_ index: Int, generation: Int, note: String = "") -> (Key, [UInt8]) {
      let metadata =
        #""name":"i\#(index)","namespace":"a","generation":\#(generation),"#
        + #""annotations":{"note":"\#(note)"}"#
      let path = #"{"path":"/","backend":{"service":{"name":"s\#(index)"}}}"#
      let rule = generation == 1 ? #"{"host":"h\#(index).test","http":{"paths":[\#(path)]}}"# : ""
      return (
        Subject(.ingresses, namespace: "a", name: "i\(index)").key,
        Array(#"{"metadata":{\#(metadata)},"spec":{"rules":[\#(rule)]}}"#.utf8)
      )
    }
    let first = (0..<count).map { ingress($0, generation: 1) }
    let emptied = (0..<count).map { ingress($0, generation: 2) }
    let annotated = (0..<count).map { ingress($0, generation: 2, note: "later") }
    let events = zip(Revision(1)..., emptied + annotated).map { revision, write in
      LoggedEvent(
        revision: revision, kind: .put, key: write.0, value: write.1, previousRevision: 0,
        provenance: Provenance(user: "alice", verb: "patch"), timeMilliseconds: 0)
    }
    var comparison = StepComparison(
      of: events, from: Self.state(Dictionary(uniqueKeysWithValues: first)),
      to: Self.state(Dictionary(uniqueKeysWithValues: annotated)))
    let losses = comparison.histories.flatMap { comparison.losses(in: $0) }
    #expect(losses.map(\.write.revision) == Array(1...Revision(count)))
    #expect(comparison.probeCount == min(2 * count, StepComparison.probeLimit))
  }

  private static func state(_ values: [Key: [UInt8]]) -> ClusterState {
    ClusterState(
      entries: values.map { Entry(key: $0, value: $1, createRevision: 1, modRevision: 1) },
      coverage: Coverage(withheld: []), time: Timestamp(milliseconds: 0))
  }
}
