import ContainerRuntime
import JSONDocument
import KubernetesCore

/// What of a container's security context depends on its image and on this node. Pure.
struct ContainerSecurity {
  var pod: CoreV1.Pod
  /// With its `name` and `securityContext`.
  var container: JSONValue
  var image: Image
  /// Holds the seccomp profiles that pods name as `Localhost`.
  var seccompFolder: String
  /// Whether the runtime is left to apply the image's `USER`, which keeps the group in it.
  var leavesUserToRuntime: Bool = true

  private var shared: JSONValue? { pod.json.at("spec", "securityContext") }

  /// The container's own setting, or that of its pod.
  private func setting(_ name: String) -> JSONValue? {
    container.at("securityContext", name) ?? shared?[name]
  }

  /// - Throws: `CreateContainerConfigError` for one that would run as root and must not.
  func complete(_ context: inout LinuxContainerSecurityContext) throws(PodError) {
    try checkUser()
    if setting("runAsUser") == nil, context.hasRunAsGroup || !leavesUserToRuntime {
      // The runtime takes a group only beside a user: here the image's.
      context.clearRunAsUser()
      if image.hasUid || image.username.isEmpty {
        context.runAsUser.value = image.hasUid ? image.uid.value : 0
      } else {
        context.runAsUsername = image.username
      }
    }
    if container.at("securityContext", "procMount")?.stringValue == "Unmasked" {
      context.maskedPaths = []
      context.readonlyPaths = []
    }
    let seccomp = setting("seccompProfile")
    if seccomp?["type"]?.stringValue == "Localhost" {
      context.seccomp.profileType = .localhost
      context.seccomp.localhostRef =
        "\(seccompFolder)/\(seccomp?["localhostProfile"]?.stringValue ?? "")"
    }
    if let profile = Self.appArmorProfile(pod: pod, container: container) {
      // cri-dockerd reads only the deprecated `apparmorProfile`.
      switch profile["type"]?.stringValue {
      case "Localhost":
        context.apparmor.profileType = .localhost
        context.apparmor.localhostRef = profile["localhostProfile"]?.stringValue ?? ""
        context.apparmorProfile = "localhost/\(context.apparmor.localhostRef)"
      case "RuntimeDefault":
        context.apparmor.profileType = .runtimeDefault
        context.apparmorProfile = "runtime/default"
      default:
        context.apparmor.profileType = .unconfined
        context.apparmorProfile = "unconfined"
      }
    }
  }

  static func appArmorProfile(pod: CoreV1.Pod, container: JSONValue) -> JSONValue? {
    container.at("securityContext", "appArmorProfile")
      ?? annotatedAppArmorProfile(pod: pod, container: CoreV1.Container(container).name)
      ?? pod.json.at("spec", "securityContext", "appArmorProfile")
  }

  /// Reads the deprecated annotation, which no API server has copied to a static pod's field.
  private static func annotatedAppArmorProfile(pod: CoreV1.Pod, container: String) -> JSONValue? {
    switch pod.metadata.annotations["container.apparmor.security.beta.kubernetes.io/" + container] {
    case "runtime/default": ["type": "RuntimeDefault"]
    case "unconfined": ["type": "Unconfined"]
    case let text? where text.hasPrefix("localhost/"):
      ["type": "Localhost", "localhostProfile": .string(String(text.trimmingPrefix("localhost/")))]
    default: nil
    }
  }

  private func checkUser() throws(PodError) {
    guard setting("runAsNonRoot")?.boolValue == true else { return }
    let place =
      "(pod: \"\(pod.metadata.name)_\(pod.metadata.namespace)(\(pod.metadata.uid))\", "
      + "container: \(container["name"]?.stringValue ?? ""))"
    func refusal(_ text: String) -> PodError {
      PodError("CreateContainerConfigError", "\(text) \(place)")
    }
    if let user = setting("runAsUser")?.intValue {
      if user == 0 { throw refusal("container's runAsUser breaks non-root policy") }
    } else if !image.hasUid, !image.username.isEmpty {
      throw refusal(
        "container has runAsNonRoot and image has non-numeric user (\(image.username)), "
          + "cannot verify user is non-root")
    } else if !image.hasUid || image.uid.value == 0 {
      throw refusal("container has runAsNonRoot and image will run as root")
    }
  }
}
