import Foundation

/// Table labels for benchmark results.
///
/// A result's name identifies it in `--json` output and matches it under `--compare`, so names
/// never change. Clearer wording is applied here, for display only.
enum BenchLabel {
  private static let wording: [(name: String, label: String)] = [
    ("create pods unlike each other", "create distinct pods"),
    (", each", ", response size"),
    (", an event", ", event size"),
    (", bytes", ", throughput"),
    (", the slowest", ", maximum"),
    ("informers' lists at once", "informers' concurrent lists"),
    ("memory grows at most by", "peak memory growth"),
    ("memory before it, for", "memory before the restart,"),
    ("memory of a server afterwards", "server memory after the run"),
    ("time in syncs of the leader's log", "leader log sync time"),
  ]

  /// Returns the label for the result named `name`.
  static func text(for name: String) -> String {
    wording.reduce(name) { $0.replacingOccurrences(of: $1.name, with: $1.label) }
  }
}
