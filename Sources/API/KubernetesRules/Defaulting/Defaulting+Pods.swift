import JSONDocument
import KubernetesCore

extension Defaulting {
  /// Rules that look at nothing but the member `spec`, and have nothing to do where it stays as it was.
  static let specificationRules: [String: Rule] = [
    "core.v1.Pod": { pod in
      // An edit copies what is shared, and there is seldom anything to do.
      guard needsEdit(pod["spec"]) else { return }
      pod.edit("spec") { spec in
        let hostNetwork = spec["hostNetwork"] == true
        for list in ["initContainers", "containers"] {
          spec.editEach(list) { container in
            container.edit("resources", requestsFromLimits)
            if hostNetwork {
              container.editEach("ports") { $0.setDefault("hostPort", $0["containerPort"] ?? 0) }
            }
          }
        }
        if spec["resources"] != nil { podResources(of: &spec) }
        spec.setDefault("enableServiceLinks", true)
      }
    }
  ]

  static let podRules: [String: Rule] = [
    "core.v1.PodTemplateSpec": dropOldInitContainers,
    "core.v1.Pod": { pod in
      dropOldInitContainers(&pod)
      pod.setDefault("spec", [:])
    },
    "core.v1.PodSpec": { spec in
      spec.setDefaultForZero("restartPolicy", "Always")
      spec.setDefault("terminationGracePeriodSeconds", 30)
      spec.setDefaultForZero("dnsPolicy", "ClusterFirst")
      // The deprecated name is kept equal to the new one.
      let account = spec.string("serviceAccountName")
      if !account.isEmpty {
        spec["serviceAccount"] = .string(account)
      } else if !spec.string("serviceAccount").isEmpty {
        spec["serviceAccountName"] = spec["serviceAccount"]
      }
      spec.setDefault("securityContext", [:])
      spec.setDefaultForZero("schedulerName", "default-scheduler")
    },
    "core.v1.Container": container, "core.v1.EphemeralContainer": container,
    "core.v1.ContainerPort": { $0.setDefaultForZero("protocol", "TCP") },
    "core.v1.Probe": { probe in
      probe.setDefaultForZero("timeoutSeconds", 1)
      probe.setDefaultForZero("periodSeconds", 10)
      probe.setDefaultForZero("successThreshold", 1)
      probe.setDefaultForZero("failureThreshold", 3)
    },
    "core.v1.HTTPGetAction": { action in
      action.setDefaultForZero("path", "/")
      action.setDefaultForZero("scheme", "HTTP")
    },
    "core.v1.ObjectFieldSelector": { $0.setDefaultForZero("apiVersion", "v1") },
    "core.v1.ResourceFieldSelector": { $0.setDefault("divisor", "0") },
  ]

  /// Annotations in which init containers stood before they were fields: nothing reads them any more.
  private static let oldInitContainers = ["alpha", "beta"].flatMap {
    ["pod.\($0).kubernetes.io/init-containers", "pod.\($0).kubernetes.io/init-container-statuses"]
  }

  private static func dropOldInitContainers(_ pod: inout JSONObject) {
    guard let annotations = pod["metadata"]?["annotations"]?.objectValue,
      oldInitContainers.contains(where: { annotations[$0] != nil })
    else { return }
    pod.edit("metadata") { metadata in
      metadata.edit("annotations") { for name in oldInitContainers { $0[name] = nil } }
      if metadata["annotations"] == [:] { metadata["annotations"] = nil }
    }
  }

  private static func needsEdit(_ spec: JSONValue?) -> Bool {
    guard let spec, spec["enableServiceLinks"] != nil, spec["resources"] == nil else { return true }
    let hostNetwork = spec["hostNetwork"] == true
    return ["initContainers", "containers"].contains { list in
      (spec[list]?.arrayValue ?? []).contains { container in
        lacksRequests(container["resources"])
          || hostNetwork
            && (container["ports"]?.arrayValue ?? []).contains { $0["hostPort"] == nil }
      }
    }
  }

  private static func lacksRequests(_ resources: JSONValue?) -> Bool {
    guard let limits = resources?["limits"]?.objectValue else { return false }
    let requests = resources?["requests"]?.objectValue ?? [:]
    return limits.keys.contains { !requests.contains($0) }
  }

  private static let container: Rule = { container in
    let image = container.string("image")
    container.setDefaultForZero("imagePullPolicy", .string(pullPolicy(of: image)))
    container.setDefaultForZero("terminationMessagePath", "/dev/termination-log")
    container.setDefaultForZero("terminationMessagePolicy", "File")
  }

  /// `Always` for the tag `latest`, which is also what an image without tag and digest means. What is no
  /// name of an image has neither.
  static func pullPolicy(of image: String) -> String {
    var image = image[...]
    if let at = image.utf8.firstIndex(of: UInt8(ascii: "@")) {
      guard image[..<at].hasSuffix(":latest"), isDigest(image[at...].dropFirst()) else {
        return "IfNotPresent"
      }
      image = image[..<at]
    }
    let bytes = image.utf8
    if let last = bytes.lastIndex(where: { $0 == UInt8(ascii: ":") || $0 == UInt8(ascii: "/") }),
      bytes[last] == UInt8(ascii: ":")
    {
      guard bytes[last...].elementsEqual(":latest".utf8) else { return "IfNotPresent" }
      image = Substring(bytes[..<last])
    }
    var parts = image.split(separator: "/", omittingEmptySubsequences: false)
    var length = parts.reduce(parts.count - 1) { $0 + $1.utf8.count }
    if parts.count > 1, let host = parts.first,
      host == "localhost" || host.contains(where: { ".:".contains($0) || $0.isUppercase })
    {
      guard isImageHost(host) else { return "IfNotPresent" }
      length -= host.utf8.count + 1
      parts.removeFirst()
    } else if parts.count == 1 {
      length += "library/".utf8.count
    }
    return length <= 255 && parts.allSatisfy(isImagePath) ? "Always" : "IfNotPresent"
  }

