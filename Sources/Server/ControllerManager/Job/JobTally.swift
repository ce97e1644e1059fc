import JSONDocument

/// The counters of a Job's status, and the pods that are on their way into them. Pure.
struct JobTally {
  private(set) var status: JSONValue
  private var uncountedSucceeded: [String]
  private var uncountedFailed: [String]

  /// Takes the pods over whose finalizers have gone.
  ///
  /// - Parameter tracked: uids of the pods that have their finalizers yet.
  init(job: JSONValue, tracked: Set<String>) {
    status = job["status"] ?? [:]
    func uids(_ key: String) -> [String] {
      (job.at("status", "uncountedTerminatedPods", key)?.arrayValue ?? [])
        .compactMap(\.stringValue)
    }
    uncountedSucceeded = uids("succeeded")
    uncountedFailed = uids("failed")
    let succeeded = uncountedSucceeded.count { !tracked.contains($0) }
    let failed = uncountedFailed.count { !tracked.contains($0) }
    uncountedSucceeded.removeAll { !tracked.contains($0) }
    uncountedFailed.removeAll { !tracked.contains($0) }
    add("succeeded", succeeded)
    add("failed", failed)
    write()
  }

  var uncountedCount: Int { uncountedSucceeded.count + uncountedFailed.count }

  private func count(_ key: String) -> Int { Int(count: status[key]?.intValue ?? 0) }

  private mutating func add(_ key: String, _ more: Int) {
    if more > 0 { status[key] = JSONValue(count(key) + more) }
  }

  mutating func succeeded(_ uid: String) {
    guard !uncountedSucceeded.contains(uid) else { return }
    uncountedSucceeded.append(uid)
    write()
  }

  mutating func failed(_ uid: String) {
    guard !uncountedFailed.contains(uid) else { return }
    uncountedFailed.append(uid)
    write()
  }

  private mutating func write() {
    var uncounted: JSONValue = [:]
    for (key, uids) in [("succeeded", uncountedSucceeded), ("failed", uncountedFailed)]
    where !uids.isEmpty {
      uncounted[key] = .array(uids.map { .string($0) })
    }
    status["uncountedTerminatedPods"] = uncounted
  }

  /// How many have succeeded and failed, with those of `pods` that are not counted yet.
  func with(_ pods: [JobPod], isIndexed: Bool, _ indexes: CompletionIndexes) -> (
    succeeded: Int, failed: Int
  ) {
    let (knownSucceeded, knownFailed) = (Set(uncountedSucceeded), Set(uncountedFailed))
    let failed = pods.count {
      $0.hasFailed && !knownFailed.contains($0.uid) && $0.verdict.action != .ignore
    }
    let succeeded = pods.count { $0.hasSucceeded && !knownSucceeded.contains($0.uid) }
    return (
      isIndexed ? indexes.count : count("succeeded") + uncountedSucceeded.count + succeeded,
      count("failed") + uncountedFailed.count + failed
    )
  }
}
