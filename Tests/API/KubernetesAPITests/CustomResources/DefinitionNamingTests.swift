import JSONDocument
import KubernetesCore
import TestSupport
import Testing

@testable import KubernetesRules

/// Name acceptance by several servers, each with its own outdated view of the CRDs.
@Suite struct DefinitionNamingTests {
  private struct Cluster {
    /// Every state of the store, oldest first.
    var states: [CustomCatalogue] = [CustomCatalogue()]
    /// The CRDs that a change has queued.
    var queue: Set<String> = []
    var latest: CustomCatalogue { states[states.count - 1] }

    mutating func write(_ name: String, _ object: JSONValue?) {
      var next = latest
      let revision = UInt64(states.count)
      let change =
        object.map { next.set(name, to: $0, revision: revision) { _ in "" } } ?? next.remove(name)
      queue.formUnion(change.rivals.union([name]))
      states.append(next)
    }

    /// Decides in `view` and commits if the compares hold. Returns whether the CRD was settled.
    mutating func reconcile(_ name: String, in view: CustomCatalogue) -> Bool {
      switch view.namingStep(for: name, now: "2026-01-01T00:00:00Z") {
      case .settled: return true
      case .deferred: return false
      case .write(let status, var compares):
        guard var stored = view.definition(named: name) else { return true }
        compares[name] = stored.revision
        stored.object["status"] = status
        if compares.allSatisfy({ latest.definition(named: $0.key)?.revision == $0.value }) {
          write(name, stored.object)
        }
        return false
      }
    }
  }

  @Test(arguments: 0..<20 as Range<UInt64>) func noNameIsHeldTwiceAndEveryCRDSettles(seed: UInt64)
    throws
  {
    var random = SplitMix64(seed: seed)
    func number(_ limit: Int) -> Int { Int.random(in: 0..<limit, using: &random) }
    var cluster = Cluster()
    let names = (0..<4).map { "p\($0).example.com" }
    for _ in 0..<150 {
      let index = number(names.count)
      let name = names[index]
      switch number(8) {
      case 0: cluster.write(name, nil)
      case 1, 2:
        var crd = try DefinitionTests.definition(plural: "p\(index)", kind: "K\(number(3))")
        crd.set(
          [.string("s\(number(4))"), .string("t\(number(4))")], at: "spec", "names", "shortNames")
        crd["status"] = cluster.latest.definition(named: name)?.object["status"] ?? [:]
        cluster.write(name, crd)
      default:
        _ = cluster.reconcile(
          name, in: cluster.states[max(0, cluster.states.count - 1 - number(5))])
      }
      let held = cluster.latest.compiled.values.flatMap(\.definition.heldClaims)
      try #require(Set(held).count == held.count)
    }
    for _ in 0..<50 {
      for name in cluster.queue.sorted() where cluster.reconcile(name, in: cluster.latest) {
        cluster.queue.remove(name)
      }
    }
    #expect(cluster.queue.isEmpty)
    // The indexed decision agrees with one that reads every CRD.
    let all = cluster.latest.compiled.values.map(\.object)
    #expect(all.allSatisfy { DefinitionPlanner.status(of: $0, among: all, now: "") == nil })
  }
}
