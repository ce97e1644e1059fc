import CEL
import JSONDocument
import KubernetesCore

/// Chooses devices for claims on one node: all of them, or none. Pure.
struct DeviceAllocator {
  /// Upstream's bound for the devices of a claim.
  static let maximumDevices = 32
  /// After so many steps in vain the node counts as full: the ways to combine devices are without number.
  static let maximumSteps = 20_000

  struct Claim: Sendable {
    var requests: [[DeviceRequest]]
    var constraints: [DeviceConstraint]

    init(_ claim: JSONValue, classes: [String: DeviceClass]) {
      requests = DeviceRequest.all(of: claim, classes: classes)
      constraints = (claim.at("spec", "devices", "constraints")?.arrayValue ?? [])
        .map { DeviceConstraint($0) }
    }
  }

  private let claims: [Claim]
  private let devices: [OfferedDevice]
  private let isComplete: Bool
  private var taken: Set<DeviceID>
  /// What is left of the counters, by pool.
  private var counters: [DevicePool.Name: [[String]: Quantity]] = [:]
  private var chosen: [[ChosenDevice]]
  private var steps = 0

  init(_ claims: [Claim], pools: [DevicePool], taken: Set<DeviceID>, node: SchedulingNode) {
    self.claims = claims
    self.taken = taken
    chosen = claims.map { _ in [] }
    var devices: [OfferedDevice] = []
    var isComplete = true
    for pool in pools {
      let reachable = pool.slices.flatMap(\.devices).filter { $0.place.reaches(node) }
      guard !reachable.isEmpty, pool.isValid else { continue }
      devices += reachable
      isComplete = isComplete && pool.isComplete
      var left: [[String]: Quantity] = [:]
      for slice in pool.slices { left.merge(slice.counters) { $1 } }
      for device in pool.slices.flatMap(\.devices) where taken.contains(device.id) {
        for (name, amount) in device.consumed { left[name] = (left[name] ?? .zero) - amount }
      }
      counters[pool.name] = left
    }
    self.devices = devices
    self.isComplete = isComplete
  }

  /// The devices of each claim; nil: there are not enough.
  ///
  /// - Throws: where a selector can't be evaluated.
  mutating func allocate() throws(DeviceSelector.Failure) -> [[ChosenDevice]]? {
    try serve(0, 0) ? chosen : nil
  }

  private mutating func serve(_ claim: Int, _ request: Int) throws(DeviceSelector.Failure) -> Bool {
    guard claim < claims.count else { return true }
    guard request < claims[claim].requests.count else { return try serve(claim + 1, 0) }
    for way in claims[claim].requests[request] {
      let candidates = try candidates(for: way)
      if let count = way.count {
        if try take(count, of: candidates[...], way, claim, request) { return true }
        continue
      }
      // All means all: also those that somebody has.
      guard isComplete, !candidates.isEmpty else { continue }
      if try take(candidates.count, of: candidates[...], way, claim, request) { return true }
    }
    return false
  }

  private func candidates(for way: DeviceRequest) throws(DeviceSelector.Failure)
    -> [OfferedDevice]
  {
    var found: [OfferedDevice] = []
    for device in devices {
      var isSelected = true
      for selector in way.selectors where isSelected {
        isSelected = try selector.selects(device.view)
      }
      if isSelected { found.append(device) }
    }
    return found
  }

  /// Takes so many more of the candidates, and then serves what comes next.
  private mutating func take(
    _ count: Int, of candidates: ArraySlice<OfferedDevice>, _ way: DeviceRequest, _ claim: Int,
    _ request: Int
  ) throws(DeviceSelector.Failure) -> Bool {
    if count == 0 { return try serve(claim, request + 1) }
    guard candidates.count >= count, chosen[claim].count + count <= Self.maximumDevices else {
      return false
    }
    for position in candidates.indices where candidates.endIndex - position >= count {
      steps += 1
      if steps > Self.maximumSteps { return false }
      let device = candidates[position]
      guard isFree(device, way, claim) else { continue }
      set(device, way, claim, isTaken: true)
      if try take(count - 1, of: candidates[(position + 1)...], way, claim, request) {
        return true
      }
      set(device, way, claim, isTaken: false)
    }
    return false
  }

  private func isFree(_ device: OfferedDevice, _ way: DeviceRequest, _ claim: Int) -> Bool {
    guard way.adminAccess || !taken.contains(device.id), way.tolerates(device) else { return false }
    let left = counters[.init(driver: device.id.driver, pool: device.id.pool)] ?? [:]
    guard way.adminAccess || device.consumed.allSatisfy({ $0.value <= left[$0.key] ?? .zero })
    else { return false }
    return claims[claim].constraints.allSatisfy {
      $0.allows(device, way.name, beside: chosen[claim])
    }
  }

  private mutating func set(
    _ device: OfferedDevice, _ way: DeviceRequest, _ claim: Int, isTaken: Bool
  ) {
    if isTaken {
      chosen[claim].append(ChosenDevice(request: way, device: device))
    } else {
      chosen[claim].removeLast()
    }
    guard !way.adminAccess else { return }
    if isTaken { taken.insert(device.id) } else { taken.remove(device.id) }
    let pool = DevicePool.Name(driver: device.id.driver, pool: device.id.pool)
    for (name, amount) in device.consumed {
      let left = counters[pool]?[name] ?? .zero
      counters[pool]?[name] = isTaken ? left - amount : left + amount
    }
  }
}
