import JSONDocument
import KubernetesClient
import KubernetesCore
import Testing

@testable import ControllerFixtures

@Suite struct EventRecorderTests {
  /// Reports each write as its verb, the Event's count and the cause.
  private struct Client: ClientStub {
    let writes: AsyncStream<String>.Continuation
    /// Patches with this count fail as if the Event had expired.
    var expiresAt: Int64?

    func create(
      _ resource: GroupVersionResource, namespace: String?, object: JSONValue,
      subresource: (name: String, subresource: String)?
    ) async throws -> JSONValue {
      writes.yield("create \(object["reason"]?.stringValue ?? "") @\(WriteContext.cause)")
      return object
    }

    func patch(
      _ resource: GroupVersionResource, namespace: String?, name: String, patch: JSONValue,
      type: PatchType, subresource: String?
    ) async throws -> JSONValue {
      let count = patch["count"]?.intValue ?? 0
      if count == expiresAt { throw APIStatus.notFound(resource, name: name) }
      writes.yield("count \(count) @\(WriteContext.cause)")
      return patch
    }

    func list(_ resource: GroupVersionResource, namespace: String?, options: ListOptions)
      async throws -> ObjectList
    { ObjectList(items: [], resourceVersion: "1") }

    func watch(
      _ resource: GroupVersionResource, namespace: String?, after resourceVersion: String,
      options: ListOptions, receive: @escaping @Sendable ([WatchEvent]) -> Void
    ) async throws {}
  }

  /// Records one batch, and returns its writes through `last`.
  private func writes(
    of batch: [(reason: String, cause: UInt64)], expiresAt: Int64? = nil, through last: String
  ) async -> [String] {
    let (stream, continuation) = AsyncStream<String>.makeStream()
    let recorder = EventRecorder(
      client: Client(writes: continuation, expiresAt: expiresAt), component: "test")
    for (reason, cause) in batch {
      await WriteContext.with(WriteCause(revision: cause)) {
        recorder.record(
          about: ObjectReference(
            apiVersion: "v1", kind: "Pod", namespace: "n", name: reason, uid: reason),
          reason: reason, message: "m")
      }
    }
    let running = Task { await recorder.run() }
    defer { running.cancel() }
    var writes: [String] = []
    for await write in stream {
      writes.append(write)
      if write == last { break }
    }
    return writes
  }

  @Test func repetitionsWithOneCauseShareAPatch() async {
    let found = await writes(
      of: [("A", 5), ("A", 5), ("B", 6), ("A", 5), ("B", 6), ("A", 5)], through: "count 2 @6")
    #expect(found == ["create A @5", "create B @6", "count 4 @5", "count 2 @6"])
  }

  @Test func everyCauseIsWrittenInOrder() async {
    let found = await writes(
      of: [("A", 5), ("A", 5), ("A", 6), ("A", 6), ("A", 5)], through: "count 5 @5")
    #expect(found == ["create A @5", "count 2 @5", "count 4 @6", "count 5 @5"])
  }

  /// The batch uses up the object's rate limit before the expiry is noticed.
  @Test func repetitionsOfAnExpiredEventMakeANewOne() async {
    let found = await writes(
      of: Array(repeating: ("A", 5), count: 25), expiresAt: 25, through: "count 24 @5")
    #expect(found == ["create A @5", "create A @5"] + (2...24).map { "count \($0) @5" })
  }
}
