import JSONDocument
import Testing

@testable import ControllerManager

@Suite struct VolumeExpansionTests {
  @Test func aClaimThatWantsMore() {
    func claim(_ size: String, has: String) -> JSONValue {
      var claim = VolumePlannerTests.claim(size: size, phase: "Bound")
      claim.set(.string(has), at: "status", "capacity", "storage")
      return claim
    }
    #expect(!VolumeExpansion.isWanted(by: VolumePlannerTests.claim(size: "2Gi")))
    #expect(!VolumeExpansion.isWanted(by: claim("1Gi", has: "1024Mi")))
    #expect(!VolumeExpansion.isWanted(by: claim("1Gi", has: "2Gi")))
    let wanting = claim("2Gi", has: "1Gi")
    #expect(VolumeExpansion.isWanted(by: wanting))
    let volume = VolumeExpansion.volume(VolumePlannerTests.volume("a", size: "1Gi"), for: wanting)
    #expect(volume.at("spec", "capacity", "storage") == "2Gi")
    let larger = VolumePlannerTests.volume("a", size: "3Gi")
    #expect(VolumeExpansion.volume(larger, for: wanting) == larger)
    var content = wanting
    content["status"] = VolumeExpansion.status(of: wanting)
    #expect(content.at("status", "capacity", "storage") == "2Gi")
    #expect(!VolumeExpansion.isWanted(by: content))
  }
}
