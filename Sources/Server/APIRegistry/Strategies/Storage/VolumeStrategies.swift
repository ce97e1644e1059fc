import JSONDocument
import KubernetesCore

final class PersistentVolumeStrategy: ResourceStrategy {
  private static let timeField: String = "lastPhaseTransitionTime"

  func completeCreate(_ volume: inout JSONValue, _ context: RequestContext) {
    volume.set(.string(WallClock.now()), at: "status", Self.timeField)
  }

  /// Records the time of a phase change, unless the request sets one.
  func prepareForUpdate(
    _ new: inout JSONValue, old: JSONValue, subresource: String, _ info: ResourceInfo
  ) {
    guard subresource == "status" else { return }
    let before = old.at("status", Self.timeField)
    let time = new.at("status", Self.timeField) ?? before
    let keepsTime = Self.phase(of: new) == Self.phase(of: old) || time != before
    new.set(keepsTime ? time : .string(WallClock.now()), at: "status", Self.timeField)
  }

  func restoreSentFields(
    in volume: inout JSONValue, from sent: JSONValue, subresource: String, _ info: ResourceInfo
  ) {
    guard subresource == "status" else { return }
    volume.set(sent.at("status", Self.timeField), at: "status", Self.timeField)
  }

  func warnings(for volume: JSONValue, old: JSONValue?) -> [String] {
    ObjectWarnings.persistentVolume(volume)
  }

  /// Returns the phase as it will be after defaulting.
  private static func phase(of volume: JSONValue) -> String {
    let phase = volume.at("status", "phase")?.stringValue ?? ""
    return phase.isEmpty ? "Pending" : phase
  }
}

final class PersistentVolumeClaimStrategy: ResourceStrategy {
  func prepareForCreate(_ claim: inout JSONValue, _ context: RequestContext) {
    Self.syncDataSources(of: &claim, old: nil)
  }

  func prepareForUpdate(
    _ new: inout JSONValue, old: JSONValue, subresource: String, _ info: ResourceInfo
  ) {
    if subresource.isEmpty { Self.syncDataSources(of: &new, old: old) }
  }

  func warnings(for claim: JSONValue, old: JSONValue?) -> [String] {
    ObjectWarnings.persistentVolumeClaim(claim)
  }

  /// Copies `dataSource` to `dataSourceRef` or the reverse, and drops unsupported sources.
  static func syncDataSources(of claim: inout JSONValue, old: JSONValue?) {
    let before = old?["spec"]
    // KEP-3294, cross-namespace data sources, is disabled.
    func isCrossNamespace(_ reference: JSONValue?) -> Bool {
      !(reference?["namespace"]?.stringValue ?? "").isEmpty
    }
    if before?["dataSourceRef"] == nil, isCrossNamespace(claim.at("spec", "dataSourceRef")) {
      claim.set(nil, at: "spec", "dataSourceRef")
    }
    let source = claim.at("spec", "dataSource")
    let reference = claim.at("spec", "dataSourceRef")
    if let source, reference == nil {
      let group = source["apiGroup"]?.stringValue ?? ""
      let kind = source["kind"]?.stringValue ?? ""
      let isKept =
        group.isEmpty && kind == "PersistentVolumeClaim"
        || group == "snapshot.storage.k8s.io" && kind == "VolumeSnapshot"
        || before?["dataSource"] != nil || before?["dataSourceRef"] != nil
      claim.set(isKept ? source : nil, at: "spec", isKept ? "dataSourceRef" : "dataSource")
    } else if var reference, source == nil, !isCrossNamespace(reference) {
      reference["namespace"] = nil
      claim.set(reference, at: "spec", "dataSource")
    }
  }
}
