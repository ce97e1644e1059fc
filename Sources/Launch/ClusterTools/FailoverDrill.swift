import AdaptiveTimeout
import Foundation
import JSONDocument
import KubernetesClient
import Synchronization

/// Kills or stops the leader's process while writers and a watcher run, and proves that nothing was
/// lost and that reconciling resumes.
public struct FailoverDrill: Sendable {
  public enum Fault: Sendable {
    /// SIGKILL: the others' connections to it break.
    case kill
    /// SIGSTOP: it falls silent, and its connections stay; it goes on once reconciling has resumed.
    case silence

    var signal: Int32 { self == .kill ? SIGKILL : SIGSTOP }
    var done: String { self == .kill ? "killed" : "stopped" }
  }

  public struct Report: Sendable {
    /// Milliseconds since the kill, in order.
    public var timeline: [(label: String, milliseconds: Double)] = []
    /// From the signal to the end of the first write that was begun after it, through any of the
    /// other servers.
    public var failoverMilliseconds: Double = 0
    /// The pods of the Deployment that was scaled through the fault; nil without controllers.
    public var pods: (created: Int, bound: Int)?
    public var acknowledgedWrites = 0
    public var watchedEvents = 0
    /// What did not hold; empty when all did.
    public var violations: [String] = []
  }

  /// What a drill could not even begin with, or never saw.
  public struct Failure: Error, CustomStringConvertible {
    public var description: String

    package init(description: String) { self.description = description }
  }

  public var clients: ClusterClients
  /// Writers that create objects as fast as they are answered.
  public var writers: Int
  public var fault = Fault.kill
  /// Whether to wait for a supervisor to bring the killed server back.
  public var awaitsReturn: Bool
  /// The limit of each step on a fast cluster. `run` stretches it for a slow one.
  public var timeoutSeconds: Double = 30

  public init(
    clients: ClusterClients, writers: Int = 4, fault: Fault = .kill, awaitsReturn: Bool = true
  ) {
    self.clients = clients
    self.writers = writers
    self.fault = fault
    self.awaitsReturn = awaitsReturn
  }

  public func run(report progress: @escaping @Sendable (String) -> Void) async throws -> Report {
    let status = await clients.status()
    guard let leader = status.leader else {
      throw Failure(
        description: "no leader found; check `taffrail status`, or run"
          + " `taffrail up` to start the cluster")
    }
    let target = try LeaderFault(leader: leader, clients: clients)
    let namespace = "failover-\(String(UInt32.random(in: 0 ... .max), radix: 36))"
    let start = ContinuousClock.now
    _ = try await clients.endpoint.create(
      .namespaces, namespace: nil,
      object: ["apiVersion": "v1", "kind": "Namespace", "metadata": ["name": .string(namespace)]])
    let paced = paced(
      writeMilliseconds: max(
        status.slowestWriteMilliseconds, Int((.now - start) / .milliseconds(1))))
    do {
      let report = try await paced.drill(
        leader: leader, target: target, namespace: namespace, progress: progress)
      await paced.removeNamespace(namespace, progress: progress)
      return report
    } catch {
      await paced.removeNamespace(namespace, progress: progress)
      throw error
    }
  }

  /// Returns a drill whose steps each get the time of 40 writes, if that is longer than their limit.
  func paced(writeMilliseconds: Int) -> FailoverDrill {
    var write = AdaptiveTimeout(minimum: 1, maximum: 30_000)
    write.observe(writeMilliseconds)
    var drill = self
    drill.timeoutSeconds = max(timeoutSeconds, 20 * Double(write.value) / 1_000)
    return drill
  }

