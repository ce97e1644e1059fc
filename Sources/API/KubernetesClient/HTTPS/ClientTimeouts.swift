import AdaptiveTimeout
import NIOCore

/// The timeouts of one client that follow its server's response times. Pure.
struct ClientTimeouts: Sendable {
  /// A little more than a server allows for a TLS handshake.
  private static let longestDialSeconds: Int64 = 12
  /// The default timeout of a whole request.
  private static let longestSilenceSeconds: Int64 = 30

  /// For name resolution and TCP.
  var connect: AdaptiveTimeout
  /// For TLS.
  var handshake: AdaptiveTimeout
  /// For the next byte of a response.
  var silence: AdaptiveTimeout

  /// The arguments are the values on a healthy system.
  init(connectSeconds: Int64, handshakeSeconds: Int64, silenceSeconds: Int64) {
    func timeout(_ seconds: Int64, upTo limit: Int64) -> AdaptiveTimeout {
      AdaptiveTimeout(
        minimum: max(1, Int(seconds) * 1_000), maximum: Int(max(seconds, limit)) * 1_000)
    }
    connect = timeout(connectSeconds, upTo: Self.longestDialSeconds)
    handshake = timeout(handshakeSeconds, upTo: Self.longestDialSeconds)
    silence = timeout(silenceSeconds, upTo: Self.longestSilenceSeconds)
  }

  /// Records the time that a new connection took.
  mutating func connected(after duration: TimeAmount) {
    connect.observe(duration)
    handshake.observe(duration)
  }
}

extension AdaptiveTimeout {
  /// The value of a timeout in milliseconds.
  var amount: TimeAmount { .milliseconds(Int64(value)) }

  mutating func observe(_ duration: TimeAmount) { observe(Int(duration.nanoseconds / 1_000_000)) }
}
