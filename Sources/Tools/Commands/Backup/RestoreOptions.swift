import ArgumentParser
import ClusterBackups
import ClusterConfiguration
import ClusterTools
import EventStore

/// The flags that select what is restored, which `backup verify` takes too.
struct RestoreOptions: ParsableArguments {
  @Option(help: "Revision or time to restore: 214, 10m or an RFC 3339 time.")
  var at: String?
  @OptionGroup var passphrase: PassphraseOptions
  @Option(help: "A secret-keys file with encryption keys that the source lacks.")
  var keys: String?
  @Option(
    help: ArgumentHelp(
      """
      Revisions to skip; must exceed the number of writes that the old cluster made after the \
      backup (default: 1000000 and one per millisecond since the source's last write; into etcd, \
      1000000, or 1000 if the cluster's last revision is known).
      """, valueName: "count"))
  var revisionMargin: UInt64?
  @OptionGroup var bucket: BucketOptions

  var isEmpty: Bool {
    at == nil && passphrase.passphraseFile == nil && keys == nil && revisionMargin == nil
      && bucket.isEmpty
  }

  func validate() throws {
    _ = try moment()
    if let revisionMargin, !(2...1 << 40).contains(revisionMargin) {
      throw ValidationError("--revision-margin must be 2 to \(1 << 40), not \(revisionMargin)")
    }
  }

  func moment() throws -> StoreRestore.Moment {
    guard let at else { return .newest }
    if let revision = UInt64(at) { return .revision(revision) }
    return .time(try Position.time(at, option: "--at"))
  }

  /// Calls `body` with a local path for `source`, which is downloaded if it names a bucket.
  ///
  /// - Parameters:
  ///   - defaults: Settings for the `--s3` flags that were not given.
  ///   - mode: Nil for a command that restores nothing.
  func withSource<Value>(
    _ source: String, defaults: S3Settings, mode: RestoreMode?,
    _ body: (_ path: String, StoreRestore.Moment, RestoreKeys) async throws -> Value
  ) async throws -> Value {
    if !source.hasPrefix(S3Settings.Location.scheme) { try ReadDenial.check(data: source) }
    let (moment, passphrase) = (try moment(), try passphrase.read())
    let download = try await bucket.download(
      source, at: moment, passphrase: passphrase, defaults: defaults)
    defer { withExtendedLifetime(download) {} }
    let newer = download?.newerWrites ?? []
    if let mode { try mode.accept(newer) } else { for line in newer { print("note: \(line)") } }
    return try await body(
      download?.file.path ?? source, download?.moment ?? moment,
      RestoreKeys(passphrase: passphrase, keyFile: keys, isTrial: mode?.trial == true))
  }
}
