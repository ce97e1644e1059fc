import JSONDocument

/// What a pod asks for that this node can't or won't give. Such a pod fails before anything of it
/// runs. Pure.
enum PodRefusal {
  /// Sysctls that change nothing outside the pod: upstream's list for kernels from 4.15.
  static let safeSysctls: Set<String> = [
    "kernel.shm_rmid_forced", "net.ipv4.ip_local_port_range", "net.ipv4.tcp_syncookies",
    "net.ipv4.ping_group_range", "net.ipv4.ip_unprivileged_port_start",
    "net.ipv4.ip_local_reserved_ports", "net.ipv4.tcp_keepalive_time",
    "net.ipv4.tcp_fin_timeout", "net.ipv4.tcp_keepalive_intvl", "net.ipv4.tcp_keepalive_probes",
    "net.ipv4.tcp_rmem", "net.ipv4.tcp_wmem",
  ]

  /// - Parameter hasAppArmor: whether the node's kernel enforces AppArmor profiles.
  /// - Returns: nil for a pod that may run.
  static func reason(_ pod: PodSpecification, hasAppArmor: Bool) -> PodFailure? {
    let spec = pod.view.spec.json
    for setting in spec.at("securityContext", "sysctls")?.arrayValue ?? [] {
      if let problem = sysctl(dotted(setting["name"]?.stringValue ?? ""), spec) {
        return PodFailure(reason: "SysctlForbidden", message: "forbidden sysctl: \(problem)")
      }
    }
    if spec.at("securityContext", "supplementalGroupsPolicy")?.stringValue == "Strict" {
      return PodFailure(
        reason: "SupplementalGroupsPolicyNotSupported",
        message: "SupplementalGroupsPolicy=Strict is not supported in this node")
    }
    let wantsAppArmor = pod.allContainers.contains {
      let type = ContainerSecurity.appArmorProfile(pod: pod.view, container: $0.json)?["type"]
      return type != nil && type != "Unconfined"
    }
    if wantsAppArmor, !hasAppArmor {
      return PodFailure(
        reason: "AppArmor",
        message: "Cannot enforce AppArmor: AppArmor is not enabled on the host")
    }
    return nil
  }

  /// Sysctls may be written as paths; then dots belong to names.
  static func dotted(_ name: String) -> String {
    guard let first = name.first(where: { $0 == "." || $0 == "/" }), first == "/" else {
      return name
    }
    return String(name.map { $0 == "/" ? "." : $0 == "." ? "/" : $0 })
  }

  private static func sysctl(_ name: String, _ spec: JSONValue) -> String? {
    guard safeSysctls.contains(name) else { return "\"\(name)\" not allowlisted" }
    if name.hasPrefix("net."), spec["hostNetwork"]?.boolValue == true {
      return "\"\(name)\" not allowed with host net enabled"
    }
    if name.hasPrefix("kernel.shm"), spec["hostIPC"]?.boolValue == true {
      return "\"\(name)\" not allowed with host ipc enabled"
    }
    return nil
  }
}
