/// Counts the succeeded pods of one PodGroup that count toward its `minCount`.
///
/// A controller that has `minCount` succeeded pods and no other member is an earlier run, such as
/// the last Job of a CronJob. Its pods do not count, so that the next run is a gang again.
struct SucceededMembers: Sendable {
  private struct Run {
    var active: Int = 0
    var succeeded: Int = 0
  }

  private(set) var count: Int = 0
  private var minCount: Int = .max
  /// By the controller's UID, which is empty for pods without a controller.
  private var runs: [String: Run] = [:]
  private var pods: [String: (controller: String, hasSucceeded: Bool)] = [:]

  var isEmpty: Bool { pods.isEmpty }

  mutating func setMinCount(_ new: Int) {
    guard new != minCount else { return }
    minCount = new
    count = runs.keys.reduce(0) { $0 + share(of: $1) }
  }

  /// Adds a member, which must not be present.
  mutating func insert(_ uid: String, controller: String, hasSucceeded: Bool) {
    pods[uid] = (controller, hasSucceeded)
    adjust(controller, hasSucceeded: hasSucceeded, by: 1)
  }

  mutating func remove(_ uid: String) {
    guard let pod = pods.removeValue(forKey: uid) else { return }
    adjust(pod.controller, hasSucceeded: pod.hasSucceeded, by: -1)
  }

  private mutating func adjust(_ controller: String, hasSucceeded: Bool, by change: Int) {
    count -= share(of: controller)
    var run = runs[controller] ?? Run()
    if hasSucceeded { run.succeeded += change } else { run.active += change }
    runs[controller] = run.active + run.succeeded == 0 ? nil : run
    count += share(of: controller)
  }

  private func share(of controller: String) -> Int {
    guard let run = runs[controller] else { return 0 }
    let isEarlierRun = !controller.isEmpty && run.active == 0 && run.succeeded >= minCount
    return isEarlierRun ? 0 : run.succeeded
  }
}
