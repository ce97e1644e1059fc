import KubernetesCore
import Testing

@testable import Kubelet

@Suite struct HostPortReportTests {
  @Test func aPortStaysReportedWhileItsProcessOrTheHostRestarts() {
    var report = HostPortReport(sharedPorts: ["UDP/53"], systemPorts: ["TCP/7443", "UDP/4789"])
    var node = CoreV1.Node()
    node.metadata.annotations[NodeAnnotation.listeningPorts] = "TCP/2222,UDP/53"
    let start = ContinuousClock.now
    let transcript: [(seconds: Int, listening: [String], reported: String)] = [
      (0, ["TCP/80"], "UDP/4789,TCP/2222,TCP/80"), (10, ["TCP/2222"], "UDP/4789,TCP/2222,TCP/80"),
      (20, ["UDP/53"], "UDP/4789,TCP/2222"), (30, [], "UDP/4789"),
    ]
    for (seconds, listening, reported) in transcript {
      #expect(
        report.annotations(listening: listening, node: node, now: start + .seconds(seconds)) == [
          NodeAnnotation.listeningPorts: reported, "taffrail.dev/system-ports": "TCP/7443,UDP/4789",
        ])
    }
  }
}
