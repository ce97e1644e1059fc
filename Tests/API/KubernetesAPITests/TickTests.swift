import KubernetesCore
import Testing

@Suite struct TickTests {
  @Test(arguments: [
    (0, 0, 1_000), (7_001, 0, 999), (7_999, 0, 1), (100, 500, 400), (7_600, 500, 900),
  ])
  func ticksAreMultiplesOfTheInterval(now: Int, phase: Int, expected: Int) {
    let remaining = Tick.remaining(
      of: .seconds(1), phase: .milliseconds(phase),
      now: ContinuousClock().systemEpoch + .milliseconds(now))
    #expect(remaining == .milliseconds(expected))
  }

  @Test func cancellationEndsTheSleep() async {
    let task = Task { await Tick.next(.seconds(1 << 30)) }
    task.cancel()
    #expect(await task.value == false)
  }
}
