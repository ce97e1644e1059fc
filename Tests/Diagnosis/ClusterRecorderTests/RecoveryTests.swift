import KubernetesCore
import Testing

@testable import ClusterRecorder

struct RecoveryTests {
  /// Each line is `MILLISECONDS EVENT -> ACTIONS`. The first watch starts at time 0 and position 1.
  private static let transcripts: [String] = [
    """
    # The server ends a watch, and a proxy cuts a silent one.
    300000 end 9 -> watch 9
    360000 end 9 503 -> probe, watch 9
    420000 end 9 503 -> probe, watch 9
    """,
    """
    # An expired watch is a gap only with a difference, however slow the list.
    10 end 1 410 -> list
    9000 same 5 -> write, watch 5
    99000 end 5 410 -> list
    99100 changed 8 -> gap 99000, write, watch 8
    """,
    """
    # The cache of an unread CRD fills.
    10 end 1 429 2 -> wait 2000, watch 1
    2020 end 1 429 2 -> wait 2000, list
    5000 same 5 -> write, watch 5
    """,
    """
    # A long Retry-After is a gap, and has a limit.
    10 end 1 429 9999 -> wait 30000, list
    31000 same 5 -> gap 10, write, watch 5
    """,
    """
    # A permission goes and returns.
    10 end 1 403 -> withhold, wait 2000, test
    2010 denied -> wait 4000, test
    6010 allowed -> list
    6020 same 5 -> gap 10, write, resume, watch 5
    """,
    """
    # A conversion webhook is down.
    10 end 1 500 -> wait 500, watch 1
    2900 end 1 500 -> wait 500, list
    4000 failed -> withhold, wait 2000, test
    6000 allowed -> list
    6100 failed -> wait 4000, test
    """,
    """
    # Watches that never work cause no endless lists.
    10 end 1 410 -> list
    20 same 2 -> write, watch 2
    30 end 2 410 -> list
    40 same 3 -> write, watch 3
    50 end 3 410 -> withhold, wait 2000, test
    """,
    """
    # A CRD is deleted.
    10 end 1 404 -> rediscover, wait 500, watch 1
    """,
  ]

  @Test(arguments: transcripts) func aFeedFollowsItsTranscript(transcript: String) {
    var (recovery, began): (WatchRecovery, UInt64) = (WatchRecovery(), 0)
    let first = recovery.handle(.started(position: 1, isWithheld: false), now: 0, jitter: 1)
    #expect(first == [.watch(after: 1)])
    for line in transcript.split(separator: "\n").dropFirst() {
      let input = line.prefix { $0 != "-" }
      let words = input.split(separator: " ")
      let numbers = words.compactMap { UInt64($0) } + [0, 0, 0]
      let error = APIStatus(
        code: Int(numbers[2]), reason: "", message: "", retryAfterSeconds: Int(numbers[3]))
      let event: WatchRecovery.Event =
        switch words[1] {
        case "end":
          .watchEnded(position: numbers[1], began: began, error: error.code == 0 ? nil : error)
        case "same", "changed": .listed(position: numbers[1], hasChanges: words[1] == "changed")
        case "failed": .listFailed("down")
        default: .watchTested(isAllowed: words[1] == "allowed")
        }
      let actions = recovery.handle(event, now: numbers[0], jitter: 1).map(Self.text)
      #expect("\(input)-> \(actions.joined(separator: ", "))" == String(line))
      began = numbers[0]
    }
  }

  @Test func aGapKeepsItsFirstCauseAndEachCauseIsReportedOnce() {
    var recovery = SessionRecovery()
    func fail(_ cause: String, hasHistory: Bool = true) -> SessionRecovery.Decision {
      recovery.failed(cause, hasHistory: hasHistory, jitter: 1)
    }
    #expect(fail("refused", hasHistory: false) == .exit)
    #expect(fail("lost") == .retry(afterMilliseconds: 250, reports: true))
    #expect(recovery.gapCause == "the recorder was not running")
    recovery.synchronized()
    #expect(fail("lost") == .retry(afterMilliseconds: 250, reports: true))
    #expect(fail("refused") == .retry(afterMilliseconds: 500, reports: true))
    #expect(fail("refused") == .retry(afterMilliseconds: 1_000, reports: false))
    #expect(recovery.gapCause == "lost")
  }

  private static func text(_ action: WatchRecovery.Action) -> String {
    switch action {
    case .watch(let position): "watch \(position)"
    case .wait(let milliseconds): "wait \(milliseconds)"
    case .recordGap(let from, _): "gap \(from)"
    case .writeList: "write"
    case .withhold: "withhold"
    case .testWatch: "test"
    case .list, .probe, .rediscover, .resume: "\(action)"
    }
  }
}
