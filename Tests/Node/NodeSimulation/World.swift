import Foundation
import Raft

/// The kinds of injected faults. Each seed enables a subset, so that frequent faults do not mask
/// rare combinations.
enum Fault: CaseIterable, Sendable {
  case runtimeErrors, runtimeDelays, pluginErrors, pluginDelays, pluginRestarts
  case apiErrors, apiOutages, watchLag
  case crashes, kubeletRestarts, reboots, stalls
}

/// Everything outside the kubelet in one run.
///
/// The fakes run in their caller's task, so a call ends with the kubelet that made it, either
/// before or after its effect.
///
/// Sendable because `SimulatedExecutor` runs every task on one thread.
final class World: @unchecked Sendable {
  let executor: SimulatedExecutor = .shared
  /// The directory that holds all files of the run.
  let directory: String
  let enabledFaults: [Fault]
  let runtimeTraits: [RuntimeTrait]
  /// The faults that are still injected.
  var faults: Set<Fault>
  /// The first violated invariant.
  private(set) var failure: String?
  /// Every pod that was created, by UID.
  var pods: [String: PodHistory] = [:]

  private(set) lazy var api: FakeAPI = FakeAPI(world: self)
  private(set) lazy var runtime: FakeRuntime = FakeRuntime(world: self)
  private(set) lazy var driver: FakeCSIDriver = FakeCSIDriver(world: self)
  private(set) lazy var devices: FakeDevicePlugin = FakeDevicePlugin(world: self)
  private(set) lazy var firewall: FakeFirewall = FakeFirewall(world: self)
  private(set) lazy var host: SimulatedHost = SimulatedHost(world: self)
  var invariants: Invariants { Invariants(world: self) }

  private let isTracing: Bool
  private var random: SplitMix64

  init(seed: UInt64, directory: String, isTracing: Bool) {
    var random = SplitMix64(seed: seed, stream: 2)
    // Without other faults, a restart during an outage has a deadline.
    enabledFaults =
      random.next(below: 8) == 0
      ? [.apiOutages] : Fault.allCases.filter { _ in random.next(below: 2) == 0 }
    faults = Set(enabledFaults)
    runtimeTraits = RuntimeTrait.chosen(seed: seed)
    (self.random, self.directory, self.isTracing) = (random, directory, isTracing)
  }

  var now: Duration { executor.now }

  func trace(_ line: @autoclosure () -> String) {
    guard isTracing else { return }
    let text = line().replacingOccurrences(of: directory, with: "")
    print(String(format: "%11.6f ", now / .seconds(1)) + text)
    // A crash keeps the trace up to it.
    fflush(nil)
  }

  func require(_ holds: Bool, _ violation: @autoclosure () -> String) {
    guard !holds, failure == nil else { return }
    failure = violation().replacingOccurrences(of: directory, with: "")
    trace("VIOLATION: \(violation())")
  }

  func chance(percent: Int) -> Bool { random.next(below: 100) < percent }

  func injects(_ fault: Fault, percent: Int) -> Bool {
    faults.contains(fault) && chance(percent: percent)
  }

  func duration(milliseconds range: Range<Int>) -> Duration {
    .milliseconds(range.lowerBound + random.next(below: range.count))
  }

  /// Schedules work that outlives the kubelet.
  func after(_ delay: Duration, _ body: @escaping () -> Void) {
    executor.within(0) { executor.after(delay, body) }
  }

  /// Carries out a remote call with latency and faults.
  ///
  /// - Parameters:
  ///   - write: The name of a call that changes something. The kubelet may crash right after it.
  ///   - failures: The errors to inject before and after the effect.
  func call<Response>(
    write: String?, errors: Fault, delays: Fault, failures: (before: any Error, after: any Error),
    _ effect: () async throws -> Response
  ) async throws -> Response {
    try await transmit(write, errors, delays, failures.before)
    let response = try await effect()
    if write != nil, injects(.kubeletRestarts, percent: 1) { host.restartKubelet(cancels: false) }
    try await transmit(write, errors, delays, failures.after)
    return response
  }

  private func transmit(
    _ write: String?, _ errors: Fault, _ delays: Fault, _ error: any Error
  ) async throws {
    let percent = write == nil ? 1 : 5
    try await Task.sleep(
      for: duration(milliseconds: injects(delays, percent: percent) ? 100..<6_000 : 0..<10))
    guard injects(errors, percent: percent) else { return }
    if let write { trace("fault: \(write): \(error)") }
    throw error
  }
}
