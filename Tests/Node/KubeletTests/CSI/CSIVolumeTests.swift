import JSONDocument
import KubernetesCore
import PluginProtocols
import Testing

@testable import Kubelet

struct CSIVolumeTests {
  private func volume(_ mode: String, fsType: String = "ext4", readOnly: [Bool] = [false])
    -> CSIVolume
  {
    let volumes = readOnly.enumerated().map { index, flag -> JSONValue in
      [
        "name": .string("v\(index)"),
        "persistentVolumeClaim": ["claimName": "c", "readOnly": .bool(flag)],
      ]
    }
    let pod = Sample.pod([
      "securityContext": ["fsGroup": 7], "volumes": .array(volumes),
      "containers": [["name": "a", "volumeMounts": .array(volumes)]],
    ])
    let spec: JSONValue = [
      "accessModes": [.string(mode)],
      "csi": ["driver": "d", "volumeHandle": "h", "fsType": .string(fsType)],
    ]
    return CSIVolume(
      VolumeRequest(
        pod: pod, volume: CoreV1.Volume(volumes[0]),
        claim: CoreV1.PersistentVolumeClaim(["metadata": ["name": "c"]]),
        persistentVolume: CoreV1.PersistentVolume(["metadata": ["name": "pv"], "spec": spec]),
        directory: ""))
  }

  @Test(arguments: [
    ("ReadWriteOnce", 1, 7), ("ReadWriteOncePod", 1, 6), ("ReadOnlyMany", 3, 3),
    ("ReadWriteMany", 5, 5),
  ])
  func mapsAccessModes(mode: String, plain: Int, withMultiWriter: Int) {
    #expect(volume(mode).capability([]).accessMode.mode.rawValue == plain)
    #expect(
      volume(mode).capability([.singleNodeMultiWriter]).accessMode.mode.rawValue == withMultiWriter)
  }

  @Test(arguments: [
    ("", "ReadWriteOnce", "ext4", true), ("", "ReadWriteOncePod", "ext4", true),
    ("", "ReadWriteOnce", "", false), ("", "ReadWriteMany", "ext4", false),
    ("File", "ReadWriteMany", "", true), ("None", "ReadWriteOnce", "ext4", false),
  ])
  func followsTheFSGroupPolicy(policy: String, mode: String, fsType: String, applies: Bool) {
    let driver = StorageV1.CSIDriverSpec(["fsGroupPolicy": .string(policy)])
    #expect((volume(mode, fsType: fsType).ownership(driver, []) != nil) == applies)
    #expect(volume(mode, fsType: fsType).ownership(driver, [.volumeMountGroup]) == nil)
    #expect(volume(mode).capability([.volumeMountGroup]).mount.volumeMountGroup == "7")
  }

  @Test func aClaimIsReadOnlyOnlyIfAllItsUsesAre() {
    #expect(volume("ReadWriteOnce", readOnly: [true, true]).isReadOnly)
    #expect(!volume("ReadWriteOnce", readOnly: [true, false]).isReadOnly)
  }

  @Test(arguments: ["", "..", "a/b", "-a", "a b", String(repeating: "a", count: 64)])
  func rejectsDriverNames(name: String) { #expect(!CSIVolumeID.isDriverName(name)) }

  @Test func aTopologyCollisionIsAnErrorAndANewNodeIDTakesTwoUpdates() {
    let entry = CSINodeEntry(driver: "d", nodeID: "new", topology: ["zone": "a"])
    #expect(throws: PodError.self) {
      try entry.patch(for: CoreV1.Node(["metadata": ["labels": ["zone": "b"]]]))
    }
    #expect(entry.add(to: [StorageV1.CSINodeDriver(["name": "d", "nodeID": "old"])]).isEmpty)
    #expect(entry.add(to: []).map(\.nodeID) == ["new"])
  }

  @Test(arguments: [
    ("NodeResizePending", "ReadWriteOnce", "3", true),
    ("NodeResizeInProgress", "ReadWriteOnce", "3", true),
    ("ControllerResizeInProgress", "ReadWriteMany", "", false),
    ("NodeResizeInfeasible", "ReadWriteOnce", "", false), ("", "ReadWriteOnce", "", false),
    ("", "ReadWriteMany", "2", false),
  ])
  func decidesOnExpansion(status: String, mode: String, size: String, updatesClaim: Bool) {
    var claim = CoreV1.PersistentVolumeClaim([
      "spec": ["accessModes": [.string(mode)]],
      "status": ["capacity": ["storage": "2"], "allocatedResources": ["storage": "3"]],
    ])
    claim.status.allocatedResourceStatuses["storage"] = status.isEmpty ? nil : status
    let due = ClaimExpansion.due(claim, volume: CoreV1.PersistentVolume(), nodeSize: Quantity(1))
    #expect(
      due == Int64(size).map { ClaimExpansion(size: Quantity($0), updatesClaim: updatesClaim) })
  }

  @Test(arguments: [
    ("1", "", false), ("2", "", false), ("3", "", true), ("3", "NodeResizePending", true),
    ("3", "ControllerResizeInfeasible", false),
  ])
  func pollsOnlyAClaimThatIsExpanding(request: String, status: String, polls: Bool) {
    var claim = CoreV1.PersistentVolumeClaim(["status": ["capacity": ["storage": "2"]]])
    claim.spec.resources.requests["storage"] = Quantity(parsing: request)
    claim.status.allocatedResourceStatuses["storage"] = status.isEmpty ? nil : status
    #expect(ClaimExpansion.isUnderWay(claim) == polls)
  }

  @Test(arguments: [false, true])
  func recordsAFailedExpansion(isInfeasible: Bool) {
    var claim = CoreV1.PersistentVolumeClaim([
      "spec": ["resources": ["requests": ["storage": "3"]]],
      "status": ["allocatedResourceStatuses": ["storage": "NodeResizeInProgress"]],
    ])
    ClaimExpansion(size: Quantity(3), updatesClaim: true)
      .fail(&claim, message: "m", isInfeasible: isInfeasible, now: Sample.at(1))
    #expect(claim.status.conditions.map(\.type) == ["NodeResizeError"])
    #expect(
      claim.status.allocatedResourceStatuses["storage"]
        == (isInfeasible ? "NodeResizeInfeasible" : "NodeResizeInProgress"))
  }
}
