import ArgumentParser
import ClusterTools
import EventStore

/// The flags that `cluster restore` and `init --restore` share.
struct RestoreOptions: ParsableArguments {
  @Option(help: "Revision or time to restore: 214, 10m or an RFC 3339 time.")
  var at: String?
  @OptionGroup var passphrase: PassphraseOptions
  @Option(help: "A secret-keys file with encryption keys that the source lacks.")
  var keys: String?

  var isEmpty: Bool { at == nil && passphrase.passphraseFile == nil && keys == nil }

  func validate() throws { _ = try moment() }

  func moment() throws -> StoreRestore.Moment {
    guard let at else { return .newest }
    if let revision = UInt64(at) { return .revision(revision) }
    return .time(try Position.time(at, option: "--at"))
  }

  func restoreKeys() throws -> RestoreKeys {
    RestoreKeys(passphrase: try passphrase.read(), keyFile: keys)
  }
}
