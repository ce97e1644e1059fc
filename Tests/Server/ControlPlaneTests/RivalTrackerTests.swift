import ClusterConfiguration
import ComponentHealth
import Testing

@testable import ControlPlane

struct RivalTrackerTests {
  private static let old: ClusterIdentity = ClusterIdentity(id: 1)
  private static let recovered: ClusterIdentity = ClusterIdentity(id: 2, epoch: 5)

  private func sighting(_ id: Int, _ cluster: ClusterIdentity, isReady: Bool = true)
    -> RivalTracker.Sighting
  {
    RivalTracker.Sighting(
      server: ClusterView.Server(
        id: id, name: "h\(id)", address: "192.0.2.\(id)", apiPort: 6443, peerPort: 7101),
      cluster: cluster, isReady: isReady)
  }

  /// In each round, a former member is ready (`r`), not ready (`n`), silent (`-`) or has rejoined
  /// (`j`). `#` is a report.
  @Test(arguments: [("nnj", "..."), ("nrnrj", ".###."), ("r-n", "#..")])
  func aRivalHasHadAQuorum(rounds: String, expected: String) {
    var tracker = RivalTracker()
    let marks = rounds.map { round in
      let seen = sighting(2, round == "j" ? Self.recovered : Self.old, isReady: round != "n")
      return tracker.observe(round == "-" ? [] : [seen], own: Self.recovered) == nil ? "." : "#"
    }
    #expect(marks.joined() == expected)
  }

  @Test func eachSideNamesTheOther() throws {
    var (survivor, returned) = (RivalTracker(), RivalTracker())
    let former = [sighting(3, Self.old, isReady: false), sighting(2, Self.old)]
    let first = survivor.observe(former, own: Self.recovered)?.cause ?? ""
    #expect(first.contains("h2 at 192.0.2.2:6443, h3 at 192.0.2.3:6443"))
    #expect(first.contains("this one was recovered"))
    let second = returned.observe([sighting(1, Self.recovered)], own: Self.old)?.cause ?? ""
    #expect(second.contains("h1 at 192.0.2.1:6443") && second.contains("that one was recovered"))
  }
}