  private func drill(
    leader: ClusterStatus.Replica, target: LeaderFault, namespace: String,
    progress: @escaping @Sendable (String) -> Void
  ) async throws -> Report {
    let pid = leader.pid ?? 0
    let survivors = clients.servers.filter { $0.id != leader.id }
    var probed = survivors.compactMap { server in server.reachableClient.map { (server.id, $0) } }
    if probed.isEmpty, clients.source == .kubeconfig {
      progress(
        "note: no other server is directly reachable, so the times include the outage of "
          + clients.endpoint.configuration.server)
      probed = [(0, clients.endpoint)]
    }
    let workload = try await startWorkload(
      leader: leader.id, client: probed.first?.1 ?? clients.endpoint, namespace: namespace,
      progress: progress)
    defer { workload?.stop() }
    let record = DrillRecord()
    let start = try await clients.endpoint.list(
      .configMaps, namespace: namespace, options: ListOptions())
    let watcher = Task {
      await watch(namespace: namespace, from: start.resourceVersion, into: record)
    }
    let writing = (0..<writers).map { writer in
      Task { await write(writer: writer, namespace: namespace, into: record) }
    }
    defer {
      watcher.cancel()
      for task in writing { task.cancel() }
    }
    try await record.wait(timeoutSeconds: timeoutSeconds, for: "the writers to begin") {
      $0.acknowledged.count >= 20
    }
    progress("replica \(leader.id) is the leader (pid \(pid)); writing and watching")

    // The leader is creating and binding these pods when the fault occurs.
    try await workload?.scale()
    let killed = try await target.inject(fault, pauseMilliseconds: Int(timeoutSeconds * 1_000) / 10)
    record.state.withLock { $0.killed = killed }
    defer { if fault == .silence { target.resume() } }
    func since(_ moment: ContinuousClock.Instant) -> Double {
      Double((moment - killed).components.attoseconds) / 1e15
        + Double((moment - killed).components.seconds) * 1e3
    }
    var report = Report()
    var timeline = CausalTimeline()
    timeline.add(chain: [("\(fault.done) replica \(leader.id), pid \(pid)", 0)])
    let resuming = Task { try await workload?.resume() }
    defer { resuming.cancel() }
    let probes = probed.map { id, client in
      Task { await probe(client, id: id, namespace: namespace, into: record) }
    }
    defer { for probe in probes { probe.cancel() } }
    let observation = Task { await observe(survivors, oldLeader: Int64(leader.id), record) }
    defer { observation.cancel() }
    try await record.wait(timeoutSeconds: timeoutSeconds, for: "a write without the leader") {
      $0.firstWrite != nil
    }
    let seen = await observation.value
    let resumed = try await withTaskCancellationHandler {
      try await resuming.value
    } onCancel: {
      resuming.cancel()
    }
    var chain: [CausalTimeline.Event] = []
    if let noticed = seen.noticed {
      chain.append(("detected by replica \(noticed.id)", since(noticed.at)))
    }
    if let elected = seen.elected {
      chain.append(("new leader: replica \(elected.id), term \(elected.term)", since(elected.at)))
    }
    if let probe = record.state.withLock({ $0.firstWrite }) {
      report.failoverMilliseconds = since(min(probe, resumed?.scaled ?? probe))
      chain.append(("first write", report.failoverMilliseconds))
    }
    if let resumed {
      chain.append(("reconciling resumed: first new pod created", since(resumed.reconciled)))
      if let scheduled = resumed.scheduled {
        chain.append(("scheduling resumed", since(scheduled)))
      }
    }
    timeline.add(chain: chain)
    if fault == .silence { target.resume() }
    if awaitsReturn {
      let back = try await waitForReturn(of: leader, oldPid: pid)
      timeline.add(chain: [
        ("\(fault.done) replica back, pid \(back.pid)", since(back.answered)),
        ("\(fault.done) replica caught up", since(back.caughtUp)),
      ])
    }
    report.timeline = timeline.sorted
    record.state.withLock { $0.isStopping = true }
    for task in writing { await task.value }
    try await prove(namespace: namespace, record: record, report: &report)
    if let pods = try await workload?.verify() {
      report.pods = (pods.created, pods.bound)
      report.violations += pods.violations
    }
    return report
  }

  /// Lists what is there, and waits until the watcher has come to the same revision.
  private func prove(namespace: String, record: DrillRecord, report: inout Report) async throws {
    let list = try await retrying {
      try await clients.endpoint.list(.configMaps, namespace: namespace, options: ListOptions())
    }
    var listed: [String: UInt64] = [:]
    for item in list.items where item.at("metadata", "labels", "drill") != nil {
      if let name = item.at("metadata", "name")?.stringValue {
        listed[name] = UInt64(item.at("metadata", "resourceVersion")?.stringValue ?? "") ?? 0
      }
    }
    let last = listed.values.max() ?? 0
    // A watcher that misses the last event shows up as a violation, not as a hang.
    try? await record.wait(timeoutSeconds: timeoutSeconds / 3, for: "the watcher") {
      ($0.watched.last?.revision ?? 0) >= last
    }
    var check = DrillCheck()
    record.state.withLock { state in
      check.acknowledged = state.acknowledged
      check.watched = state.watched
    }
    check.listed = listed
    report.acknowledgedWrites = check.acknowledged.count
    report.watchedEvents = check.watched.count
    report.violations = check.violations
  }

  func retrying<Value: Sendable>(_ body: () async throws -> Value) async throws -> Value {
    let deadline = ContinuousClock.now + .seconds(timeoutSeconds)
    while true {
      do {
        return try await body()
      } catch {
        guard ContinuousClock.now < deadline else { throw error }
        try await Task.sleep(for: .milliseconds(20))
      }
    }
  }
}
