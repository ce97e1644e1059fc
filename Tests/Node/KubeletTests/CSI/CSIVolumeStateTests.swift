import TestSupport
import Testing

@testable import Kubelet

struct CSIVolumeStateTests {
  /// A driver, the records on disk and pods around one volume.
  private struct World {
    var state: CSIVolumeState = CSIVolumeState()
    var isExclusive: Bool
    var isStaged: Bool = false
    var published: Set<CSITarget> = []
    var hasStagingRecord: Bool = false
    var records: Set<CSITarget> = []
    var markers: Set<CSITarget> = []
    var wanted: Set<CSITarget> = []

    mutating func advance(_ target: CSITarget, republishes: Bool = false) {
      if wanted.contains(target) {
        state.add(target)
        let decision = state.setUp(
          target, stages: true, isExclusive: isExclusive, republishes: republishes)
        if decision == .done { #expect(published.contains(target)) }
        guard case .run(let step) = decision else { return }
        records.insert(target)
        begin(step)
      } else if state.targets.contains(target) {
        let decision = state.tearDown(target)
        if case .run(let step) = decision { begin(step) }
        guard decision == .done else { return }
        #expect(!published.contains(target))
        records.remove(target)
        state.remove(target)
      }
    }

    mutating func cleanUp() { if case .run(let step) = state.cleanUp() { begin(step) } }

    mutating func begin(_ step: CSIVolumeState.Step) {
      #expect(state.inFlight == nil)
      switch step {
      case .stage: hasStagingRecord = true
      case .publish: #expect(isStaged)
      case .unpublish(let target): markers.remove(target)
      case .unstage: #expect(published.isEmpty)
      case .expand: break
      }
      state.begin(step)
    }

    /// Ends the call in flight. With an unknown outcome, `hasEffect` decides what the driver did.
    mutating func finish(_ outcome: CSIVolumeState.Outcome, hasEffect: Bool) {
      guard let step = state.inFlight else { return }
      if outcome == .succeeded || (outcome == .unknown && hasEffect) {
        switch step {
        case .stage: isStaged = true
        case .publish(let target): published.insert(target)
        case .unpublish(let target): published.remove(target)
        case .unstage: isStaged = false
        case .expand: break
        }
      }
      state.finish(outcome)
      if case .publish(let target) = step, outcome == .succeeded { markers.insert(target) }
      if state.staging == .absent { hasStagingRecord = false }
    }

    mutating func restart(hasEffect: Bool, reboots: Bool) {
      let hadRecord = hasStagingRecord
      finish(.unknown, hasEffect: hasEffect)
      if reboots { (isStaged, published, markers) = (false, [], []) }
      state = CSIVolumeState()
      hasStagingRecord = hadRecord
      if hadRecord { state.doubtStaging() }
      for target in records.sorted(by: { $0.pod < $1.pod }) {
        state.add(target, progress: markers.contains(target) ? .done : .uncertain)
      }
    }
  }

  @Test(arguments: [false, true])
  func callsStayInOrderAndNothingLeaks(isExclusive: Bool) {
    for seed in UInt64(0)..<150 {
      var random = SplitMix64(seed: seed)
      var world = World(isExclusive: isExclusive)
      var targets: [CSITarget] = []
      for _ in 0..<200 {
        let target = targets.suffix(4).randomElement(using: &random)
        let coin = Bool.random(using: &random)
        switch Int.random(in: 0..<20, using: &random) {
        case 0:
          targets.append(CSITarget(pod: "\(targets.count)", name: "pv"))
          world.wanted.formUnion(targets.suffix(1))
        case 1: if let target { world.wanted.remove(target) }
        case 2: world.restart(hasEffect: coin, reboots: Int.random(in: 0..<3, using: &random) == 0)
        case 3...4: world.cleanUp()
        case 5...7: world.finish(.succeeded, hasEffect: true)
        case 8: world.finish(.rejected, hasEffect: false)
        case 9...10: world.finish(.unknown, hasEffect: coin)
        default: if let target { world.advance(target, republishes: coin) }
        }
        #expect(!world.state.isUnused || (!world.isStaged && world.published.isEmpty), "\(seed)")
        #expect(!isExclusive || world.published.count <= 1, "\(seed)")
      }
      func settle() {
        for _ in 0..<(2 * targets.count + 3) {
          for target in targets { world.advance(target) }
          world.cleanUp()
          world.finish(.succeeded, hasEffect: true)
        }
      }
      settle()
      #expect(world.published.isSubset(of: world.wanted), "\(seed)")
      #expect(world.published.count == min(world.wanted.count, isExclusive ? 1 : .max), "\(seed)")
      world.wanted = []
      settle()
      #expect(world.state.isUnused && !world.isStaged && world.records.isEmpty, "\(seed)")
    }
  }

  @Test(arguments: [
    (CSIVolumeState.Outcome.succeeded, true), (.unknown, true), (.rejected, false),
  ])
  func onlyARejectedStageNeedsNoUnstage(outcome: CSIVolumeState.Outcome, unstages: Bool) {
    var state = CSIVolumeState()
    state.begin(.stage)
    #expect(state.cleanUp() == .wait(.stage))
    state.finish(outcome)
    #expect(state.cleanUp() == (unstages ? .run(.unstage) : .done))
  }
}
