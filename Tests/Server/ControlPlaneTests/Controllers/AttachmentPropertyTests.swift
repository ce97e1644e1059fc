import Testing

@testable import ControllerFixtures

/// Safety and progress of the attach and detach controller under faults.
@Suite struct AttachmentPropertyTests {
  private static let steps: Int = 800

  /// Exclusivity holds even without fencing, so it does not rest on the leader election.
  @Test(arguments: [true, false])
  func aVolumeIsOnOneNodeAndFollowsItsPod(isFenced: Bool) async throws {
    try await AttachmentFixtures.withServer { client, _ in
      var (mounts, rejections) = (0, 0)
      for seed in 0..<UInt64(20) {
        var world = AttachmentWorld(seed: seed, options: .init(isFenced: isFenced), server: client)
        await #expect(throws: Never.self, "seed \(seed)") { try await world.run(steps: Self.steps) }
        mounts += world.mountCount
        rejections += world.rejectionCount
      }
      #expect(mounts > 20 && rejections > 5, "the runs must reach the cases that they check")
    }
  }

  @Test(arguments: [
    (AttachmentWorld.Options(isLocked: false), AttachmentWorld.Violation.attachedTwice),
    (AttachmentWorld.Options(remembersWrites: false), .detachedWhileMounted),
  ])
  func aMissingGuardIsFound(options: AttachmentWorld.Options, expected: AttachmentWorld.Violation)
    async throws
  {
    try await AttachmentFixtures.withServer { client, _ in
      await #expect(throws: expected) {
        for seed in 0..<UInt64(300) {
          var world = AttachmentWorld(seed: seed, options: options, server: client)
          try await world.run(steps: Self.steps)
        }
      }
    }
  }
}
