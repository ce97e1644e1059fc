import ClusterConfiguration
import ContainerRuntime
import Foundation
import JSONDocument
import KubernetesCore
import NodeSettings

/// Turns a Pod's fields into the runtime's messages. Pure.
enum ContainerSettings {
  static func sandbox(
    _ pod: PodSpecification, attempt: Int, configuration: KubeletConfiguration
  ) -> PodSandboxConfig {
    let view = pod.view
    var config = PodSandboxConfig()
    config.metadata.name = view.metadata.name
    config.metadata.namespace = view.metadata.namespace
    config.metadata.uid = view.metadata.uid
    config.metadata.attempt = UInt32(clamping: attempt)
    // One in the node's network has the node's name, too: runc gives it none, and refuses to try.
    if !view.usesHostNetwork {
      config.hostname = PodHostname(view, configuration: configuration).ofKernel
    }
    config.logDirectory = configuration.logDirectory(
      namespace: view.metadata.namespace, name: view.metadata.name, uid: view.metadata.uid)
    config.labels = view.metadata.labels.dictionary.merging(labels(view)) { $1 }
    config.annotations = view.metadata.annotations.dictionary
    config.annotations[SandboxAddresses.annotation] = configuration.addresses.joined(separator: ",")
    let isExternal = configuration.settings.network.disabled.contains(.network)
    config.annotations[SandboxAddresses.networkAnnotation] = isExternal ? "true" : nil
    // The built-in network forwards host ports itself.
    if isExternal, !view.usesHostNetwork { config.portMappings = portMappings(pod) }
    config.linux.securityContext.namespaceOptions = namespaces(view)
    config.linux.securityContext.privileged = pod.allContainers.contains {
      $0.json.at("securityContext", "privileged")?.boolValue == true
    }
    for setting in view.json.at("spec", "securityContext", "sysctls")?.arrayValue ?? [] {
      if let name = setting["name"]?.stringValue {
        config.linux.sysctls[SysctlPattern.dotted(name)] = setting["value"]?.stringValue ?? ""
      }
    }
    config.linux.resources = LinuxContainerResources(ContainerResources(sandboxOf: view))
    config.linux.overhead =
      ContainerResources(overheadOf: view).map { LinuxContainerResources($0) } ?? .init()
    // As upstream, whatever the pod's profile, which then need not allow the pause program's calls.
    config.linux.securityContext.seccomp.profileType = .runtimeDefault
    let shared = view.spec.securityContext
    config.linux.securityContext.supplementalGroups = supplementalGroups(view)
    if shared.supplementalGroupsPolicy == "Strict" {
      config.linux.securityContext.supplementalGroupsPolicy = .strict
    }
    if let user = shared.runAsUser {
      config.linux.securityContext.runAsUser.value = user
      // The runtime takes a group only beside a user.
      if let group = shared.runAsGroup { config.linux.securityContext.runAsGroup.value = group }
    }
    if shared.seLinuxOptions.isPresent {
      config.linux.securityContext.selinuxOptions = selinux(shared.seLinuxOptions)
    }
    return config
  }

  /// Returns the host ports, which the runtime passes to CNI plugins such as `portmap`.
  private static func portMappings(_ pod: PodSpecification) -> [PortMapping] {
    let containers = pod.initContainers.filter(\.isSidecar) + pod.containers
    return containers.flatMap(\.view.ports).filter { $0.hostPort ?? 0 > 0 }.map { port in
      var mapping = PortMapping()
      mapping.protocol = ["UDP": .udp, "SCTP": .sctp][port.protocol] ?? .tcp
      mapping.containerPort = Int32(clamping: port.containerPort ?? 0)
      mapping.hostPort = Int32(clamping: port.hostPort ?? 0)
      mapping.hostIp = port.hostIP
      return mapping
    }
  }

  private static func supplementalGroups(_ pod: CoreV1.Pod) -> [Int64] {
    let shared = pod.spec.securityContext
    return [shared.fsGroup].compactMap { $0 } + shared.supplementalGroups
  }

  /// Returns upstream's annotations, except its hash. CRI-O makes the grace period the stop timeout
  /// of the container's systemd scope.
  private static func annotations(_ container: CoreV1.Container, attempt: Int, pod: CoreV1.Pod)
    -> [String: String]
  {
    let (preStop, ports) = (container.lifecycle.preStop, container.ports.map(\.json))
    let values: [String: String?] = [
      "io.kubernetes.container.restartCount": String(attempt),
      "io.kubernetes.container.terminationMessagePath": container.terminationMessagePath,
      "io.kubernetes.container.terminationMessagePolicy": container.terminationMessagePolicy,
      "io.kubernetes.container.preStopHandler": preStop.isPresent ? preStop.json.text : nil,
      "io.kubernetes.container.ports": ports.isEmpty ? nil : JSONValue.array(ports).text,
      "io.kubernetes.pod.terminationGracePeriod": String(pod.terminationGracePeriodSeconds),
    ]
    return values.compactMapValues { $0 }
  }

