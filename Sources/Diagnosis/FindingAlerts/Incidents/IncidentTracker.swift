import ClusterChecks

/// Turns successive results of the checks into incidents that open and close. Pure.
struct IncidentTracker: Sendable {
  /// Facts about the present state. Each is asked only where it decides.
  struct Context {
    /// Whether a finding may end when pods that are starting become ready.
    var awaitsPods: (Finding) -> Bool = { _ in false }
    /// Whether the absence of an earlier finding shows that its fault has ended.
    var hasEnded: (Finding) -> Bool = { _ in true }
  }

  private struct Wait: Sendable {
    var since: Incident.Moment
    /// The last time at which it awaited pods. Endpoints follow their readiness with a delay.
    var excusedAt: Int64?
  }

  /// The milliseconds that starting pods get, after which the checks report the pods themselves.
  static let startupPatience: Int64 = 300_000
  /// For this long, any further fault of an incident's objects or cause is a part of it.
  private static let spread: Int64 = 600_000
  /// The time that an operator may take to report the failure of its pods.
  private static let operatorDeadline: Int64 = 1_800_000
  /// The time that statuses take to show a fault which the checks have predicted.
  private static let statusLag: Int64 = 30_000
  /// A fault that has come back within this time must stay away `relapseFactor` times as long.
  private static let relapseWindow: Int64 = 3_600_000
  private static let relapseFactor: Int64 = 10
  private static let closedLimit: Int = 200
  /// Beyond this number, an incident forgets the findings that have ended.
  private static let findingLimit: Int = 200

  private(set) var open: [Incident]
  /// Oldest first.
  private(set) var closed: [Incident]
  private let patience: Patience
  private var waits: [Finding.Identity: Wait] = [:]

  init(patience: Patience, open: [Incident] = [], closed: [Incident] = []) {
    (self.patience, self.open, self.closed) = (patience, open, closed)
  }

  /// Returns the incidents that have closed, and candidates, which the caller passes to `add`.
  mutating func update(
    _ findings: [Finding], at now: Incident.Moment, _ context: Context = Context()
  )
    -> (closed: [Incident], candidates: [Incident])
  {
    let known = Set(open.flatMap { $0.findings.map(\.identity) })
    let fresh = findings.filter { !known.contains($0.identity) }
    let due = wait(for: fresh, at: now, context)
    let candidates = due.isEmpty ? [] : place(fresh, due: due, among: findings, at: now)
    return (close(without: Set(findings.map(\.identity)), at: now, context), candidates)
  }

  /// Opens the candidates, except those with the cause of an open incident, which join it.
  mutating func add(_ candidates: [Incident]) -> [Incident] {
    let count = open.count
    for var incident in candidates {
      if incident.cause != nil,
        let index = open.firstIndex(where: {
          $0.cause == incident.cause && incident.opened.time - $0.opened.time < Self.spread
            && !Self.hides($0, incident.findings, at: incident.opened)
        })
      {
        open[index].findings += incident.findings
        continue
      }
      incident.hasRelapsed = closed.contains {
        $0.root.isSameFault(as: incident.root) && $0.cause == incident.cause
          && incident.start.time - ($0.end?.time ?? 0) < Self.relapseWindow
      }
      open.append(incident)
    }
    return Array(open[count...])
  }

  /// Returns the faults that have lasted long enough.
  private mutating func wait(for fresh: [Finding], at now: Incident.Moment, _ context: Context)
    -> Set<Finding.Identity>
  {
    let earlier = waits
    waits = [:]
    let due = fresh.filter { finding in
      var wait = earlier[finding.identity] ?? Wait(since: now)
      defer { waits[finding.identity] = wait }
      if now.time - wait.since.time < Self.startupPatience, context.awaitsPods(finding) {
        wait.excusedAt = now.time
        return false
      }
      return now.time - (wait.excusedAt ?? wait.since.time) >= patience.fault
    }
    return Set(due.map(\.identity))
  }

  /// Adds each group of new findings to the incident that explains it, and returns the others.
  private mutating func place(
    _ fresh: [Finding], due: Set<Finding.Identity>, among all: [Finding], at now: Incident.Moment
  ) -> [Incident] {
    let roots = FaultRoots(present: all, earlier: open.map(\.root))
    let groups = Dictionary(grouping: fresh, by: roots.root).sorted { $0.key < $1.key }
    var related: [Subject: Int] = [:]
    for (index, incident) in open.enumerated() {
      for finding in incident.findings { related[roots.root(of: finding)] = index }
    }
    return groups.compactMap { subject, members in
      guard members.contains(where: { due.contains($0.identity) }) else { return nil }
      let members = members.sorted(by: Finding.isOrdered)
      let own = members.filter { $0.subject == subject || $0.missing?.object == subject }
      if let index = related[subject], Self.continues(open[index], with: own, at: now),
        !Self.hides(open[index], members, at: now)
      {
        open[index].findings += members
        return nil
      }
      let starts = members.compactMap { waits[$0.identity]?.since }
      return Incident(
        root: own.first { !$0.isSymptom } ?? own.first ?? members.first(where: \.isSymptom)
          ?? members[0], findings: members,
        start: starts.min { $0.time < $1.time } ?? now, opened: now)
    }
  }

  /// Whether an incident would keep a later, worse effect from being posted.
  private static func hides(_ incident: Incident, _ new: [Finding], at now: Incident.Moment) -> Bool
  {
    Impact(of: new).rawValue > Impact(of: incident.findings).rawValue
      && now.time - incident.opened.time > statusLag
  }

  /// Whether new findings at the root of an incident are a part of it, and no second fault.
  private static func continues(_ incident: Incident, with own: [Finding], at now: Incident.Moment)
    -> Bool
  {
    let age = now.time - incident.opened.time
    if own.isEmpty { return true }
    if own.allSatisfy({ $0.kind == .statusFailed }) { return age < operatorDeadline }
    let isWider = own.contains {
      $0.subject.namespace.isEmpty && $0.subject != incident.root.subject
    }
    return !isWider && age < spread
  }

  private mutating func close(
    without present: Set<Finding.Identity>, at now: Incident.Moment, _ context: Context
  ) -> [Incident] {
    var ended: [Incident] = []
    open = open.compactMap { [patience] incident in
      var incident = incident
      let lasting = incident.findings.filter { present.contains($0.identity) }
      guard lasting.isEmpty else {
        if incident.findings.count > Self.findingLimit { incident.findings = lasting }
        if incident.end.take() != nil { incident.hasRelapsed = true }
        return incident
      }
      guard incident.findings.allSatisfy(context.hasEnded) else {
        incident.end = nil
        return incident
      }
      let end = incident.end ?? now
      incident.end = end
      guard
        (now.time - end.time) / (incident.hasRelapsed ? Self.relapseFactor : 1) >= patience.recovery
      else { return incident }
      ended.append(incident)
      return nil
    }
    if !ended.isEmpty { closed = (closed + ended).suffix(Self.closedLimit) }
    return ended
  }
}

/// The milliseconds for which a fault must last, and must stay away.
public struct Patience: Sendable {
  let fault: Int64
  let recovery: Int64

  /// - Parameter milliseconds: Both times; nil for the defaults.
  public init(milliseconds: Int64? = nil) {
    (fault, recovery) = (milliseconds ?? 10_000, milliseconds ?? 60_000)
  }
}
