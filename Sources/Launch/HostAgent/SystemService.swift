import ChildProcesses
import ClusterConfiguration
import Foundation
import PodNetwork
import Supervision
import UserText

/// The systemd unit that runs `taffrail run` for one data directory.
public struct SystemService: Sendable {
  static let name: String = "taffrail.service"
  public static let packagedExecutable: String = "/usr/bin/taffrail"
  /// Marks a unit that `init` or `join` wrote, which `reset` removes again.
  private static let header: String = "# Written by taffrail; `taffrail reset` removes this file.\n"

  let home: TaffrailHome
  /// The directory that holds `etc`, `lib`, `run` and `usr`.
  var root: String = ""
  var systemctl: @Sendable ([String]) async throws -> Void = {
    try await CommandRunner.check(Command(["systemctl"] + $0))
  }

  /// Returns the unit file's text.
  ///
  /// - Throws: `OperationError` for a path that a unit file cannot express.
  public static func unit(executable: String, home: String) throws -> String {
    """
    [Unit]
    Description=Taffrail Kubernetes host
    Documentation=man:taffrail(1)
    Wants=network-online.target
    After=network-online.target time-sync.target
    # At shutdown, these must run until the pods have stopped.
    After=dbus.service containerd.service crio.service
    StartLimitIntervalSec=0

    [Service]
    \(try environment(home: home))
    EnvironmentFile=-/etc/default/taffrail
    ExecStart=\(try quoted(executable)) run
    Restart=always
    RestartSec=2
    # Containers keep running while the service restarts.
    KillMode=process
    # At shutdown, pods get up to 10 minutes to stop.
    TimeoutStopSec=11min
    Delegate=yes
    OOMScoreAdjust=-999
    OOMPolicy=continue
    TasksMax=infinity
    LimitNOFILE=1048576

    [Install]
    WantedBy=multi-user.target

    """
  }

  /// Explains why the service cannot be started for this data directory; nil if it can.
  var unavailability: String? {
    let manual = "repeat the command with --no-start, then run `taffrail run`"
    guard FileManager.default.fileExists(atPath: "\(root)/run/systemd/system") else {
      return "systemd is not running, so \(Self.name) cannot be started; \(manual) in the "
        + "foreground or from your init system"
    }
    guard access("\(root)/etc/systemd/system", W_OK) == 0 else {
      return "starting \(Self.name) requires root; use sudo, or \(manual)"
    }
    let isDefaultUsed = FileManager.default.fileExists(
      atPath: root + TaffrailHome(path: TaffrailHome.defaultHostPath).hostFile)
    guard servesHome || localUnit == nil && (isDefaultHome || !isDefaultUsed) else {
      return "\(Self.name) already serves another data directory; \(manual)"
    }
    return nil
  }

  /// Enables and starts the service. Writes a unit unless an installed one already fits.
  func enableAndStart(executable: String) async throws {
    if let unavailability { throw OperationError(unavailability) }
    let isWritten = localUnit?.hasPrefix(Self.header) == true
    let packageFits = isPackaged && isDefaultHome && executable == Self.packagedExecutable
    if isWritten || localUnit == nil && !packageFits {
      let unit = try Self.unit(executable: executable, home: home.path)
      try AtomicFile.write(Self.header + unit, to: localPath, mode: 0o644)
    }
    try await systemctl(["daemon-reload"])
    try await systemctl(["enable", "--now", Self.name])
  }

  /// Stops and disables the service if it serves this data directory, and removes a written unit.
  func remove() async throws {
    guard unavailability == nil, servesHome else { return }
    try await systemctl(["disable", "--now", Self.name])
    guard localUnit?.hasPrefix(Self.header) == true else { return }
    unlink(localPath)
    try await systemctl(["daemon-reload"])
  }

  private var localPath: String { "\(root)/etc/systemd/system/\(Self.name)" }
  private var localUnit: String? { try? AtomicFile.read(localPath) }
  private var isDefaultHome: Bool { home.path == TaffrailHome.defaultHostPath }

  private var isPackaged: Bool {
    ["/lib", "/usr/lib", "/usr/local/lib"].contains {
      FileManager.default.fileExists(atPath: "\(root)\($0)/systemd/system/\(Self.name)")
    }
  }

  private var servesHome: Bool {
    guard let unit = localUnit else { return isPackaged && isDefaultHome }
    guard unit.contains("TAFFRAIL_HOME") else { return isDefaultHome }
    return unit.components(separatedBy: "\n").contains {
      $0 == (try? Self.environment(home: home.path))
    }
  }

  private static func environment(home: String) throws -> String {
    "Environment=" + (try quoted("TAFFRAIL_HOME=\(home)"))
  }

  private static func quoted(_ text: String) throws -> String {
    guard !text.utf8.contains(where: { $0 < 32 || $0 == 127 || "\"'\\$".utf8.contains($0) }) else {
      throw OperationError(
        "\(text.debugDescription) cannot be used in a systemd unit; use a path without quotes, "
          + "backslashes, dollar signs and control characters")
    }
    let escaped = Escaping.systemd.apply(to: text)
    return text.utf8.contains(0x20) ? "\"\(escaped)\"" : escaped
  }
}
