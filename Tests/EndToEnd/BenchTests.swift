import Foundation
import Testing

@testable import ClusterHarness

extension ClusterTests {
  /// Every part of the measurements, as small as it can be, on the clusters that it starts.
  @Test
  func benchPrintsItsFigures() async throws {
    try await ServerProcess([
      "bench", "--seconds", "1", "--pods", "100", "--objects", "5000", "--failovers", "1",
    ]).completed().expect(
      "1 KB events, 1 writer, p50", "1 KB events, 64 writers, p99", "create, 32 clients, p50",
      "full list of 100 pods", "SIGKILL to first write", status: 0)
  }
}
