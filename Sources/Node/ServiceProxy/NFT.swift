import ChildProcesses

/// Runs `nft`, which must be on the PATH or in /usr/sbin.
enum NFT {
  struct Failure: Error, CustomStringConvertible { var description: String }

  /// Applies a ruleset in one transaction.
  static func apply(_ text: String) async throws {
    try await withCheckedThrowingContinuation {
      (continuation: CheckedContinuation<Void, any Error>) in
      // Waiting for a process blocks.
      OwnThread.run {
        continuation.resume(with: Result { try run(text) })
      }
    }
  }

  private static func run(_ text: String) throws {
    let result = try ChildProcess.run(["nft", "-f", "-"], input: Array(text.utf8))
    guard result.exit == .exited(0) else {
      throw Failure(description: String(decoding: result.errors.prefix(2_000), as: UTF8.self))
    }
  }
}
