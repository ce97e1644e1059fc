import JSONDocument
import KubernetesClient
import KubernetesCore

/// What is written for a claim once its pod has a node.
public struct VolumeStep: Sendable, Hashable {
  public enum Target: Sendable, Hashable {
    /// A volume is to be made for this node.
    case node(String)
    /// This volume is there already.
    case volume(String)
  }

  public var claim: ObjectKey
  public var target: Target
}

/// Claims, volumes and classes, with what was decided about them and has not been seen yet.
struct StorageSnapshot: Sendable {
  private(set) var claims: [ObjectKey: JSONValue] = [:]
  private(set) var volumes: [String: JSONValue] = [:]
  var classes: [String: JSONValue] = [:]
  var capacities = StorageCapacities()
  /// How many volumes of each driver can be attached to a node.
  private var limits: [String: [String: Int64]] = [:]
  private var assumed: [ObjectKey: VolumeStep.Target] = [:]
  /// The names of the volumes without a claim, by class.
  private var unclaimed: [String: Set<String>] = [:]
  /// The names of the other volumes, by the claim that they refer to.
  private var reserved: [ObjectKey: Set<String>] = [:]
  /// The VolumeAttachments, by node and name.
  private var attached: [String: [String: StorageV1.VolumeAttachmentSpec]] = [:]

  /// A volume as its driver counts it.
  struct Attachment: Hashable {
    var driver: String
    var volume: String
  }

  /// - Parameter object: the CSINode of the node; nil: it is gone.
  mutating func setLimits(of node: String, _ object: JSONValue?) {
    var found: [String: Int64] = [:]
    for driver in object?.at("spec", "drivers")?.arrayValue ?? [] {
      guard let name = driver["name"]?.stringValue else { continue }
      found[name] = driver.at("allocatable", "count")?.intValue
    }
    limits[node] = found.isEmpty ? nil : found
  }

  /// The volume that a claim has, or will have of the class's provisioner; nil: none that is counted.
  func attachment(of key: ObjectKey) -> Attachment? {
    guard !limits.isEmpty, let claim = claims[key].map({ ClaimFacts($0) }) else { return nil }
    if let bound = volumes[claim.volumeName] {
      guard let source = bound.at("spec", "csi"),
        let driver = source["driver"]?.stringValue, let volume = source["volumeHandle"]?.stringValue
      else { return nil }
      return Attachment(driver: driver, volume: volume)
    }
    return classes[claim.className]?["provisioner"]?.stringValue.map {
      Attachment(driver: $0, volume: key.description)
    }
  }

  /// Whether a node can have so many volumes more.
  func hasRoom(for new: Set<Attachment>, on node: SchedulingNode) -> Bool {
    guard !new.isEmpty, let limits = limits[node.name] else { return true }
    var there = Set(node.pods.values.flatMap(\.claims).compactMap(attachment))
    // A volume whose pod is gone counts until it is detached.
    for spec in (attached[node.name] ?? [:]).values {
      guard let volume = volumes[spec.source.persistentVolumeName] else { continue }
      let source = CoreV1.PersistentVolume(volume).spec.csi
      guard source.isPresent else { continue }
      there.insert(Attachment(driver: spec.attacher, volume: source.volumeHandle))
    }
    let more = new.subtracting(there)
    return limits.allSatisfy { driver, limit in
      let count = more.count { $0.driver == driver }
      return count == 0 || there.count { $0.driver == driver } + count <= limit
    }
  }

  /// Replaces a VolumeAttachment. Returns the node from which a volume was detached, if any.
  mutating func setAttachment(_ old: JSONValue?, _ new: JSONValue?) -> String? {
    let (before, after) = (
      old.map(StorageV1.VolumeAttachment.init), new.map(StorageV1.VolumeAttachment.init)
    )
    guard before?.spec != after?.spec else { return nil }
    if let before {
      attached[before.spec.nodeName]?[before.metadata.name] = nil
      if attached[before.spec.nodeName]?.isEmpty == true { attached[before.spec.nodeName] = nil }
    }
    if let after { attached[after.spec.nodeName, default: [:]][after.metadata.name] = after.spec }
    return before?.spec.nodeName
  }

  mutating func setClaim(_ key: ObjectKey, _ claim: JSONValue?) {
    if let claim {
      let facts = ClaimFacts(claim)
      if facts.isBound || facts.selectedNode != nil || claims[key]?.meta.uid != claim.meta.uid {
        assumed[key] = nil
      }
    } else {
      assumed[key] = nil
    }
    claims[key] = claim
  }

  /// Tells whether the change may let a pod in that was turned away.
  mutating func setVolume(_ name: String, _ volume: JSONValue?) -> Bool {
    let old = volumes[name]
    volumes[name] = volume
    if let facts = old.map(VolumeFacts.init) {
      if let claim = facts.claimKey {
        reserved.remove(name, under: claim)
      } else {
        unclaimed.remove(name, under: facts.className)
      }
    }
    if let facts = volume.map(VolumeFacts.init) {
      if let claim = facts.claimKey {
        reserved[claim, default: []].insert(name)
      } else {
        unclaimed[facts.className, default: []].insert(name)
      }
    }
    return old?["spec"] != volume?["spec"]
      || old?.at("status", "phase") != volume?.at("status", "phase")
  }

  mutating func assume(_ step: VolumeStep) { assumed[step.claim] = step.target }
  mutating func forget(_ step: VolumeStep) { assumed[step.claim] = nil }

  func assumption(_ claim: ObjectKey) -> VolumeStep.Target? { assumed[claim] }

  /// Returns the volumes of the claim's class that are free or reserved for it.
  func candidates(for claim: ClaimFacts) -> [JSONValue] {
    let names = (unclaimed[claim.className] ?? []).union(reserved[claim.claim.key] ?? [])
    guard !names.isEmpty else { return [] }
    let taken = Set(assumed.values)
    return names.filter { !taken.contains(.volume($0)) }.compactMap { volumes[$0] }.filter {
      let facts = VolumeFacts($0)
      return facts.className == claim.className
        && (facts.claimReference == nil || facts.isKept(for: claim.claim))
    }
  }
}
