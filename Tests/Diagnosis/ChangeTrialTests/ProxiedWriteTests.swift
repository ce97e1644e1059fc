import ClusterChecks
import JSONDocument
import Keyspace
import LogHistory
import NIOHTTP1
import Testing

@testable import ChangeTrial

struct ProxiedWriteTests {
  private static let maps: String = "/api/v1/namespaces/a/configmaps"

  @Test(arguments: [
    ("PATCH", "/apis/apps/v1/namespaces/a/deployments/web/scale", "deployments/a/web"),
    ("POST", "/api/v1/namespaces/a/pods/web/eviction", "pods/a/web"),
    ("DELETE", "/api/v1/namespaces/a", "namespaces/a"),
    ("DELETE", maps + "?labelSelector=a", "configmaps/a"),
    ("GET", maps, nil), ("POST", maps + "?dryRun=All", nil),
    ("POST", "/api/v1/namespaces/a/pods/web/exec", nil),
    ("POST", "/api/v1/namespaces/a/serviceaccounts/b/token", nil),
    ("POST", "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews", nil),
  ])
  func onlyRequestsThatStoreAreWrites(method: String, uri: String, subject: String?) {
    #expect(ProxiedWrite(HTTPMethod(rawValue: method), uri: uri)?.subject.description == subject)
  }

  @Test func aDeletionAsksForADryRunInItsBody() throws {
    var write = try #require(ProxiedWrite(.DELETE, uri: Self.maps + "/x"))
    let bodies = [#"{"dryRun": ["All"]}"#, "k8s\0*\u{3}All", "{}", ""]
    let results = bodies.map { body in
      write.body = Array(body.utf8)
      return write.isDryRun
    }
    #expect(results == [true, true, false, false])
  }

  @Test func notesSelectOnlyTheCommandsOwnVersions() throws {
    func event(_ version: UInt64, _ kind: Event.Kind = .put) -> LoggedEvent {
      var event = LoggedEvent(
        revision: version / 10, kind: kind, key: Key("configmaps/a/x"), value: [],
        previousRevision: 1, provenance: Provenance(user: "", verb: ""), timeMilliseconds: 0)
      event.evidence = Evidence(sighting: .watched, sourceVersion: version)
      return event
    }
    let patch = try #require(ProxiedWrite(.PATCH, uri: Self.maps + "/x"))
    let delete = try #require(ProxiedWrite(.DELETE, uri: Self.maps + "/x"))
    let notes =
      patch.notes(of: ["metadata": ["resourceVersion": "20"]], previous: 10)
      + patch.notes(of: ["metadata": ["resourceVersion": "30"]], previous: 30)
      + delete.notes(of: ["kind": "Status"], previous: 50)
    let recorded = [event(20), event(30), event(40, .delete), event(50), event(60, .delete)]
    let found = TrialWrites.match(notes, among: [Key("configmaps/a/x"): recorded])
    #expect(found.events.map(\.revision) == [2, 6] && found.missing.isEmpty)
    #expect(TrialWrites.match(notes, among: [:]).isIncomplete)
    let lost = TrialWrites.match([NotedWrite(subject: patch.subject, effect: .unknown)], among: [:])
    #expect(lost.missing == [patch.subject] && !lost.isIncomplete)
  }
}
