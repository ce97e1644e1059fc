import Glibc
import Testing

extension Trait where Self == ConditionTrait {
  /// Enables a suite only under `tools/testing/run.py`, which gives it a process and a network
  /// namespace, and runs its tests one at a time. List it first, so that its reason is reported.
  static var needsRunner: ConditionTrait {
    .enabled(
      if: getenv("TAFFRAIL_TEST_RUNNER").map { String(cString: $0) } == "1",
      "needs the isolation of the test runner: run tools/test --all")
  }
}

/// Limits plain `swift test` to one test per core, and to four.
///
/// By default, Swift Testing starts all tests at once. Those that compute then occupy the
/// cooperative threads until the requests and leases of the others expire. It reads the variable
/// before any test code runs, so the loader calls this function. `tools/test` sets its own limit.
@section(".init_array") @used
private let limitParallelTests: @convention(c) () -> Void = {
  let width = min(max(sysconf(Int32(_SC_NPROCESSORS_ONLN)), 1), 4)
  setenv("SWT_EXPERIMENTAL_MAXIMUM_PARALLELIZATION_WIDTH", String(width), 0)
}
