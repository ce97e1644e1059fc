import ArgumentParser
import ClusterConfiguration
import ControlPlane

/// Flags that override `ServerSettings`.
struct SettingsOptions: ParsableArguments {
  @Option(
    help: ArgumentHelp(
      """
      Override a setting, such as drills=true or backups.interval=6h. Repeatable. \
      `taffrail config settings` lists the keys.
      """, valueName: "KEY=VALUE"))
  var set: [String] = []

  @Option(
    parsing: .unconditional,
    help: ArgumentHelp(
      """
      Controllers to run: all (default), none, or a comma-separated list, in which -NAME disables \
      one. `taffrail config controllers` lists the names.
      """, valueName: "all|none|LIST"))
  var controllers: String?

  @Option(help: ArgumentHelp("Comma-separated admission plugins to disable.", valueName: "list"))
  var disableAdmissionPlugins: String?

  @Option(help: ArgumentHelp("Allow privileged containers (default: true).", valueName: "bool"))
  var allowPrivileged: Bool?

  @Option(
    help: ArgumentHelp(
      "Certificate lifetime, from 10s to 1825d (default: 365d). Renewal starts at half of it.",
      valueName: "duration"))
  var certificateLifetime: String?

  @Option(
    help: ArgumentHelp(
      "Event loops of the API server, from 1 to 64 (default: auto, one per available core).",
      valueName: "auto|count"))
  var apiThreads: String?

  @OptionGroup var access: AccessOptions
  @OptionGroup var etcd: EtcdOptions

  func validate() throws {
    if let error = try applied(to: ServerSettings()).controllerError {
      throw ValidationError("--controllers: \(error)")
    }
  }

  /// Returns `settings` with the values of the flags that were given.
  func applied(to settings: ServerSettings) throws -> ServerSettings {
    var overrides: [(flag: String?, key: String, text: String?)] = [
      ("--controllers", "controllers", controllers),
      ("--disable-admission-plugins", "disableAdmissionPlugins", disableAdmissionPlugins),
      ("--allow-privileged", "allowPrivileged", allowPrivileged.map { String($0) }),
      ("--certificate-lifetime", "certificateLifetime", certificateLifetime),
      ("--api-threads", "apiThreads", apiThreads),
    ]
    for assignment in set {
      guard let equals = assignment.firstIndex(of: "=") else {
        throw ValidationError("--set must be KEY=VALUE, not \(assignment.debugDescription)")
      }
      overrides.append(
        (nil, String(assignment[..<equals]), String(assignment[equals...].dropFirst())))
    }
    var settings = try etcd.applied(to: access.applied(to: settings))
    try settings.override(overrides)
    return settings
  }
}

extension ServerSettings {
  /// Sets each key whose flag was given.
  ///
  /// - Throws: `ValidationError` that names the flag, or the key if `flag` is nil.
  mutating func override(_ flags: [(flag: String?, key: String, text: String?)]) throws {
    for case (let flag, let key, let text?) in flags {
      do { try set(key, to: text, flag: flag) } catch { throw ValidationError("\(error)") }
    }
  }
}
