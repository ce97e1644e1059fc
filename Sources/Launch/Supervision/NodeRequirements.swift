import Foundation
import PodNetwork

/// What this machine must offer for nodes that run containers.
public enum NodeRequirements {
  static let runtimePrograms: [String] = ["containerd", "containerd-shim-runc-v2", "ctr", "runc"]
  static let networkPrograms: [String] = [
    "nft", "ip", "nsenter", "sysctl", "unshare", "bridge", "ss",
  ]
  static let programs = runtimePrograms + networkPrograms
  static let searchPath =
    (ProcessInfo.processInfo.environment["PATH"] ?? "")
    + ":/usr/local/sbin:/usr/sbin:/sbin:/usr/local/bin:/usr/bin:/bin"

  /// What is missing, one phrase each; empty where nodes can run containers.
  ///
  /// - Parameters:
  ///   - runsContainerd: False for a node with an external runtime.
  ///   - plugins: The CNI plugins that its containerd runs.
  public static func missing(runsContainerd: Bool = true, plugins: [String] = CNIPlugins.names)
    -> [String]
  {
    guard geteuid() == 0 else { return ["root privileges"] }
    let status = FileManager.default.contents(atPath: "/proc/self/status") ?? Data()
    return missing(
      capabilities: capabilities(status: String(decoding: status, as: UTF8.self)),
      runsContainerd: runsContainerd, plugins: plugins, isExecutable: { access($0, X_OK) == 0 })
  }

  /// Returns the missing prerequisites of WireGuard, in the form of `missing`.
  public static func missingForWireGuard() -> [String] {
    func read(_ path: String) -> String {
      String(decoding: FileManager.default.contents(atPath: path) ?? Data(), as: UTF8.self)
    }
    let release = read("/proc/sys/kernel/osrelease").trimmingCharacters(in: .newlines)
    let hasModule =
      access("/sys/module/wireguard", F_OK) == 0
      || read("/lib/modules/\(release)/modules.dep").contains("/wireguard.ko")
    return missingForWireGuard(hasModule: hasModule) { access($0, X_OK) == 0 }
  }

  static func missingForWireGuard(hasModule: Bool, isExecutable: (String) -> Bool) -> [String] {
    func isInstalled(_ program: String) -> Bool {
      searchPath.split(separator: ":").contains { isExecutable("\($0)/\(program)") }
    }
    return (isInstalled("wg") ? [] : ["the program wg"])
      + (hasModule || isInstalled("wireguard-go")
        ? [] : ["the program wireguard-go or the kernel's WireGuard module"])
  }

  static func missing(
    capabilities: UInt64, runsContainerd: Bool = true, plugins: [String] = CNIPlugins.names,
    isExecutable: (String) -> Bool
  ) -> [String] {
    var missing: [String] = []
    // Numbers of linux/capability.h.
    for (bit, name) in [(12, "CAP_NET_ADMIN"), (21, "CAP_SYS_ADMIN")]
    where capabilities & (1 << UInt64(bit)) == 0 {
      missing.append("the capability \(name)")
    }
    let folders = searchPath.split(separator: ":")
    let required = runsContainerd ? programs : networkPrograms
    for program in required where !folders.contains(where: { isExecutable("\($0)/\(program)") }) {
      missing.append("the program \(program)")
    }
    // An external runtime has its own plugin directory.
    guard runsContainerd else { return missing }
    let pluginFolder = CNIPlugins.directory(isExecutable: isExecutable)
    for plugin in plugins where !isExecutable("\(pluginFolder)/\(plugin)") {
      missing.append("the CNI plugin \(pluginFolder)/\(plugin)")
    }
    return missing
  }

  /// An error message that lists `missing` and the Debian packages that provide it.
  public static func advice(_ missing: [String]) -> String {
    let providers = [
      ("the program containerd", "containerd"), ("the program ctr", "containerd"),
      ("the program runc", "runc"), ("the program nft", "nftables"), ("the program ip", "iproute2"),
      ("the program nsenter", "util-linux"), ("the program unshare", "util-linux"),
      ("the program bridge", "iproute2"), ("the program ss", "iproute2"),
      ("the program sysctl", "procps"), ("the CNI plugin", "containernetworking-plugins"),
      ("the program wg", "wireguard-tools"), ("the program wireguard-go", "wireguard-go"),
    ]
    let packages = Set(
      providers.filter { prefix, _ in missing.contains { $0.hasPrefix(prefix) } }.map(\.1))
    let remedy =
      packages.isEmpty
      ? "Run Taffrail as root, outside an unprivileged container."
      : "On Debian or Ubuntu, run: apt-get install \(packages.sorted().joined(separator: " "))"
    return "cannot run containers; missing: \(missing.joined(separator: ", ")). \(remedy)"
  }

  /// The effective capabilities in the text of /proc/PID/status.
  static func capabilities(status: String) -> UInt64 {
    for line in status.split(separator: "\n") where line.hasPrefix("CapEff:") {
      return line.split(whereSeparator: \.isWhitespace).last.flatMap { UInt64($0, radix: 16) } ?? 0
    }
    return 0
  }
}
