import JSONDocument
import KubernetesCore
import Testing

@testable import Kubelet

@Suite struct HollowTrafficTests {
  private static func event(_ version: Int) -> String {
    #"{"type":"MODIFIED","object":{"metadata":{"name":"a","resourceVersion":"\#(version)"}}}"#
      + "\n"
  }

  private static func tail(of text: String, chunkSize: Int) -> WatchTail {
    var tail = WatchTail()
    let bytes = Array(text.utf8)
    for start in stride(from: 0, to: bytes.count, by: chunkSize) {
      bytes[start...].prefix(chunkSize).withUnsafeBytes { tail.append($0) }
    }
    return tail
  }

  @Test(arguments: [1, 7, 80, 200, 10_000])
  func aWatchResumesAfterItsLastCompleteEvent(chunkSize: Int) {
    for count in 0...5 {
      let text = (0..<count).map(Self.event).joined() + Self.event(9).dropLast()
      let tail = Self.tail(of: text, chunkSize: chunkSize)
      #expect(tail.bookmark?.object.meta.resourceVersion == (count == 0 ? nil : "\(count - 1)"))
      #expect(tail.failure == nil)
    }
  }

  @Test(arguments: [1, 7, 80, 10_000])
  func anErrorEndsAWatchAndKeepsItsPosition(chunkSize: Int) {
    let error = #"{"type":"ERROR","object":{"kind":"Status","code":410,"reason":"Expired"}}"#
    let tail = Self.tail(of: (1...4).map(Self.event).joined() + error + "\n", chunkSize: chunkSize)
    #expect(tail.bookmark?.object.meta.resourceVersion == "4")
    #expect(tail.failure?.code == 410)
  }

  @Test func listMetadataIsReadOnlyBeforeTheItems() {
    func metadata(_ text: String) -> JSONValue? {
      var head = ListHead()
      for byte in text.utf8 { head.append([byte]) }
      return head.metadata
    }
    let items = #""items":["# + String(repeating: #"{"metadata":{}},"#, count: 500) + "{}]"
    let own = #""metadata":{"resourceVersion":"7","continue":"x"}"#
    #expect(metadata("{\(own),\(items)}") == ["resourceVersion": "7", "continue": "x"])
    #expect(metadata("{\(items),\(own)}") == nil)
  }

  @Test func aPodPassesThroughTheStatusesOfAKubelet() {
    var pod = CoreV1.Pod([
      "metadata": ["name": "a", "uid": "1"], "status": ["phase": "Pending"],
      "spec": ["restartPolicy": "Always", "containers": [["name": "app", "image": "app:1"]]],
    ])
    func step() -> HollowPod.Step {
      let step = HollowPod.kubeletStep(pod, now: Timestamp(milliseconds: 0), hostIP: "10.0.0.1") {
        "100.64.0.1"
      }
      guard case .report(let changes) = step else { return step }
      for (key, value) in changes.objectValue ?? [:] { pod.status.json[key] = value }
      return step
    }
    _ = step()
    #expect(pod.status.containerStatuses.first?.state.waiting.reason == "ContainerCreating")
    _ = step()
    #expect(pod.isReady && pod.status.podIP == "100.64.0.1")
    #expect(pod.status.containerStatuses.first?.state.running.isPresent == true)
    #expect(step() == .nothing)
    pod.json.set("1970-01-01T00:00:00Z", at: "metadata", "deletionTimestamp")
    _ = step()
    #expect(pod.isTerminal && !pod.isReady)
    #expect(step() == .remove)
  }
}