  private static func selinux(_ options: CoreV1.SELinuxOptions) -> Runtime_V1_SELinuxOption {
    var result = Runtime_V1_SELinuxOption()
    (result.user, result.role) = (options.user, options.role)
    (result.type, result.level) = (options.type, options.level)
    return result
  }

  static func labels(_ pod: CoreV1.Pod) -> [String: String] {
    [
      RuntimeLabel.podName: pod.metadata.name, RuntimeLabel.podNamespace: pod.metadata.namespace,
      RuntimeLabel.podUID: pod.metadata.uid,
    ]
  }

  private static func namespaces(_ pod: CoreV1.Pod) -> NamespaceOption {
    var option = NamespaceOption()
    let spec = pod.spec.json
    option.network = pod.usesHostNetwork ? .node : .pod
    option.ipc = spec["hostIPC"]?.boolValue == true ? .node : .pod
    option.pid =
      spec["hostPID"]?.boolValue == true
      ? .node : spec["shareProcessNamespace"]?.boolValue == true ? .pod : .container
    return option
  }

  static func container(
    _ container: PodSpecification.Container, attempt: Int, pod: PodSpecification, imageID: String
  ) -> ContainerConfig {
    let json = container.json
    var config = ContainerConfig()
    config.metadata.name = container.name
    config.metadata.attempt = UInt32(clamping: attempt)
    config.image.image = imageID
    config.image.userSpecifiedImage = container.image
    config.annotations = annotations(container.view, attempt: attempt, pod: pod.view)
    config.annotations[RuntimeLabel.wantedImage] = container.image
    config.workingDir = json["workingDir"]?.stringValue ?? ""
    config.labels = labels(pod.view)
    config.labels[RuntimeLabel.containerName] = container.name
    config.logPath = "\(container.name)/\(attempt).log"
    config.stdin = json["stdin"]?.boolValue ?? false
    config.stdinOnce = json["stdinOnce"]?.boolValue ?? false
    config.tty = json["tty"]?.boolValue ?? false
    config.linux.securityContext = security(json, pod)
    return config
  }

  /// What would tell a container of the machine, or of who else is on it; upstream's list.
  private static let maskedPaths =
    [
      "/proc/asound", "/proc/acpi", "/proc/interrupts", "/proc/kcore", "/proc/keys",
      "/proc/latency_stats", "/proc/timer_list", "/proc/timer_stats", "/proc/sched_debug",
      "/proc/scsi", "/sys/firmware", "/sys/devices/virtual/powercap",
    ]
    + (0..<ProcessInfo.processInfo.processorCount).map {
      "/sys/devices/system/cpu/cpu\($0)/thermal_throttle"
    }

  private static func security(_ container: JSONValue, _ pod: PodSpecification)
    -> LinuxContainerSecurityContext
  {
    let own = container["securityContext"]
    let shared = pod.view.json.at("spec", "securityContext")
    var context = LinuxContainerSecurityContext()
    context.namespaceOptions = namespaces(pod.view)
    context.privileged = own?["privileged"]?.boolValue ?? false
    context.readonlyRootfs = own?["readOnlyRootFilesystem"]?.boolValue ?? false
    context.noNewPrivs = own?["allowPrivilegeEscalation"]?.boolValue == false
    if let user = (own?["runAsUser"] ?? shared?["runAsUser"])?.intValue {
      context.runAsUser.value = user
    }
    if let group = (own?["runAsGroup"] ?? shared?["runAsGroup"])?.intValue {
      // The interface takes a group only beside a user.
      if !context.hasRunAsUser { context.runAsUser.value = 0 }
      context.runAsGroup.value = group
    }
    context.supplementalGroups = supplementalGroups(pod.view)
    if let options = own?["seLinuxOptions"] ?? shared?["seLinuxOptions"] {
      context.selinuxOptions = selinux(CoreV1.SELinuxOptions(options))
    }
    let capabilities = own?["capabilities"] ?? [:]
    context.capabilities.addCapabilities = capabilities.texts("add")
    context.capabilities.dropCapabilities = capabilities.texts("drop")
    if !context.privileged {
      context.maskedPaths = maskedPaths
      context.readonlyPaths = [
        "/proc/bus", "/proc/fs", "/proc/irq", "/proc/sys", "/proc/sysrq-trigger",
      ]
    }
    context.seccomp.profileType = .unconfined
    let profile = (own?.at("seccompProfile", "type") ?? shared?.at("seccompProfile", "type"))?
      .stringValue
    if profile == "RuntimeDefault" { context.seccomp.profileType = .runtimeDefault }
    return context
  }
}
