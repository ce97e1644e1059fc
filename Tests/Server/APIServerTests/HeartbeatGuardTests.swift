import APIRegistry
import Foundation
import KubernetesCore
import NIOCore
import NIOPosix
import TestSupport
import Testing

@testable import APIServer

@Suite struct HeartbeatGuardTests {
  /// Returns the writes that fit in each period, if `demand` are attempted.
  private func writes(demand: Int, lags: [Int64]) -> [Int] {
    var budget = WriteBudget()
    return lags.map { lag in
      budget.renew(lagMilliseconds: lag)
      return (0..<demand).count { _ in budget.take() }
    }
  }

  @Test func lagHalvesTheWritesDownToAMinimum() {
    let lags: [Int64] = [0, 300, 301, 900, 900, 900, 900, 900]
    #expect(writes(demand: 40, lags: lags) == [40, 40, 20, 10, 5, 2, 2, 2])
  }

  @Test func theWritesRecoverWithinSeconds() {
    let counts = writes(demand: 100, lags: [900] + Array(repeating: 0, count: 40))
    #expect(counts.first == 2 && counts.last == 100 && counts == counts.sorted())
  }

  @Test(arguments: [(renewals: 199, isDelayed: false), (renewals: 200, isDelayed: true)])
  func onlyALargeClusterDelaysItsControllers(test: (renewals: Int, isDelayed: Bool)) async {
    let heartbeats = HeartbeatGuard { .seconds(1) }
    for _ in 0..<test.renewals { await heartbeats.gatherRenewal() }
    let start = ContinuousClock.now
    await withDiscardingTaskGroup { group in
      for _ in 0..<8 { group.addTask { await heartbeats.admitWrite(of: "controller") } }
    }
    if test.isDelayed {
      // Two writes per period take four periods, two of them whole.
      #expect(.now - start >= .milliseconds(200))
    } else {
      #expect(heartbeats.family.samples.map(\.value) == [0])
    }
  }

  @Test(arguments: [
    (account: "replicaset-controller", verb: "create", resource: "pods", yields: true),
    (account: "replicaset-controller", verb: "get", resource: "pods", yields: false),
    (account: "replicaset-controller", verb: "update", resource: "leases", yields: false),
    (account: "node-controller", verb: "update", resource: "pods", yields: false),
  ])
  func electionsAndNodeFailuresNeverWait(
    test: (account: String, verb: String, resource: String, yields: Bool)
  ) {
    let info = InProcessAPI.Target(
      GroupVersionResource(group: "", resource: test.resource), namespace: "a"
    )
    .info(verb: test.verb)
    let user = UserInfo(name: "system:serviceaccount:kube-system:" + test.account, groups: [])
    #expect(RequestLimiter.Kind.yieldsToHeartbeats(info, user) == test.yields)
  }

  @Test func aBusyLoopLagsUntilItsTurnEnds() async throws {
    let lag = LoopLag()
    let group = MultiThreadedEventLoopGroup(numberOfThreads: 1, metricsDelegate: lag)
    let release = DispatchSemaphore(value: 0)
    await withCheckedContinuation { entered in
      group.next().execute {
        entered.resume()
        release.wait()
      }
    }
    #expect(lag.sample(group) == .zero)
    try await Task.sleep(for: .milliseconds(20))
    #expect(lag.sample(group) >= .milliseconds(20))
    release.signal()
    // Only a probe that ends can be followed by a shorter one.
    try await eventually { lag.sample(group) < .milliseconds(20) }
    try await group.shutdownGracefully()
  }
}
