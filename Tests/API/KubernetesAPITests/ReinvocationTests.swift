import JSONDocument
import Testing

@testable import KubernetesRules

/// Who is asked again. The traces are those of upstream's server.
@Suite struct ReinvocationTests {
  /// Asks plugins that write their names into a text: those in upper case change it, those in lower case do
  /// not; a `!` marks one that does not want to look again.
  private static func trace(_ plugins: String..., looksAtOwnChanges: Bool = false) -> String {
    var round = Reinvocation<Int>(looksAtOwnChanges: looksAtOwnChanges)
    var (object, trace) = ("", "")
    for isSecond in [false, true] where !isSecond || round.hasChanged {
      round.begin(with: .string(object), isSecond: isSecond)
      for (index, plugin) in plugins.enumerated() where round.includes(index) {
        let name = plugin.filter { $0 != "!" }
        let changes = name.first?.isUppercase == true
        trace += name
        if changes { object += name }
        round.note(index, hasChanged: changes, isReinvoked: !plugin.hasSuffix("!"))
      }
      round.end(with: .string(object))
    }
    return trace
  }

  @Test func aWebhookLooksAgainAtWhatOthersHaveChangedAfterIt() {
    #expect(Self.trace("X") == "X")
    #expect(Self.trace("X", "Y") == "XYXY")
    #expect(Self.trace("X", "Y!") == "XYX")
    #expect(Self.trace("X!", "Y") == "XY")
    #expect(Self.trace("X", "Y", "z") == "XYzXYz")
    #expect(Self.trace("x", "y") == "xy")
  }

  @Test func aPolicyLooksAgainAtItsOwnChangesToo() {
    #expect(Self.trace("X", looksAtOwnChanges: true) == "XX")
    #expect(Self.trace("X!", looksAtOwnChanges: true) == "X")
    #expect(Self.trace("X!", "Y", looksAtOwnChanges: true) == "XYY")
    #expect(Self.trace("x", "Y!", looksAtOwnChanges: true) == "xYx")
  }

  /// What plugins of another sort change between two rounds counts as well.
  @Test func changesInBetweenCount() {
    var round = Reinvocation<Int>()
    round.begin(with: "a", isSecond: false)
    round.note(0, hasChanged: false, isReinvoked: true)
    round.end(with: "a")
    var same = round
    same.begin(with: "a", isSecond: true)
    #expect(!same.includes(0))
    round.begin(with: "b", isSecond: true)
    #expect(round.includes(0) && !round.includes(1))
  }
}
