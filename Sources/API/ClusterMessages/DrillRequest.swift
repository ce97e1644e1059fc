import JSONDocument

/// The body of `POST /taffrail/drill`, which makes a server kill or pause its own process.
public struct DrillRequest: Sendable, Hashable {
  public enum Fault: String, Sendable {
    /// SIGKILL.
    case kill
    /// SIGSTOP, and SIGCONT after `pauseMilliseconds`.
    case pause
  }

  public static let path: String = "/taffrail/drill"
  /// The time from the request to the fault, in which the response is sent.
  public static let delayMilliseconds: Int = 300
  /// The limits of `pauseMilliseconds`. Releases before 0.7.0 always take the lower one.
  public static let pauseRange: ClosedRange<Int> = 3_000...30_000
  /// Explains why a server rejects drills.
  public static let disabledMessage: String =
    "drills are disabled; set `drills: true` in the configuration and restart the servers"

  /// Guards against a load balancer that sends the request to another server.
  public var server: Int
  public var fault: Fault
  /// Within `pauseRange`. Slow servers need a longer pause to elect another leader.
  public let pauseMilliseconds: Int

  public init(server: Int, fault: Fault, pauseMilliseconds: Int = 0) {
    self.server = server
    self.fault = fault
    self.pauseMilliseconds = min(
      max(pauseMilliseconds, Self.pauseRange.lowerBound), Self.pauseRange.upperBound)
  }

  public var json: JSONValue {
    [
      "server": JSONValue(server), "fault": .string(fault.rawValue),
      "pauseMilliseconds": JSONValue(pauseMilliseconds),
    ]
  }
}
