import Testing

/// A cluster that the tests of a suite can share.
protocol SharableCluster: Sendable {
  static func start() async throws -> Self
  func stop() async throws
}

private let sharedCluster: TaskLocal<(any SharableCluster)?> = TaskLocal(wrappedValue: nil)

extension SharableCluster {
  /// The cluster of the running test's suite.
  static var current: Self? { sharedCluster.get() as? Self }
}

/// Starts one cluster for all selected tests of a suite, and stops it after the last.
struct SharedCluster<Cluster: SharableCluster>: SuiteTrait, TestScoping {
  func provideScope(
    for test: Test, testCase: Test.Case?, performing body: @Sendable () async throws -> Void
  ) async throws {
    let cluster = try await Cluster.start()
    do {
      try await sharedCluster.withValue(cluster) { try await body() }
    } catch {
      try await cluster.stop()
      throw error
    }
    try await cluster.stop()
  }
}
