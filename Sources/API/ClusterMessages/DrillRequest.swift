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
  public static let pauseMilliseconds: Int = 3_000
  /// Explains why a server rejects drills.
  public static let disabledMessage: String =
    "drills are disabled; set `drills: true` in the configuration and restart the servers"

  /// Guards against a load balancer that sends the request to another server.
  public var server: Int
  public var fault: Fault

  public init(server: Int, fault: Fault) {
    self.server = server
    self.fault = fault
  }

  public var json: JSONValue { ["server": JSONValue(server), "fault": .string(fault.rawValue)] }
}
