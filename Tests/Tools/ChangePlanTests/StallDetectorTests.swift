import ChangePlan
import KubernetesCore
import Testing

struct StallDetectorTests {
  private var detector: StallDetector = StallDetector()
  private var scenario: Scenario = Scenario()

  /// Returns the seconds after which the command is stopped, if it is within `limit`.
  private mutating func secondsUntilStall(limit: Int, isConnected: Bool = true) -> Int? {
    (0...limit).first { _ in
      detector.isStalled(scenario.outcome, connected: isConnected ? .seconds(1) : .zero)
    }
  }

  @Test mutating func aDrainIsStoppedOnlyAfterARetryIsDenied() {
    scenario.set(.pods, "a", Scenario.pod(), Scenario.pod())
    scenario.denials = [Scenario.eviction(of: "a")]
    #expect(secondsUntilStall(limit: 10) == nil)
    scenario.denials = [Scenario.eviction(of: "a", count: 2)]
    #expect(secondsUntilStall(limit: 10) == 0)
  }

  @Test mutating func aWaitIsStoppedSoonerIfThePlanExplainsIt() {
    #expect(secondsUntilStall(limit: 60) == 15)
    scenario.set(.pods, "a", nil, Scenario.pod(pending: "full"))
    #expect(secondsUntilStall(limit: 60) == 3)
  }

  @Test mutating func aScriptThatIsNotConnectedKeepsRunning() {
    scenario.set(.pods, "a", nil, Scenario.pod(pending: "full"))
    #expect(secondsUntilStall(limit: 60, isConnected: false) == nil)
  }
}
