import ContainerRuntime
import PodNetwork
import Testing

@testable import Kubelet

@Suite struct NodeCgroupsTests {
  @Test(
    arguments: [
      (.cgroupfs, .guaranteed, "/t/pod1-2"), (.cgroupfs, .bestEffort, "/t/besteffort/pod1-2"),
      (.systemd, .guaranteed, "/t.slice/t-pod1_2.slice"),
      (.systemd, .burstable, "/t.slice/t-burstable.slice/t-burstable-pod1_2.slice"),
    ] as [(CgroupDriver, QOSClass, String)])
  func placesPodsByClass(driver: CgroupDriver, qosClass: QOSClass, directory: String) {
    let cgroups = NodeCgroups(root: "/t", driver: driver)
    #expect(cgroups.cgroup(ofNewPod: "1-2", qosClass).directory == directory)
  }

  @Test func limitsTheRootAndQOSSlices() {
    let limits = NodeCgroups(root: "/t", driver: .systemd).limits(
      podCapacity: .init(milliCPU: 4000, memoryBytes: 4096), burstableMilliCPU: 1000)
    let settings = limits.map { [$0.cgroup.path] + PodCgroup.systemdProperties($0.resources) }
    let expected: [[String]] = [
      ["/t", "CPUWeight=157", "CPUQuota=", "MemoryMax=4096"],
      ["/t/burstable", "CPUWeight=39", "CPUQuota=", "MemoryMax=infinity"],
      ["/t/besteffort", "CPUWeight=1", "CPUQuota=", "MemoryMax=infinity"],
    ]
    #expect(settings == expected)
  }

  @Test func roundsAQuotaUpToWholePercent() {
    let resources = ContainerResources(cpuShares: 2, cpuQuotaMicroseconds: 12_100)
    #expect(PodCgroup.systemdProperties(resources).contains("CPUQuota=13%"))
  }

  @Test(arguments: [("runc", false), ("other", true), ("missing", false)])
  func readsTheDriverOfContainerd1(defaultRuntime: String, usesSystemd: Bool) {
    let config = """
      {"containerd": {"defaultRuntimeName": "\(defaultRuntime)", "runtimes": {
        "runc": {"options": null}, "other": {"options": {"SystemdCgroup": true}}}}}
      """
    #expect(NodeCgroups.usesSystemd(containerdConfig: config) == usesSystemd)
  }
}
