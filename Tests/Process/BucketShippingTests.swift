import ClusterConfiguration
import Foundation
import Keyspace
import SecretEncryption
import TestSupport
import Testing

@testable import ClusterBackups
@testable import ClusterHarness
@testable import EventStore
@testable import S3Client

/// One S3 server for a suite, with an additional HTTPS port.
private struct SharedS3Server: SuiteTrait, TestScoping {
  @TaskLocal static var plain: S3Settings = S3Settings()
  @TaskLocal static var secure: S3Settings = S3Settings()

  func provideScope(
    for test: Test, testCase: Test.Case?, performing body: @Sendable () async throws -> Void
  ) async throws {
    let folder = try TemporaryDirectory()
    let keys = try StandalonePKI.ensure(
      directory: folder.path + "/pki", hosts: ["127.0.0.1"], lifetimeSeconds: 3_600)
    let port = try FreePorts.find(1)[0]
    let server = try await S3Server(arguments: [
      "-s3.port.https=\(port)", "-s3.cert.file=\(keys.api.certificate)",
      "-s3.key.file=\(keys.api.key)",
    ])
    var settings = S3Settings()
    settings.endpoint = S3Settings.Endpoint(server.endpoint)
    settings.credentialsFile = server.credentialsFile
    var secure = settings
    secure.endpoint = S3Settings.Endpoint("https://127.0.0.1:\(port)")
    secure.caFile = keys.authority
    try await Self.$plain.withValue(settings) {
      try await Self.$secure.withValue(secure) { try await body() }
    }
    try await server.stop()
    withExtendedLifetime(folder) {}
  }
}

