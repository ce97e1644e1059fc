import ChildProcesses
import Foundation
import TestSupport
import Testing

@testable import Kubelet

struct CSIRecordsTests {
  private let directory: TemporaryDirectory
  private let records: CSIRecords
  private let target: CSITarget = CSITarget(pod: "u", name: "pv")
  private let volume: CSIVolumeID = CSIVolumeID(driver: "d.example", handle: "abc")

  init() throws {
    directory = try TemporaryDirectory()
    records = CSIRecords(root: directory.path, nodeName: "n", bootID: "boot")
  }

  private func write(_ text: String, _ path: String) throws {
    try PodFiles.create("\(directory.path)/\(path)", mode: 0o600)
    try AtomicFile.write(text, to: "\(directory.path)/\(path)", mode: 0o600)
  }

  @Test func readsAFixedSample() throws {
    let staging =
      "plugins/kubernetes.io/csi/d.example/"
      + "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad"
    let sample =
      #"{"attachmentID":"csi-0","driverName":"d.example","nodeName":"n","specVolID":"pv","#
      + #""volumeHandle":"abc","volumeLifecycleMode":"Persistent"}"#
    try write(#"{"driverName":"d.example","volumeHandle":"abc"}"#, "\(staging)/vol_data.json")
    try write(sample, "plugins/kubernetes.io/csi/volumeDevices/pv/data/vol_data.json")
    try write(sample, "pods/u/volumes/kubernetes.io~csi/pv/vol_data.json")
    try write(sample, "pods/v/plugins/kubernetes.io~csi/pv/vol_data.json")
    try write("{", "pods/w/volumes/kubernetes.io~csi/pv/vol_data.json")
    let found = records.read()
    #expect(
      found.staged.map(records.stagingPath) == [
        "\(directory.path)/\(staging)/globalmount",
        "\(directory.path)/plugins/kubernetes.io/csi/volumeDevices/staging/pv",
      ])
    #expect(found.targets.map(\.target.pod) == ["u", "v"])
    #expect(
      found.targets.map(\.record)
        == [false, true].map { CSIRecord(volume: volume, name: "pv", isBlock: $0) })
    #expect(
      found.corrupt == ["\(directory.path)/pods/w/volumes/kubernetes.io~csi/pv/vol_data.json"])
  }

  @Test(arguments: [("boot plain\n", true), ("earlier plain\n", false), ("boot mount\n", false)])
  func aMarkerCountsOnlyInItsBootAndWithItsMount(marker: String, isPublished: Bool) throws {
    try write(marker, "pods/u/volumes/kubernetes.io~csi/pv/published")
    #expect(records.isPublished(target, isBlock: false) == isPublished)
  }

  @Test func aMountThatTheDriverDidNotRestoreIsAnError() throws {
    try write("earlier mount\n", "pods/u/volumes/kubernetes.io~csi/pv/published")
    #expect(throws: PodError.self) {
      try records.markPublished(target, isBlock: false, advertised: "/x")
    }
  }

  @Test func cleanUpLeavesTheFilesOfAVolume() throws {
    try records.add(target, CSIRecord(volume: volume, name: "pv"))
    try write("kept", "pods/u/volumes/kubernetes.io~csi/pv/mount/data")
    #expect(throws: FileProblem.self) { try records.remove(target) }
    #expect(!FolderRemoval.remove("\(directory.path)/pods/u"))
    #expect(!FolderRemoval.remove("\(directory.path)/pods/u/volumes"))
    #expect(TestFolder.text(records.targetPath(target, isBlock: false) + "/data") == "kept")
    #expect(records.read().targets.count == 1)
  }

  @Test func aMeasurementSkipsMountPoints() throws {
    try write("x", "a/mount/file")
    #expect(FolderUsage.measure(directory.path, skipping: ["a/mount"]).inodes == 2)
  }
}
