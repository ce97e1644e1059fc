import Foundation

/// Decides when certificates are renewed. Pure: every decision is a function of wall-clock times,
/// so a suspend or a clock jump has the same effect as the passage of time.
public enum RenewalPolicy {
  /// The lifetime of leaf certificates unless one is configured: 365 days.
  public static let defaultLifetimeSeconds: Int = 365 * 86400
  /// The lifetime of a CA certificate: 10 years.
  static let authorityLifetimeSeconds: Int = 10 * 365 * 86400
  /// How far `notBefore` precedes the time of issue, to tolerate clock skew.
  public static let backdateSeconds: Int = 300
  /// Describes the values that `lifetimeSeconds(parsing:)` accepts.
  public static let expectedLifetime: String = "a duration from 10s to 1825d, such as 12h or 90d"

  /// Parses a leaf lifetime. The maximum is the time that a CA has left when it is renewed, so no
  /// leaf outlives its CA.
  public static func lifetimeSeconds(parsing text: String) -> Int? {
    Quantity.seconds(text).flatMap { (10...authorityLifetimeSeconds / 2).contains($0) ? $0 : nil }
  }

  /// Returns whether a certificate must be reissued: half of its lifetime has passed, it is not yet
  /// valid because the clock went back, or it was issued for longer than `lifetimeSeconds`.
  static func isDue(notBefore: Date, notAfter: Date, lifetimeSeconds: Int, now: Date) -> Bool {
    let lifetime = notAfter.timeIntervalSince(notBefore) - TimeInterval(backdateSeconds)
    // Certificates store whole seconds, hence the tolerance.
    return now < notBefore || notAfter.timeIntervalSince(now) <= max(lifetime, 0) / 2
      || lifetime > TimeInterval(lifetimeSeconds + 1)
  }

  /// Returns the new validity of a CA certificate that is not yet valid or has half of a lifetime
  /// left; nil otherwise. It only widens, so a CA renewed under a wrong clock stays valid for the
  /// hosts and pods that copy it.
  static func authorityValidity(notBefore: Date, notAfter: Date, now: Date) -> ClosedRange<Date>? {
    let lifetime = TimeInterval(authorityLifetimeSeconds)
    guard now < notBefore || notAfter.timeIntervalSince(now) <= lifetime / 2 else { return nil }
    return min(notBefore, now - TimeInterval(backdateSeconds))...max(notAfter, now + lifetime)
  }

  /// Returns whether the files must be examined again: twenty times per lifetime, at least once a
  /// minute, and after the clock went back.
  public static func isCheckDue(lastCheck: Date, lifetimeSeconds: Int, now: Date) -> Bool {
    now < lastCheck || now.timeIntervalSince(lastCheck) >= min(60, Double(lifetimeSeconds) / 20)
  }
}
