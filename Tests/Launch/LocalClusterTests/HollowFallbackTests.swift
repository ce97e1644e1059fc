import ChildProcesses
import ClusterConfiguration
import Foundation
import Supervision
import TestSupport
import Testing

@testable import LocalCluster

struct HollowFallbackTests {
  @Test func volumesOfRealNodesPreventTheFallback() throws {
    let directory = try TemporaryDirectory()
    let home = TaffrailHome(path: directory.path)
    let configuration = try testConfiguration(path: "/etc/t/cluster.conf", nodes: true)
    let fallback = HollowFallback(home: home)
    let volumes = "\(home.nodeFolder("worker-1"))/kubelet/volumes"
    try AtomicFile.createFolder(volumes)
    try fallback.checkNoVolumes(of: configuration, reason: "cannot run containers.")

    try AtomicFile.createFolder("\(volumes)/pvc-1")
    let error = #expect(throws: OperationError.self) {
      try fallback.checkNoVolumes(of: configuration, reason: "cannot run containers.")
    }
    let message = error.map { "\($0)" } ?? ""
    #expect(message.contains("\(volumes)/pvc-1") && message.contains("`hollowNodes: 3`"))
  }

  @Test func aStartWithContainersRemovesTheRecord() throws {
    let directory = try TemporaryDirectory()
    let home = TaffrailHome(path: directory.path)
    try home.prepare()
    try HollowFallback(home: home).record(reason: "no cgroups")
    #expect(HollowFallback(home: home).recordedReason == "no cgroups")
    try HollowFallback(home: home).record(reason: nil)
    #expect(HollowFallback(home: home).recordedReason == nil)
  }
}
