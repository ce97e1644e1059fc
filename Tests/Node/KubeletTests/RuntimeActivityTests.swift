import Testing

@testable import Kubelet

@Suite struct RuntimeActivityTests {
  @Test(
    arguments: [
      (nil, 20, 20, true), (0, 20, 29, false), (0, 20, 30, true), (21, 20, 21, true),
      (18, 20, 21, true), (17, 20, 21, false),
    ] as [(Int?, Int, Int, Bool)])
  func aListingHoldsOnlyWhileASubscriptionIsQuiet(event: Int?, listed: Int, now: Int, isStale: Bool)
  {
    let (activity, start) = (RuntimeActivity(), ContinuousClock.now)
    activity.record(event.map { start + .seconds($0) })
    #expect(activity.isStale(start + .seconds(listed), now: start + .seconds(now)) == isStale)
  }
}
