import KubernetesCore
import Logging

/// Prepares the ResourceClaims of pods, and unprepares each after its last pod.
///
/// A claim has one operation at a time. Calls for one pod must not overlap.
actor ClaimManager {
  typealias Fetch =
    @Sendable (_ namespace: String, _ name: String) async throws ->
    ResourceV1.ResourceClaim

  private let checkpoints: PodCheckpoints<[ClaimRecord]>
  private let drivers: DRADrivers
  private let fetch: Fetch
  private let findPod: @Sendable (_ uid: String) -> PodSpecification?
  /// By pod UID.
  private var records: [String: [ClaimRecord]]
  /// Pods whose checkpoint is lost, until their claims are read from the API again.
  private var corrupt: Set<String>
  /// The devices of the claims that this kubelet run has prepared, by claim UID. After a restart a
  /// claim is prepared again for its next sandbox, because a reboot may have undone it.
  private var prepared: [String: [ClaimRecord.Device]] = [:]
  /// The UIDs of the claims with an operation in flight.
  private var busy: Set<String> = []
  /// At most one per pod.
  private var waiters: [CheckedContinuation<Void, Never>] = []

  /// Reads the checkpoints of an earlier run.
  init(
    podsDirectory: String, drivers: DRADrivers, logger: Logger, fetch: @escaping Fetch,
    findPod: @escaping @Sendable (_ uid: String) -> PodSpecification?
  ) {
    checkpoints = PodCheckpoints(
      podsDirectory: podsDirectory, fileName: "claims.checkpoint", logger: logger)
    (self.drivers, self.fetch, self.findPod) = (drivers, fetch, findPod)
    let saved = checkpoints.load()
    (records, corrupt) = (saved.values, saved.corrupt)
  }

  func holdsClaims(_ uid: String) -> Bool { records[uid] != nil || corrupt.contains(uid) }

  func records(of uid: String) -> [ClaimRecord] { records[uid] ?? [] }

  /// Returns when all claims of a pod are prepared.
  func prepare(_ pod: CoreV1.Pod, report: @escaping DeviceCall.Reporter) async throws {
    let uid = pod.metadata.uid
    var claims: [ClaimRecord] = []
    for reference in try PodClaims(pod: pod).references() {
      do {
        let claim = try await fetch(pod.metadata.namespace, reference.name)
        claims.append(try PodClaims(pod: pod).record(of: claim, for: reference))
      } catch let status as APIStatus {
        throw DeviceError("cannot get ResourceClaim \(reference.name): \(status.message)")
      }
    }
    guard !claims.isEmpty else { return }
    // Before anything is recorded, so that a pod whose driver never came can be deleted.
    let batches = try await batches(of: claims)
    await lock(claims, report: report)
    defer { unlock(claims) }
    try checkForPredecessors(of: claims)
    if records[uid]?.map(\.uid) != claims.map(\.uid) { try await save(claims, of: uid) }
    var devices: [String: [ClaimRecord.Device]] = [:]
    for (client, batch) in batches {
      let due = batch.filter { prepared[$0.uid] == nil }
      guard !due.isEmpty else { continue }
      let results = try await client.prepare(due, report: report)
      for claim in due { devices[claim.uid, default: []] += results[claim.uid] ?? [] }
    }
    for index in claims.indices {
      claims[index].devices = prepared[claims[index].uid] ?? devices[claims[index].uid] ?? []
      prepared[claims[index].uid] = claims[index].devices
    }
    try await save(claims, of: uid)
  }

  /// Returns the CDI devices of a container, and prepares its claims if they are not.
  func cdiDevices(
    for container: CoreV1.Container, of pod: CoreV1.Pod, report: @escaping DeviceCall.Reporter
  ) async throws -> [String] {
    let uses = PodClaims(pod: pod).uses(of: container)
    func record(for use: PodClaims.Use) -> ClaimRecord? {
      records(of: pod.metadata.uid).first { $0.name == use.claim }
    }
    if uses.contains(where: { record(for: $0)?.devices == nil }) {
      try await prepare(pod, report: report)
    }
    return uses.flatMap { record(for: $0)?.devices(for: $0.request) ?? [] }.flatMap(\.cdiDevices)
  }

  /// Unprepares the claims that only this pod uses. Its containers must have stopped.
  func release(_ uid: String, report: @escaping DeviceCall.Reporter) async throws {
    guard holdsClaims(uid) else { return }
    try await recoverCorruptRecords()
    var claims = records(of: uid)
    await lock(claims, report: report)
    defer { unlock(claims) }
    let shared = Set(records.filter { $0.key != uid }.values.joined().map(\.uid))
    let due = claims.filter { !shared.contains($0.uid) }
    if due.contains(where: { $0.devices != nil }) {
      // A failed or interrupted call may have undone a part.
      for index in claims.indices { claims[index].devices = nil }
      records[uid] = claims
      // A full disk must not keep a pod from being deleted.
      try? await checkpoints.save(claims, of: uid)
    }
    for claim in due { prepared[claim.uid] = nil }
    for (client, batch) in try await batches(of: due) {
      try await client.unprepare(batch, report: report)
    }
    try await checkpoints.remove(of: uid)
    records[uid] = nil
    corrupt.remove(uid)
  }

  private func save(_ claims: [ClaimRecord], of uid: String) async throws {
    try await checkpoints.save(claims, of: uid)
    records[uid] = claims
    corrupt.remove(uid)
  }

  /// Groups claims by driver.
  private func batches(of claims: [ClaimRecord]) async throws -> [(DRAClient, [ClaimRecord])] {
    var batches: [(DRAClient, [ClaimRecord])] = []
    for driver in Set(claims.flatMap(\.drivers)).sorted() {
      let client = try await drivers.client(of: driver)
      batches.append((client, claims.filter { $0.drivers.contains(driver) }))
    }
    return batches
  }

  private func checkForPredecessors(of claims: [ClaimRecord]) throws(DeviceError) {
    for old in records.values.joined()
    where claims.contains(where: {
      $0.name == old.name && $0.namespace == old.namespace && $0.uid != old.uid
    }) {
      throw DeviceError(
        "an earlier ResourceClaim named \(old.name) (UID \(old.uid)) is not unprepared yet")
    }
  }

  /// Rebuilds lost records from the API, which keeps a claim reserved while its pod is active.
  private func recoverCorruptRecords() async throws {
    for uid in corrupt {
      guard let pod = findPod(uid)?.view else { continue }
      var claims: [ClaimRecord] = []
      for reference in (try? PodClaims(pod: pod).references()) ?? [] {
        do {
          let claim = try await fetch(pod.metadata.namespace, reference.name)
          claims += [try? PodClaims(pod: pod).record(of: claim, for: reference)].compactMap { $0 }
        } catch let status as APIStatus where status.code == 404 {
          continue
        }
      }
      if corrupt.remove(uid) != nil { records[uid] = claims }
    }
  }

  private func lock(_ claims: [ClaimRecord], report: @escaping DeviceCall.Reporter) async {
    let notice = claims.first { busy.contains($0.uid) }.map {
      DeviceCall.notice(
        "Waiting for another pod's call to the DRA driver of ResourceClaim \($0.name)", to: report)
    }
    defer { notice?.cancel() }
    while claims.contains(where: { busy.contains($0.uid) }) {
      await withCheckedContinuation { waiters.append($0) }
    }
    busy.formUnion(claims.map(\.uid))
  }

  private func unlock(_ claims: [ClaimRecord]) {
    busy.subtract(claims.map(\.uid))
    for waiter in exchange(&waiters, with: []) { waiter.resume() }
  }
}
