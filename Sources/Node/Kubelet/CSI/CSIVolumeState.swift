/// Orders the CSI calls for one volume across all pods of the node. Pure.
///
/// At most one step is in flight. A step whose outcome is unknown leaves its subject `uncertain`,
/// which a set-up repeats and a teardown undoes.
struct CSIVolumeState: Sendable, Equatable {
  enum Progress: Sendable, Equatable {
    case absent, uncertain, done
  }

  enum Step: Sendable, Hashable {
    case stage
    case publish(CSITarget)
    case expand
    case unpublish(CSITarget)
    case unstage

    /// The name of the CSI call.
    var call: String {
      switch self {
      case .stage: "NodeStageVolume"
      case .publish: "NodePublishVolume"
      case .expand: "NodeExpandVolume"
      case .unpublish: "NodeUnpublishVolume"
      case .unstage: "NodeUnstageVolume"
      }
    }
  }

  enum Outcome: Sendable, Equatable, CaseIterable {
    case succeeded
    /// The step failed and changed nothing.
    case rejected
    /// The step timed out or was cut off, and may have had its effect.
    case unknown
  }

  enum Decision: Sendable, Equatable {
    case done
    case run(Step)
    /// This step must end first.
    case wait(Step)
    /// Another pod holds a ReadWriteOncePod volume.
    case conflict
  }

  private(set) var staging: Progress = .absent
  /// The targets that want or have the volume, oldest first.
  private(set) var targets: [CSITarget] = []
  private(set) var inFlight: Step?
  private var publications: [CSITarget: Progress] = [:]

  /// Whether the node neither needs the volume nor may have it staged, so it can be detached.
  var isUnused: Bool { targets.isEmpty && staging == .absent && inFlight == nil }

  func progress(of target: CSITarget) -> Progress { publications[target] ?? .absent }

  /// Adds a target. `progress` is what the records of an earlier kubelet run show.
  mutating func add(_ target: CSITarget, progress: Progress = .absent) {
    guard publications[target] == nil else { return }
    targets.append(target)
    publications[target] = progress
  }

  /// Removes a target for which `tearDown` has returned `done`.
  mutating func remove(_ target: CSITarget) {
    precondition(tearDown(target) == .done)
    targets.removeAll { $0 == target }
    publications[target] = nil
  }

  /// Notes that the volume may or may not be staged: after a restart, or when its mount is gone.
  mutating func doubtStaging() { staging = .uncertain }

  /// Notes that a target's mount is gone. The staged mount may have gone with it.
  mutating func doubt(_ target: CSITarget) {
    guard publications[target] == .done else { return }
    publications[target] = .uncertain
    if staging == .done { staging = .uncertain }
  }

  /// Decides the next step toward a published target.
  ///
  /// - Parameters:
  ///   - stages: Whether the volume needs NodeStageVolume.
  ///   - isExclusive: Whether its access mode is ReadWriteOncePod.
  ///   - republishes: Whether a published target is published again.
  func setUp(_ target: CSITarget, stages: Bool, isExclusive: Bool, republishes: Bool = false)
    -> Decision
  {
    let isPublished = progress(of: target) == .done
    if isPublished, !republishes { return .done }
    if isExclusive, !isPublished, targets.first?.pod != target.pod { return .conflict }
    if let inFlight { return .wait(inFlight) }
    return .run(stages && staging != .done ? .stage : .publish(target))
  }

  /// Decides the next step toward an unpublished target.
  func tearDown(_ target: CSITarget) -> Decision {
    if progress(of: target) == .absent, inFlight != .publish(target) { return .done }
    return inFlight.map(Decision.wait) ?? .run(.unpublish(target))
  }

  /// Decides the next step toward an unstaged volume. There is none while it has a target.
  func cleanUp() -> Decision {
    guard targets.isEmpty else { return .done }
    return inFlight.map(Decision.wait) ?? (staging == .absent ? .done : .run(.unstage))
  }

  /// Decides whether the volume can be expanded through a target now.
  func expand(through target: CSITarget) -> Decision {
    guard progress(of: target) == .done else { return .done }
    return inFlight.map(Decision.wait) ?? .run(.expand)
  }

  mutating func begin(_ step: Step) {
    precondition(inFlight == nil)
    inFlight = step
    switch step {
    case .unpublish(let target): publications[target] = .uncertain
    case .unstage: staging = .uncertain
    case .stage, .publish, .expand: break
    }
  }

  mutating func finish(_ outcome: Outcome) {
    guard let step = exchange(&inFlight, with: nil) else { preconditionFailure("no step began") }
    switch (step, outcome) {
    case (.stage, .succeeded): staging = .done
    case (.stage, .unknown): staging = .uncertain
    case (.publish(let target), .succeeded): publications[target] = .done
    // A failed republish leaves the mount as it was.
    case (.publish(let target), .unknown) where publications[target] != .done:
      publications[target] = .uncertain
    case (.unpublish(let target), .succeeded): publications[target] = .absent
    case (.unstage, .succeeded): staging = .absent
    default: break
    }
  }
}
