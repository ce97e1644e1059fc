/// The kind of join that a machine needs, from its files and a server's verdict. Pure.
enum JoinAction: Sendable, Hashable {
  /// Creates the machine's first enrollment.
  case enroll
  /// Keeps the enrollment; see `RepairPlan`.
  case repair
  /// Replaces an enrollment for which the machine may not act; see `ReenrollmentPlan`.
  case reenroll(after: HostStanding)

  enum Files: Sendable, Hashable {
    case absent
    /// Those of a host that has lost its description.
    case incomplete
    /// - Parameter isInterrupted: Whether a re-enrollment has staged a new secret.
    case host(HostStanding, isInterrupted: Bool)

    /// Whether a server can overrule the files. After an interrupted re-enrollment it may already
    /// accept the new secret, which is no reason to keep the former files.
    var needsVerdict: Bool {
      guard case .host(let standing, let isInterrupted) = self else { return false }
      return standing == .enrolled || standing == .disowned && !isInterrupted
    }
  }

  /// - Parameter verdict: The server's answer if `files` needs one; nil if it cannot tell.
  init(_ files: Files, verdict: HostStanding?) {
    switch files {
    case .absent: self = .enroll
    case .incomplete: self = .repair
    case .host(let recorded, _):
      let standing = files.needsVerdict ? verdict ?? recorded : recorded
      self = standing == .enrolled ? .repair : .reenroll(after: standing)
    }
  }
}
