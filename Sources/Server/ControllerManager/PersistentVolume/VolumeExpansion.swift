import JSONDocument
import KubernetesClient
import KubernetesCore

/// Both sides of a binding whose claim wants more. Pure.
enum VolumeExpansion {
  static func isWanted(by claim: JSONValue) -> Bool {
    guard ClaimFacts(claim).phase == "Bound",
      let size = claim.at("status", "capacity", "storage")?.stringValue.flatMap({
        Quantity(parsing: $0)
      })
    else { return false }
    return size < ClaimFacts(claim).size
  }

  private static func size(_ claim: JSONValue) -> JSONValue? {
    claim.at("spec", "resources", "requests", "storage")
  }

  /// The volume with the claim's size, if that is more than it has.
  static func volume(_ volume: JSONValue, for claim: JSONValue) -> JSONValue {
    guard VolumeFacts(volume).capacity < ClaimFacts(claim).size else { return volume }
    var volume = volume
    volume.set(size(claim), at: "spec", "capacity", "storage")
    return volume
  }

  static func status(of claim: JSONValue) -> JSONValue {
    var status = claim["status"] ?? [:]
    status.set(size(claim), at: "capacity", "storage")
    return status
  }
}
