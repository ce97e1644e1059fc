import ClusterChecks
import JSONDocument
import Keyspace
import KubernetesCore
import Testing

@testable import FindingAlerts

struct FindingAlertTests {
  private let fault: Finding = Finding(
    .harm, .serviceWithoutEndpoints, Subject(.services, namespace: "a", name: "web"),
    "<!channel> & \u{1B}[2J")

  @Test(
    arguments: [
      ("https://hooks.slack.com/services/a", "text"),
      ("https://discord.com/api/webhooks/1/a", "content"),
      ("https://discord.com/api/webhooks/1/a/slack", "text"),
      ("https://chat.googleapis.com/v1/a", "text"),
    ], [1, 1_000])
  func aMessageFitsItsReceiverAndHasNoUndoWithoutItsWarnings(
    receiver: (String, String), warnings: Int
  ) throws {
    var alert = Alert(state: .appeared, cluster: "prod", finding: fault, undoCommand: "git revert")
    alert.finding?.message = String(repeating: "@everyone 🔥&&", count: 40_000)
    alert.undoNotes = Array(repeating: "Check first: it may delete a claim.", count: warnings)
    let body = try AlertWebhook(url: receiver.0).body(of: alert)
    let json = try JSONValue(parsing: Array(body.utf8))
    let text = try #require(json[receiver.1]?.stringValue)
    #expect(body.utf8.count <= 28_000 && text.utf16.count <= 2_000)
    #expect(text.contains("Cluster: prod") && !text.contains("@everyone"))
    #expect(
      body.contains("git revert") == (warnings == 1) && text.contains("a claim") == (warnings == 1))
    #expect((json.objectValue?.count == 1) == receiver.0.contains("google"))
  }

  @Test(arguments: ["ContainerCreating", "ImagePullBackOff"])
  func onlyAPodWithoutAnErrorIsStarting(reason: String) {
    let objects: [String: JSONValue] = [
      "services/a/web": ["metadata": ["name": "web"], "spec": ["selector": ["app": "web"]]],
      "pods/a/web": [
        "metadata": ["labels": ["app": "web"]],
        "status": ["containerStatuses": [["state": ["waiting": ["reason": .string(reason)]]]]],
      ],
    ]
    var services = StartingServices(
      ClusterState(
        entries: objects.map {
          Entry(key: Key($0), value: $1.serialized(), createRevision: 1, modRevision: 1)
        }, coverage: Coverage(), time: .now))
    let isStarting = services.explain(fault)
    #expect(isStarting == (reason == "ContainerCreating"))
  }

  @Test func faultsOfTheAlertsFailTheProbeAndAreReportedOnce() throws {
    let store = try AlertStore(path: nil, scope: "all") { _ in }
    store.update { $0.unsent = (0...AlertStore.capacity).map(String.init) }
    store.remove("1", isDelivered: false)
    var health = AlertHealth()
    func notices(_ saveFailure: String? = nil) -> String {
      health.notice(ofSaveFailure: saveFailure)?.detail ?? ""
    }
    (health.isChecking, health.isDelivering) = (true, false)
    #expect(notices().isEmpty && health.unreadiness != nil)
    health.isDelivering = true
    #expect(store.journal.missed == 2 && store.dropped == 2 && health.unreadiness == nil)
    #expect(notices("disk full").contains("disk full"))
    #expect(notices("disk full").isEmpty && health.unreadiness != nil)
    #expect(notices().isEmpty && health.unreadiness == nil)
  }

  @Test func anObjectsTextCannotMentionAChannelOrControlATerminal() {
    let alert = Alert(state: .appeared, cluster: "prod", finding: fault)
    #expect(alert.json["text"]?.stringValue?.contains("&lt;!channel&gt; &amp; ") == true)
    #expect(!alert.text.contains("\u{1B}"))
  }
}
