import ContainerRuntime
import KubernetesCore
import Testing

@testable import Kubelet

struct RuntimeObservationTests {
  @Test func theStatusHasTheExactCreationTime() {
    var (instance, status) = (Sample.running("c", created: 1), ContainerStatus())
    status.createdAt = 1_700_000_000
    instance.add(status)
    #expect(instance.createdAt == Timestamp(milliseconds: 1_700))
  }

  @Test(arguments: [("", false, true), ("", true, false), ("10.0.0.2", false, false)])
  func aMissingAddressIsFinalOnlyInTheHostsNetwork(ip: String, isHost: Bool, awaits: Bool) {
    var status = PodSandboxStatus()
    status.network.ip = ip
    status.linux.namespaces.options.network = isHost ? .node : .pod
    #expect(status.awaitsAddress == awaits)
  }
}
