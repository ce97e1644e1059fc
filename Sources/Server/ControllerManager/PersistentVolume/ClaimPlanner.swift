import JSONDocument
import KubernetesClient
import KubernetesCore

/// What happens next to a PersistentVolumeClaim, as upstream's binder decides it. Pure.
struct ClaimPlanner {
  enum Step: Equatable {
    case bind(volume: JSONValue)
    /// `Pending` or `Lost`.
    case setPhase(String)
    /// The claim was made before there was a default class.
    case assignClass(String)
    /// Somebody else is to make a volume, and is told so by annotations.
    case askProvisioner(String)
    case record(RecordedEvent.Kind, reason: String, message: String)
  }

  let claim: JSONValue
  /// Those without a claim and those that are kept for this one.
  let volumes: [JSONValue]
  let classes: [JSONValue]
  /// The volume that the claim names, if there is one.
  let named: JSONValue?
  /// The names of pods that have the claim, and no node yet.
  var waitingPods: [String] = []

  private var facts: ClaimFacts { ClaimFacts(claim) }

  func steps() -> [Step] {
    if claim.meta.annotation(VolumeAnnotation.bindCompleted) != nil { return keep() }
    if claim.meta.isBeingDeleted { return [] }
    return facts.volumeName.isEmpty ? find() : bindNamed()
  }

  private func lost(_ reason: String, _ message: String) -> [Step] {
    if facts.phase == "Lost" { return [] }
    return [.setPhase("Lost"), .record(.warning, reason: reason, message: message)]
  }

  private func keep() -> [Step] {
    if facts.volumeName.isEmpty {
      return lost(
        "ClaimLost",
        "Bound claim has lost reference to PersistentVolume. Data on the volume is lost!")
    }
    guard let named else {
      return lost(
        "ClaimLost", "Bound claim has lost its PersistentVolume. Data on the volume is lost!")
    }
    let volume = VolumeFacts(named)
    if volume.claimReference == nil || volume.claimUID == claim.meta.uid {
      return [.bind(volume: named)]
    }
    return lost(
      "ClaimMisbound",
      "Two claims are bound to the same volume, this one is bound incorrectly")
  }

  private func bindNamed() -> [Step] {
    guard let named else { return [.setPhase("Pending")] }
    let volume = VolumeFacts(named)
    let name = named.meta.name
    if volume.claimReference == nil {
      guard let mismatch = volume.mismatch(with: facts) else { return [.bind(volume: named)] }
      return [
        .record(
          .warning, reason: "VolumeMismatch",
          message: "Cannot bind to requested volume \"\(name)\": \(mismatch)"),
        .setPhase("Pending"),
      ]
    }
    if volume.isKept(for: claim) { return [.bind(volume: named)] }
    return [
      .record(
        .warning, reason: "FailedBinding",
        message: "volume \"\(name)\" already bound to a different claim."), .setPhase("Pending"),
    ]
  }

  private func find() -> [Step] {
    let storageClass = classes.first { $0.meta.name == facts.className }
    let waits = storageClass?["volumeBindingMode"] == "WaitForFirstConsumer"
    if let volume = VolumeMatching.find(for: facts, among: volumes, waitsForConsumer: waits) {
      return [.bind(volume: volume)]
    }
    if facts.namedClass == nil, let name = Self.defaultClass(classes) {
      return [.assignClass(name)]
    }
    if waits, facts.selectedNode == nil { return [waitingForPod, .setPhase("Pending")] }
    if facts.className.isEmpty {
      return [
        .record(
          .normal, reason: "FailedBinding",
          message: "no persistent volumes available for this claim and no storage class is set"),
        .setPhase("Pending"),
      ]
    }
    return provision(storageClass)
  }

  private var waitingForPod: Step {
    if waitingPods.isEmpty {
      return .record(
        .normal, reason: "WaitForFirstConsumer",
        message: "waiting for first consumer to be created before binding")
    }
    let names = waitingPods.sorted().joined(separator: ",")
    return .record(
      .normal, reason: "WaitForPodScheduled",
      message: "waiting for pod\(waitingPods.count > 1 ? "s" : "") \(names) to be scheduled")
  }

  private func provision(_ storageClass: JSONValue?) -> [Step] {
    guard let storageClass else {
      return [
        .record(
          .warning, reason: "ProvisioningFailed",
          message: "storageclass.storage.k8s.io \"\(facts.className)\" not found"),
        .setPhase("Pending"),
      ]
    }
    let named = storageClass["provisioner"]?.stringValue ?? ""
    guard let provisioner = VolumeProvisioner.maker(named) else {
      return [
        .record(
          .warning, reason: "ProvisioningFailed",
          message: "no volume plugin matched name: \(named)"), .setPhase("Pending"),
      ]
    }
    let isAsked = claim.meta.annotation(VolumeAnnotation.provisioner) == provisioner
    return
      (isAsked ? [.setPhase("Pending")] : [.setPhase("Pending"), .askProvisioner(provisioner)])
      + [
        .record(
          .normal, reason: "ExternalProvisioning",
          message: "Waiting for a volume to be created either by the external provisioner "
            + "'\(provisioner)' or manually by the system administrator. If volume creation is "
            + "delayed, please verify that the provisioner is running and correctly registered.")
      ]
  }

  /// Of the classes that are marked as default the newest; of two of one second the first by name.
  static func defaultClass(_ classes: [JSONValue]) -> String? {
    classes.filter { storageClass in
      ["storageclass.kubernetes.io", "storageclass.beta.kubernetes.io"].contains {
        storageClass.meta.annotation("\($0)/is-default-class") == "true"
      }
    }
    .min {
      ($1.meta.creationText, $0.meta.name) < ($0.meta.creationText, $1.meta.name)
    }?.meta.name
  }
}
