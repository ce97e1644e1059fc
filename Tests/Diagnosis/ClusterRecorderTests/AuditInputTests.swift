import JSONDocument
import Testing

@testable import ClusterRecorder

struct AuditInputTests {
  private static let event: String = #"""
    { "auditID" : "a", "stage": "ResponseComplete", "verb": "create", "userAgent": "a\"},:[\\",
      "requestURI": "/api?fieldManager=m", "user": {"username": "u", "groups": ["x", "y"]},
      "impersonatedUser": {"username": "v"}, "responseStatus": {"code": 201},
      "objectRef": {"apiGroup": "g", "resource": "r", "subresource": "binding", "namespace": "n"},
      "requestObject": {"spec": [{"dryRun": []}]},
      "responseObject": {"metadata": {"name": "o", "resourceVersion": "7"}},
      "requestReceivedTimestamp": "2030-01-01T00:00:00Z", "stageTimestamp": "2030-01-01T00:00:01Z" }
    """#

  private func requests(in bytes: some Sequence<UInt8>) -> [AuditedRequest]? {
    let inbox = AuditInbox(oldest: 0)
    return Array(bytes).withUnsafeBytes(inbox.add) ? inbox.take() : nil
  }

  @Test func scanningAgreesWithParsing() throws {
    let parsed = try #require(AuditedRequest(try JSONValue(parsing: Self.event)))
    #expect(requests(in: Self.event.utf8) == [parsed])
    let dryRun = Self.event.replacing("spec", with: "dryRun")
    let list = #"{"items": [\#(Self.event), 1, \#(dryRun), \#(Self.event)]}"#.utf8
    #expect(requests(in: list) == [parsed, parsed])
    #expect((0..<list.count).allSatisfy { requests(in: list.prefix($0)) == nil })
  }

  @Test(arguments: ["{}", "[]", "{:}", "{,:,}", #"{"items":1}"#, #"{"items":[]}x"#])
  func otherDocumentsAreRejected(text: String) { #expect(requests(in: text.utf8) == nil) }

  @Test(arguments: [
    ("audit-2030-01-02T03-04-05.678.log", true), ("audit.log.1", true),
    ("audit.log-20300102", true),
    ("audit.log", false), ("audit-2.log", false), ("audit.log.2.gz", false),
  ])
  func rotatedFilesAreRecognized(name: String, isRotation: Bool) {
    #expect(AuditLogReader.isRotation(name, of: "audit.log") == isRotation)
  }
}