/// The shipper and the download, on a real replica and a real S3 server.
@Suite(.needsRunner, .needsS3Server, SharedS3Server()) private struct BucketShippingTests {
  private func settings(_ base: S3Settings = SharedS3Server.plain, prefix: String = "\(UUID())")
    -> S3Settings
  {
    var settings = base
    settings.location = S3Settings.Location("s3://backups/" + prefix)
    return settings
  }

  private func expectError(
    _ text: String, sourceLocation: SourceLocation = #_sourceLocation,
    _ body: () async throws -> Any
  ) async {
    var message = "no error"
    do { _ = try await body() } catch { message = "\(error)" }
    #expect(message.contains(text), sourceLocation: sourceLocation)
  }

  @Test func restoresAnyMomentAcrossLeaderChanges() async throws {
    let cluster = try await ShippedReplica(settings(SharedS3Server.secure, prefix: "a b+c&d/ü"))
    cluster.configuration.batchBytes = 150
    var random = SplitMix64(seed: 1)
    func write() async throws {
      for _ in 0..<25 {
        let key = random.next() % 12
        try await cluster.write([
          .put(key: Key("k/\(key)"), value: Array("<> \(random.next())".utf8), revisionOffset: 1),
          .delete(key: Key("k/\((key + 1 + random.next() % 11) % 12)")),
        ])
      }
    }
    try await write()
    let stream = try await cluster.lead()
    try await write()
    #expect(try await cluster.lead { _ in try await write() }.id == stream.id)
    #expect(try await stream.fullBackups().count == 1)
    try await cluster.expectRestore()
    for revision in [10, 27, 40, 63] as [Revision] {
      try await cluster.expectRestore(.revision(revision), gives: revision)
    }
    try await cluster.expectRestore(.time(cluster.epoch + 45), gives: 45)
    await expectError("ends at revision 76") { try await cluster.restore(.revision(77)) }

    var paged: [String] = []
    try await cluster.bucket.forEachPage(stream.key("events/"), limit: 2) { page in
      paged += page.objects.map(\.key)
      return true
    }
    #expect(try await stream.batches(after: 0).map { stream.key($0.name) } == paged)

    // A missing batch is an error that names the last revision before it.
    let lost = try await stream.batches(after: 0)[2]
    try await cluster.bucket.delete(stream.key(lost.name))
    let since = try #require(lost.since)
    await expectError("pass --at \(since)") { try await cluster.restore(.newest) }
    try await cluster.expectRestore(.revision(since), gives: since)
    await cluster.replica.shutdown()
  }

  @Test func aFullBackupBridgesCompactedEvents() async throws {
    let cluster = try await ShippedReplica(settings())
    let stream = try await cluster.lead()
    for key in ["a", "b"] { try await cluster.put(key) }
    cluster.replica.hub.forget(before: cluster.revision)
    try await cluster.lead { shipper in
      try await cluster.catchUp(shipper)
      try await cluster.put("later")
    }
    #expect(try await stream.fullBackups().count == 2)
    try await cluster.expectRestore()
    await cluster.replica.shutdown()
  }

  @Test func retentionDeletesOnlyItsOwnExpiredObjects() async throws {
    let cluster = try await ShippedReplica(settings())
    let stream = try await cluster.lead()
    try await cluster.put("a")
    try await cluster.lead()
    let first = try await stream.fullBackups() + stream.batches(after: 0)
    let foreign =
      first.map { "\(StreamID(parent: stream.id))/\($0.name)" }
      + ["full/notes", "events/notes"].map(stream.key)
    for key in foreign { try await cluster.bucket.put(key, [1]) }
    cluster.configuration.fullInterval = .milliseconds(400)
    cluster.configuration.s3.retentionSeconds = 1
    try await cluster.lead { _ in
      try await eventually("the first objects expire") {
        try await cluster.put("b")
        let present = try await stream.fullBackups() + stream.batches(after: 0)
        return Set(present).isDisjoint(with: first)
      }
    }
    for key in foreign { #expect(try await cluster.bucket.get(key, range: 0..<1) == [1]) }
    let fulls = try await stream.fullBackups()
    let summary = try #require(
      StreamSummary(id: stream.id, fulls: fulls, newestBatch: try await stream.newestBatch()))
    _ = try summary.chain(from: fulls[0], among: try await stream.batches(after: 0), to: .newest)
    #expect(try await cluster.restore(.newest, stream: "\(stream.id)").restored == cluster.revision)
    await cluster.replica.shutdown()
  }

  @Test func anEarlierFullBackupReplacesACorruptOne() async throws {
    let cluster = try await ShippedReplica(settings())
    let stream = try await cluster.lead()
    let noise = try FileHandle(forReadingFrom: URL(fileURLWithPath: "/dev/urandom"))
    for number in 0..<4 {
      try await cluster.put("\(number)", Array(try #require(try noise.read(upToCount: 2_500_000))))
    }
    try await cluster.lead()
    let (file, header) = try await cluster.fullBackup()
    let large = StreamObject(revision: header.revision, timeMilliseconds: header.timeMilliseconds)
    let cipher = try StreamCipher(passphrase: Array("first".utf8), stream: stream.id, cost: 10)
    // An upload that a crashed leader left behind.
    let path = cluster.bucket.path(stream.key("full/1-1"))
    _ = try await cluster.bucket.connection.send(
      S3Request(method: "POST", path: path, query: ["uploads": ""]), action: "begin")
    try await EncryptedStream(bucket: cluster.bucket, cipher: cipher).write(file: file, as: large)
    #expect(try await cluster.bucket.abortUploads(in: stream.key("")) == 0)
    let stored = try #require(try await stream.fullBackups().last)
    #expect(stored.size > S3Bucket.partBytes(objectBytes: stored.size))
    try await cluster.expectRestore()

    let start = try await cluster.bucket.get(stream.key(large.name), range: 0..<5_000)
    try await cluster.bucket.put(stream.key(large.name), start)
    try await cluster.expectRestore()
    await cluster.replica.shutdown()
  }

  @Test func aGapIsReportedAndHealed() async throws {
    let cluster = try await ShippedReplica(settings())
    let stream = try await cluster.lead { shipper in
      for key in ["a", "b", "c"] {
        try await cluster.catchUp(shipper)
        try await cluster.put(key)
      }
    }
    let batches = try await stream.batches(after: 0)
    try #require(batches.count >= 3)
    try await cluster.bucket.delete(stream.key(batches[1].name))
    await expectError("lacks events") { try await cluster.restore(.newest) }
    try await cluster.lead { shipper in
      try await eventually("a full backup follows") {
        shipper.status.newestFull?.revision == cluster.revision && shipper.status.error == nil
      }
      #expect(shipper.status.gaps == 1)
    }
    try await cluster.expectRestore()
    await cluster.replica.shutdown()
  }

  @Test func aFollowerReportsAnotherPassphrase() async throws {
    let cluster = try await ShippedReplica(settings())
    let stream = try await cluster.lead()
    var check = StandbyCheck(configuration: cluster.configuration)
    try await check.run(stream: stream.id)
    try cluster.setPassphrase("second")
    await expectError("every server must have the same") { try await check.run(stream: stream.id) }
    await cluster.replica.shutdown()
  }

  @Test func aDownloadHasNoUnsealedKeysOnDisk() async throws {
    let cluster = try await ShippedReplica(settings())
    try await cluster.lead()
    let restore = try await cluster.restore(.newest)
    #expect(restore.attachments.map(BackupKeys.isSealed) == [true])
    await cluster.replica.shutdown()
  }

  @Test func aNewPassphraseOrAnEmptiedBucketGetsAFullBackup() async throws {
    let cluster = try await ShippedReplica(settings())
    let stream = try await cluster.lead { shipper in
      try await cluster.catchUp(shipper)
      let before = shipper.status.newestFull
      try cluster.setPassphrase("second")
      try await eventually("a full backup follows") {
        shipper.status.newestFull.map { $0.name != before?.name } == true
      }
      #expect(shipper.status.lastOfOtherPassphrase?.name == before?.name)
      try await cluster.put("a")
    }
    try await cluster.expectRestore(passphrase: "\u{FEFF}second\r\n\r\n")
    await expectError("wrong passphrase") { try await cluster.restore(.newest) }
    for object in try await stream.fullBackups() + stream.batches(after: 0) {
      try await cluster.bucket.delete(stream.key(object.name))
    }
    await expectError("has no full backup") { try await cluster.restore(.newest) }
    try await cluster.lead()
    try await cluster.expectRestore(passphrase: "second")
    await cluster.replica.shutdown()
  }

  @Test(arguments: [0, 5])
  func aRolledBackStoreStartsAnotherStream(divergentWrites: Int) async throws {
    let s3 = settings()
    let (original, copy) = (try await ShippedReplica(s3), try await ShippedReplica(s3))
    let stream = try await original.lead()
    for key in ["a", "b"] { try await original.put(key) }
    try await original.lead()
    let record = try #require(original.replica.current().get(StreamRecord.key))
    try await copy.put("\(record.key)", record.value)
    for _ in 0..<divergentWrites { try await copy.put("other") }
    let branch = try await copy.lead()
    #expect(branch.id != stream.id && branch.id.family == stream.id.family)
    let restored = try await original.restore(.newest, stream: "\(stream.id)")
    #expect(try restored.entries(prefix: Key("")) == original.states[3])
    await original.replica.shutdown()
    await copy.replica.shutdown()
  }

  /// A deposed leader cancels its requests, and must be able to lead again.
  @Test func aRequestEndsWhereverItIsCancelled() async throws {
    let bucket = try S3Bucket(settings())
    for delay in 0..<40 {
      let request = Task { try await bucket.list("") }
      try await Task.sleep(for: .microseconds(delay * 50))
      request.cancel()
      do { #expect(try await request.value.objects.isEmpty) } catch {
        #expect(error is CancellationError)
      }
    }
  }

  @Test func errorsNameTheirCause() async throws {
    let folder = try TemporaryDirectory()
    var (badKey, badBucket, badCA) = (settings(), settings(), settings(SharedS3Server.secure))
    badKey.credentialsFile = folder.path + "/credentials"
    try "AWS_ACCESS_KEY_ID=taffrail\nAWS_SECRET_ACCESS_KEY=wrong"
      .write(toFile: badKey.credentialsFile, atomically: true, encoding: .utf8)
    badBucket.location = S3Settings.Location("s3://missing")
    badCA.caFile = try StandalonePKI.ensure(
      directory: folder.path + "/pki", hosts: ["127.0.0.1"], lifetimeSeconds: 3_600
    ).authority
    let table = [
      (badKey, "check the credentials"), (badBucket, "create the bucket"),
      (badCA, "unknown authority"),
    ]
    for (settings, advice) in table {
      await expectError(advice) { try await S3Bucket(settings).list("") }
    }
    withExtendedLifetime(folder) {}
  }
}
