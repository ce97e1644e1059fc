import ChildProcesses
import ClusterBackups
import ClusterConfiguration
import KubernetesCore
import SecretEncryption
import Synchronization

/// Reads the files that the settings name at intervals, so that `cluster status` shows a broken one
/// before a restart or a failover needs it.
final class SettingFileCheck: Sendable {
  private static let interval: Duration = .seconds(5)

  private let home: TaffrailHome
  private let settings: @Sendable () -> [ServerSettings]
  private let latest: Mutex<[String]> = Mutex([])

  /// - Parameter settings: Returns the running settings and those of the next start.
  init(home: TaffrailHome, settings: @escaping @Sendable () -> [ServerSettings]) {
    self.home = home
    self.settings = settings
  }

  /// One message for each unusable file.
  var errors: [String] { latest.withLock { $0 } }

  /// Runs until the task is cancelled.
  func run() async {
    repeat {
      let all = settings()
      let named = Set(all).filter {
        !$0.authenticationConfig.isEmpty || $0.audit.isEnabled || !$0.backups.passphraseFile.isEmpty
      }
      var found = named.isEmpty ? [] : await OwnThread.value { named.flatMap(self.errors(of:)) }
      // The running shipper reports its own files.
      if let next = all.last?.backups, next != all.first?.backups, next.s3.location != nil {
        do { try await BackupShipper.Configuration(next, home: home).checkFiles() } catch {
          found.append("continuous backup will fail after a restart: \(error)")
        }
      }
      latest.withLock { $0 = Set(found).sorted() }
    } while await Tick.next(Self.interval)
  }

  private func errors(of settings: ServerSettings) -> [String] {
    var errors = settings.accessFileErrors(in: home)
    guard settings.backups.s3.location == nil, !settings.backups.passphraseFile.isEmpty else {
      return errors
    }
    do { _ = try Passphrase.read(file: home.resolve(settings.backups.passphraseFile)) } catch {
      errors.append("cannot use backups.passphraseFile: \(error)")
    }
    return errors
  }
}
