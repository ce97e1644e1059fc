/// The restarts of a server since its supervisor started, which the supervisor passes to it.
public struct ProcessRestarts: Sendable, Hashable {
  /// The environment variable that holds `text`.
  public static let variable: String = "TAFFRAIL_RESTARTS"
  /// The reason for a process that the kernel's OOM killer has ended.
  public static let outOfMemory: String = "killed for lack of memory"

  public var count: Int
  /// The time of the last exit, in seconds since 1970.
  public var lastSeconds: Int64
  /// How it ended, such as `exited with status 2`.
  public var lastReason: String

  public init(count: Int, lastSeconds: Int64, lastReason: String) {
    (self.count, self.lastSeconds, self.lastReason) = (count, lastSeconds, lastReason)
  }

  public init?(parsing text: String) {
    let words = text.split(separator: " ", maxSplits: 2)
    guard words.count == 3, let count = Int(words[0]), let seconds = Int64(words[1]) else {
      return nil
    }
    self.init(count: count, lastSeconds: seconds, lastReason: String(words[2]))
  }

  public var text: String { "\(count) \(lastSeconds) \(lastReason)" }
}
