import ClusterChecks
import KubernetesCore
import Testing

/// Tables of the findings about CronJobs that start no Jobs. The state's time is 08:00 UTC.
struct ScheduleTests {
  private static let hourly: String = "schedule: '0 * * * *'"

  private static func time(_ minutes: Int64) -> String {
    "'\(Timestamp(milliseconds: 1_800_000_000_000 + minutes * 60_000).rfc3339())'"
  }

  private func cronJob(_ spec: String, metadata: String = "", status: String) -> String {
    """
    kind: CronJob, metadata: {name: web, \(metadata)}, status: {\(status)}, spec: {\(spec),
      jobTemplate: {spec: {template: {spec: {containers: [{name: a, image: a}]}}}}}
    """
  }

  private func lease(acquired: Int64 = -9_000, renewed: Int64 = 0) -> String {
    let times = [acquired, renewed].map { Self.time($0).replacing("Z", with: ".000000Z") }
    return """
      apiVersion: coordination.k8s.io/v1, kind: Lease,
        metadata: {name: kube-controller-manager, namespace: kube-system},
        spec: {acquireTime: \(times[0]), renewTime: \(times[1])}
      """
  }

  private func findings(_ texts: [String], _ kind: Finding.Kind = .scheduleStalled) throws
    -> [Finding]
  {
    try Checks.findings(in: VerdictTests.state(texts)).filter { $0.kind == kind }
  }

  @Test(
    arguments: [
      (hourly, 60, true), (hourly, 500_000, true), (hourly, 30, false), (hourly, 0, false),
      ("schedule: '* * * * *'", 1, false), ("schedule: '* * * * *'", 6, true),
      ("schedule: '@every 1h'", 30, false), ("schedule: '@every 1h'", 90, true),
      ("\(hourly), suspend: true", 600, false),
      ("\(hourly), startingDeadlineSeconds: 9", 600, true),
      ("schedule: '0 9 * * *'", 120, true),
      ("schedule: '0 9 * * *', timeZone: Asia/Tokyo", 120, false),
      ("schedule: '0 0 31 2 *'", 600, false), ("schedule: x", 600, false),
    ] as [(String, Int64, Bool)])
  func aFutureTimeCountsIfItSkipsARun(spec: String, minutes: Int64, isStalled: Bool) throws {
    let time = Self.time(minutes)
    for object in [
      cronJob(spec, status: "lastScheduleTime: \(time)"),
      cronJob(spec, metadata: "creationTimestamp: \(time)", status: ""),
    ] {
      #expect(try findings([object]).map(\.severity) == (isStalled ? [.harm] : []))
    }
  }

  @Test func theAdvisedPatchAlsoOverridesAFutureCreation() throws {
    let created = "creationTimestamp: \(Self.time(600))"
    let finding = try #require(
      findings([cronJob(Self.hourly, metadata: created, status: "")]).first)
    #expect(finding.message.hasSuffix(#"'{"status":{"lastScheduleTime":"2027-01-15T08:00:00Z"}}'"#))
    let status = "lastScheduleTime: \(Self.time(0))"
    #expect(try findings([cronJob(Self.hourly, metadata: created, status: status)]).isEmpty)
  }

  @Test(
    arguments: [
      ("", "", -60, nil), ("", "", -120, .harm), ("suspend: true", "", -600, nil),
      ("concurrencyPolicy: Forbid", "active: [{}]", -600, nil),
      ("concurrencyPolicy: Forbid", "lastSuccessfulTime: \(time(-5))", -600, nil),
      ("concurrencyPolicy: Allow", "active: [{}]", -600, .harm),
      ("startingDeadlineSeconds: 9", "", -120, nil),
      ("startingDeadlineSeconds: 9", "", -180, .warning), ("timeZone: No/Where", "", -600, nil),
    ] as [(String, String, Int64, Finding.Severity?)])
  func aRunIsOverdue(spec: String, status: String, last: Int64, expected: Finding.Severity?) throws
  {
    let object = cronJob(
      Self.hourly + (spec.isEmpty ? "" : ", \(spec)"),
      status: "lastScheduleTime: \(Self.time(last)), \(status)")
    #expect(try findings([object, lease()]).map(\.severity) == (expected.map { [$0] } ?? []))
  }

  @Test func onlyARunningControllerCanBeLate() throws {
    let object = cronJob(Self.hourly, status: "lastScheduleTime: \(Self.time(-600))")
    for leases in [[], [lease(renewed: -590)], [lease(acquired: -1)]] {
      #expect(try findings([object] + leases).isEmpty)
    }
  }

  @Test(arguments: [(-30, false), (-300, true), (900, true)] as [(Int64, Bool)])
  func runsBeforeAnEditWereNotDue(edited: Int64, isStalled: Bool) throws {
    let object = cronJob(
      Self.hourly, metadata: "generation: 2, managedFields: [{time: \(Self.time(edited))}]",
      status: "lastScheduleTime: \(Self.time(-600))")
    #expect(try findings([object, lease()]).isEmpty == !isStalled)
  }

  @Test func aSuccessInTheFutureHidesNoFailure() throws {
    let jobs = [("Complete", 600), ("Failed", -5)].map { (end: String, minutes: Int64) in
      """
      kind: Job, status: {conditions: [{type: \(end), status: 'True'}]},
        metadata: {name: web-\(end.lowercased()), creationTimestamp: \(Self.time(minutes)),
          ownerReferences: [{apiVersion: batch/v1, kind: CronJob, name: web, controller: true}]}
      """
    }
    let object = cronJob(Self.hourly, status: "lastSuccessfulTime: \(Self.time(601))")
    #expect(try findings([object] + jobs, .jobFailed).count == 1)
  }
}
