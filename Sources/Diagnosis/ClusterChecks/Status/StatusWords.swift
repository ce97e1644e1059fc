/// The lower-case words of a name in a status, such as `SyncError` or `HEALTH_ERR`.
struct StatusWords {
  private static let maximumBytes: Int = 128
  private static let failures: Set<String> = [
    "fail", "failed", "failing", "failure", "failures", "err", "error", "errors", "errored",
    "invalid", "conflict", "conflicts", "conflicted", "denied", "rejected", "forbidden",
    "unauthorized", "unsupported", "exceeded", "stalled", "timeout", "exception", "aborted",
    "fatal", "broken", "crash", "crashed", "misconfigured", "violations", "notfound", "notallowed",
    "notpermitted", "notvalid", "timedout",
  ]
  private static let impairments: Set<String> = [
    "degraded", "unhealthy", "unreachable", "unavailable", "lost", "red", "critical", "problem",
  ]
  private static let doubts: Set<String> = [
    "warn", "warning", "partially", "missing", "orphan", "orphaned", "notready", "offline",
    "disconnected", "noncompliant", "unschedulable", "insufficient", "limitreached",
  ]
  private static let intents: Set<String> = [
    "suspend", "suspended", "pause", "paused", "stopped", "halted", "hibernated", "hibernating",
    "hibernation", "disabled", "completed", "inactive", "approval", "tozero", "notraffic",
    "resizepending",
  ]

  let words: [String]
  /// The words, and each pair of neighbours joined.
  private let terms: Set<String>

  init(_ text: String) {
    let bytes = Array(text.utf8.prefix(Self.maximumBytes))
    func isLower(_ index: Int) -> Bool {
      bytes.indices.contains(index) && (0x61...0x7A).contains(bytes[index])
    }
    var spaced: [UInt8] = []
    for (index, byte) in bytes.enumerated() {
      let isUpper = (0x41...0x5A).contains(byte)
      if isUpper, isLower(index - 1) || isLower(index + 1) { spaced.append(0x20) }
      spaced.append(isUpper || isLower(index) ? byte | 0x20 : 0x20)
    }
    words = spaced.split(separator: 0x20).map { String(decoding: $0, as: UTF8.self) }
    terms = Set(words + zip(words, words.dropFirst()).map { $0 + $1 })
  }

  /// Whether it names a failure that waiting does not end.
  var namesFailure: Bool { affirms(Self.failures) }
  /// Whether it names a bad state, which may also be a step of a rollout.
  var namesImpairment: Bool { affirms(Self.impairments) }
  /// Whether it names a failure, an impairment, or a state that may be harmless.
  var namesTrouble: Bool { namesFailure || namesImpairment || affirms(Self.doubts) }
  /// Whether it names a good state, which as a reason contradicts a failure.
  var namesSuccess: Bool {
    ends(with: ["available", "healthy", "succeeded"]) && !namesTrouble
      && !has(["no", "not", "none", "non", "un", "zero", "never", "waiting"])
  }
  /// Whether it names a state that a user has asked for.
  var namesIntent: Bool { has(Self.intents) && !namesFailure }

  func has(_ others: Set<String>) -> Bool { !terms.isDisjoint(with: others) }

  func ends(with others: Set<String>) -> Bool { words.last.map(others.contains) ?? false }

  /// `NoErrors`, `NotDegraded` and `OnFailureHookRun` report no failure.
  private func affirms(_ others: Set<String>) -> Bool {
    words.first != "no"
      && terms.intersection(others).contains { !has(["no\($0)", "not\($0)", "on\($0)"]) }
  }
}
