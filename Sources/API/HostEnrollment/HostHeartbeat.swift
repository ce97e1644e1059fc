import ClusterConfiguration
import Foundation

/// One line of the response to `POST /taffrail/host/watch`. It replaces a worker's health checks,
/// and reports when the worker must sync.
public struct HostHeartbeat: Sendable, Hashable, Codable {
  /// The result of the server's `/readyz`, which includes a linearizable read.
  public var isReady: Bool
  /// The longest time until the next heartbeat.
  public var intervalMilliseconds: Int
  /// The server's clock.
  public var time: Date
  /// The server's place, without a signature.
  public var history: HistoryMark?
  /// The API addresses of the other servers that are ready, and share this server's cluster,
  /// history and time.
  public var peers: [String] = []
  public var hostCount: Int = 1
  /// The `version` of the view that a sync would return.
  public var viewVersion: String
  /// Whether the host's record or Node requires a sync.
  public var isSyncDue: Bool = false
  /// Nil unless the server is ready.
  public var mark: StoreMark?

  public init(isReady: Bool, intervalMilliseconds: Int, time: Date, viewVersion: String) {
    self.isReady = isReady
    self.intervalMilliseconds = intervalMilliseconds
    self.time = time
    self.viewVersion = viewVersion
  }

  /// Returns the encoding, with its newline.
  public func line() throws -> [UInt8] { try Wire.encode(self) + [UInt8(ascii: "\n")] }
}

extension ClusterView {
  /// Returns a digest that is equal on all servers with this view. Only servers compute it.
  public func version() throws -> String { String(Secrets.hash(try Wire.encode(self)).prefix(16)) }
}