  /// Returns whether the text is an algorithm, a colon and lowercase hex of the algorithm's length.
  private static func isDigest(_ text: Substring) -> Bool {
    let lengths: [Substring: Int] = ["sha256:": 64, "sha384:": 96, "sha512:": 128]
    let hex = text.dropFirst(7).utf8
    return lengths[text.prefix(7)] == hex.count && hex.allSatisfy("0123456789abcdef".utf8.contains)
  }

  /// Names joined by dots, or an IPv6 address in brackets; and a port.
  private static func isImageHost(_ host: Substring) -> Bool {
    guard !host.hasPrefix("[") else { return true }
    let parts = host.split(separator: ":", maxSplits: 1, omittingEmptySubsequences: false)
    let names = parts[0].utf8.split(separator: UInt8(ascii: "."), omittingEmptySubsequences: false)
    return parts.dropFirst().allSatisfy { !$0.isEmpty && $0.allSatisfy(\.isWholeNumber) }
      && names.allSatisfy { name in
        guard let first = name.first, let last = name.last else { return false }
        return NameRules.isAlphanumeric(first) && NameRules.isAlphanumeric(last)
          && name.allSatisfy { NameRules.isAlphanumeric($0) || $0 == UInt8(ascii: "-") }
      }
  }

  /// Lower case letters and digits, with `.`, one or two `_`, or any number of `-` between them.
  private static func isImagePath(_ part: Substring) -> Bool {
    guard let first = part.utf8.first, let last = part.utf8.last,
      NameRules.isLowerAlphanumeric(first), NameRules.isLowerAlphanumeric(last)
    else { return false }
    let words = part.utf8.split(whereSeparator: NameRules.isLowerAlphanumeric)
    return words.allSatisfy { separators in
      let text = String(Substring(separators))
      return [".", "_", "__"].contains(text) || text.allSatisfy { $0 == "-" }
    }
  }

  /// A limit without a request is the request too.
  private static func requestsFromLimits(_ resources: inout JSONObject) {
    guard case .object(let limits) = resources["limits"], !limits.isEmpty else { return }
    resources.setDefault("requests", [:])
    resources.edit("requests") { requests in
      for (name, amount) in limits { requests.setDefault(name, amount) }
    }
  }

  /// What a pod does not say of itself as a whole is what its containers say together, or its limit
  /// (KEP-2837).
  private static func podResources(of spec: inout JSONObject) {
    let whole = JSONValue.object(spec)
    func isGiven(_ kind: String) -> Bool {
      !(whole.at("resources", kind)?.objectValue ?? [:]).isEmpty
    }
    let limits = PodResources.ofContainers(in: whole, .limits)
    let requests = PodResources.ofContainers(in: whole, .requests)
    spec.edit("resources") { resources in
      func fill(_ kind: String, _ amounts: [String: Quantity], where isFilled: (String) -> Bool) {
        let names = amounts.keys.filter(isFilled).sorted()
        guard !names.isEmpty else { return }
        resources.setDefault(kind, [:])
        resources.edit(kind) { list in
          for name in names {
            if let amount = amounts[name] { list.setDefault(name, .string(amount.description)) }
          }
        }
      }
      if isGiven("limits") || isGiven("requests") {
        fill("limits", limits) { $0.hasPrefix("hugepages-") }
      }
      guard isGiven("limits") else { return }
      fill("requests", requests) { $0 == "cpu" || $0 == "memory" }
      fill("requests", PodResources.amounts(resources["limits"])) {
        $0 == "cpu" || $0 == "memory" || $0.hasPrefix("hugepages-")
      }
    }
  }

  static let volumeRules: [String: Rule] = [
    "core.v1.Volume": { volume in
      if !volume.keys.contains(where: { $0 != "name" }) { volume["emptyDir"] = [:] }
    },
    "core.v1.SecretVolumeSource": { $0.setDefault("defaultMode", 420) },
    "core.v1.ConfigMapVolumeSource": { $0.setDefault("defaultMode", 420) },
    "core.v1.DownwardAPIVolumeSource": { $0.setDefault("defaultMode", 420) },
    "core.v1.ProjectedVolumeSource": { $0.setDefault("defaultMode", 420) },
    "core.v1.ServiceAccountTokenProjection": { $0.setDefault("expirationSeconds", 3600) },
    "core.v1.HostPathVolumeSource": { $0.setDefault("type", "") },
    "core.v1.ImageVolumeSource": { source in
      source.setDefaultForZero(
        "pullPolicy", .string(pullPolicy(of: source.string("reference"))))
    },
  ]
}
