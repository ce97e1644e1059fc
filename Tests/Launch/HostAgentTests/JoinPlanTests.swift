import ClusterConfiguration
import Foundation
import HostEnrollment
import Testing

@testable import HostAgent

@Suite struct JoinPlanTests {
  private static let cluster: ClusterIdentity = ClusterIdentity(id: 1)
  private static let restored: ClusterIdentity = ClusterIdentity(id: 2, epoch: 5)
  private static let copy: HostStanding = .copy(difference: "another machine ID")

  private func host(_ number: Int, server id: Int? = nil) -> HostConfiguration {
    HostConfiguration(name: "h", address: "192.0.2.\(number)", serverID: id)
  }

  private func address(_ number: Int) -> HostPort {
    HostPort(host: "192.0.2.\(number)", port: 6443)
  }

  private func view(_ ids: Int...) -> ClusterView {
    var view = ClusterView(settings: "", servers: ids.compactMap { host($0, server: $0).server })
    view.history = HistoryMark(cluster: Self.cluster.id, voters: Set(ids))
    return view
  }

  private func plan(from before: HostConfiguration?, to host: HostConfiguration) -> RepairPlan {
    RepairPlan(
      before: before.map { .init(host: $0, cluster: Self.cluster, view: view(1, 2)) }, host: host,
      hasSecret: true)
  }

  @Test func aServerOverrulesOnlyTheFilesThatItCanJudge() {
    let table: [(JoinAction.Files, verdict: HostStanding?, JoinAction)] = [
      (.absent, nil, .enroll), (.incomplete, nil, .repair),
      (.host(.enrolled, isInterrupted: false), nil, .repair),
      (.host(.enrolled, isInterrupted: false), .enrolled, .repair),
      (.host(.enrolled, isInterrupted: true), .disowned, .reenroll(after: .disowned)),
      (.host(.disowned, isInterrupted: false), nil, .reenroll(after: .disowned)),
      // A restore has brought the enrollment back.
      (.host(.disowned, isInterrupted: false), .enrolled, .repair),
      (.host(.disowned, isInterrupted: true), .enrolled, .reenroll(after: .disowned)),
      (.host(.stale, isInterrupted: false), .enrolled, .reenroll(after: .stale)),
      (.host(Self.copy, isInterrupted: false), .enrolled, .reenroll(after: Self.copy)),
    ]
    for (files, verdict, action) in table {
      #expect(JoinAction(files, verdict: verdict) == action, "\(files)")
    }
  }

  @Test func aRepairStopsTheHostFirstOnlyForANewAddressOrCluster() {
    func step(
      _ plan: RepairPlan, cluster: ClusterIdentity = Self.cluster, servers: [Int] = [2, 1],
      hasAddress: Bool = true, followsMoves: Bool = true
    ) -> RepairPlan.Step {
      var target = AuthorityResponse(certificate: "", time: Date(), cluster: cluster)
      target.acceptsExternalAddresses = followsMoves
      return plan.step(joining: target, servers: servers.map(address), hasFormerAddress: hasAddress)
    }
    #expect(step(plan(from: nil, to: host(5))) == .join)
    #expect(step(plan(from: host(5), to: host(5))) == .join)
    #expect(step(plan(from: host(5), to: host(6))) == .stopThenJoin)
    #expect(step(plan(from: host(5), to: host(5)), cluster: Self.restored) == .stopThenJoin)

    let move = plan(from: host(1, server: 1), to: host(9, server: 1))
    let waiting = RepairPlan.Step.move(through: [address(2)], canStartAlone: false)
    #expect(step(move) == waiting)
    #expect(step(move, hasAddress: false) == .move(through: [address(2)], canStartAlone: true))
    #expect(step(move, hasAddress: false, followsMoves: false) == waiting)
    #expect(step(move, cluster: Self.restored, hasAddress: false) == waiting)
    #expect(step(move, servers: [1]) == .rejectOnlyServer)
    #expect(
      step(move, servers: [1], hasAddress: false)
        == .move(through: [address(1)], canStartAlone: true))
  }

  @Test func aRepeatedJoinRestartsTheHostOnlyIfSomethingChanged() {
    let same = plan(from: host(5), to: host(5))
    let response = JoinResponse(clusterID: Self.cluster.id, view: view(1, 2))
    #expect(!same.needsRestart(after: response))
    var (lostSecret, reconfigured, reverted) = (same, same, response)
    lostSecret.hasSecret = false
    reconfigured.host.ports.proxy += 1
    reverted.view.history = view(1).history
    for plan in [lostSecret, reconfigured, plan(from: nil, to: host(5))] {
      #expect(plan.needsRestart(after: response))
    }
    for changed in [
      reverted, JoinResponse(clusterID: Self.restored.id, view: view(1, 2)),
      JoinResponse(clusterID: Self.cluster.id, view: view(1, 2, 3)),
    ] {
      #expect(same.needsRestart(after: changed))
    }
  }

  @Test func aCopyReplacesItsOriginalOnlyUnderTheSameName() {
    func summary(
      _ standing: HostStanding, name: String? = nil, hostname: String = "box",
      recorded: String? = "box", isServer: Bool = false
    ) -> String {
      let plan = ReenrollmentPlan(
        former: host(5), standing: standing, isServer: isServer, givenName: name,
        hostname: hostname, recordedHostname: recorded)
      return plan.name + (plan.keepsName ? " name" : "") + (plan.keepsNode ? " node" : "")
        + (plan.replacesOriginal ? " replaces" : "")
    }
    #expect(summary(Self.copy) == "h name node replaces")
    #expect(summary(Self.copy, hostname: "Clone") == "clone")
    #expect(summary(Self.copy, name: "h", hostname: "clone") == "h name node replaces")
    #expect(summary(Self.copy, name: "other") == "other")
    #expect(summary(.disowned, hostname: "clone", recorded: nil) == "h name node")
    #expect(summary(.disowned, isServer: true) == "h name")
  }
}
