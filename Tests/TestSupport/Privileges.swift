import Foundation

/// The privileged operations that tests may use, each found by trial. Being root does not tell,
/// because a container's root may lack capabilities or have its system calls filtered.
public enum Privileges {
  /// Whether file systems can be mounted.
  public static let canMount: Bool = succeeds("unshare --mount mount -t tmpfs tmpfs /tmp")
  /// Whether network namespaces with veth devices can be created.
  public static let canCreateNetworks: Bool = succeeds(
    "unshare --net ip link add name one type veth peer name two")
  /// Whether NAT rules can be loaded in a new network namespace.
  public static let canLoadRules: Bool = succeeds(
    "unshare --net nft 'table ip t { chain c { type nat hook postrouting priority 0; masquerade; }; }'"
  )
  /// Whether the sysctls of a new network namespace can be set.
  public static let canSetSysctls: Bool = succeeds(
    "unshare --net sh -c 'echo 1 >/proc/sys/net/ipv4/ip_forward'")
  /// Whether tests can route packets between network namespaces.
  public static let canRoute: Bool = canMount && canCreateNetworks && canLoadRules && canSetSysctls
  /// Whether this process has CAP_SYS_ADMIN, which creating a UTS namespace requires.
  public static let isAdministrator: Bool = succeeds("unshare --uts true")

  private static func succeeds(_ command: String) -> Bool {
    let script = "export PATH=$PATH:/usr/sbin:/sbin; \(command) >/dev/null 2>&1"
    let arguments = ["sh", "-c", script].map { (text: String) in strdup(text) }
    defer { for argument in arguments { free(argument) } }
    var pid: pid_t = 0
    guard posix_spawn(&pid, "/bin/sh", nil, nil, arguments + [nil], environ) == 0 else {
      return false
    }
    var status: Int32 = -1
    while waitpid(pid, &status, 0) < 0, errno == EINTR {}
    return status == 0
  }
}
