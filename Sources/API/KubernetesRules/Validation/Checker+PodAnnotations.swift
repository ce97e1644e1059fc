import JSONDocument
import KubernetesCore

/// Annotations of pods that Kubernetes itself reads.
extension Validation.Checker {
  fileprivate static let mirrorAnnotation = "kubernetes.io/config.mirror"
  private static let deletionCost = "controller.kubernetes.io/pod-deletion-cost"
  private static let tolerationsAnnotation = "scheduler.alpha.kubernetes.io/tolerations"
  private static let seccomp = "seccomp.security.alpha.kubernetes.io/pod"
  private static let containerSeccomp = "container.seccomp.security.alpha.kubernetes.io/"

  private static let judged: Set<String> = [
    mirrorAnnotation, deletionCost, tolerationsAnnotation, seccomp,
  ]

  /// Whether an annotation means something to the validation of pods.
  static func isJudged(annotation key: String) -> Bool {
    judged.contains(key) || key.hasPrefix(containerSeccomp)
      || key.hasPrefix(PodProfiles.appArmorPrefix)
  }

  /// Whether the object is a pod whose metadata decides with its specification whether it is valid.
  var hasJudgedAnnotations: Bool {
    resource.kind == "Pod"
      && (object.at("metadata", "annotations")?.objectValue ?? [:]).keys.contains(
        where: Self.isJudged)
  }

  mutating func podAnnotations(_ annotations: JSONValue?, _ spec: JSONValue?, _ field: String) {
    for (key, value) in annotations?.objectValue ?? [:] where Self.isJudged(annotation: key) {
      let text = value.stringValue ?? ""
      switch key {
      case Self.mirrorAnnotation:
        if (spec?["nodeName"]?.stringValue ?? "").isEmpty {
          add(
            .invalid(
              "\(field)[\(key)]", value, "must set spec.nodeName if mirror pod annotation is set"))
        }
      case Self.deletionCost:
        if Int32(text) == nil || text.hasPrefix("+") || text.hasPrefix("0") && text != "0" {
          add(.invalid("\(field)[\(key)]", value, "must be a 32bit integer"))
        }
      case Self.tolerationsAnnotation:
        guard !text.isEmpty else { continue }
        if let list = try? JSONValue(parsing: text), list.arrayValue != nil {
          tolerations(list, "\(field).\(key)")
        } else {
          add(.invalid(field, .string(key), "a list of tolerations in JSON is expected"))
        }
      case _ where key.hasPrefix(PodProfiles.appArmorPrefix):
        let container = String(key.dropFirst(PodProfiles.appArmorPrefix.count))
        if !PodProfiles.hasContainer(container, spec) {
          add(.invalid("\(field)[\(key)]", .string(container), "container not found"))
        }
        if !text.isEmpty, text != "localhost/", PodProfiles.profile(annotation: text) == nil {
          add(
            .invalid(
              "\(field)[\(key)]", value, "invalid AppArmor profile name: \(GoFormat.quoted(text))"))
        }
      default:
        if text.hasPrefix("localhost/") {
          localPath(String(text.dropFirst("localhost/".count)), "\(field).\(key)")
        } else if !["runtime/default", "docker/default", "unconfined"].contains(text) {
          add(.invalid("\(field).\(key)", value, "must be a valid seccomp profile"))
        }
      }
    }
  }

  /// What an annotation says of a container's AppArmor profile, its field or the pod's says too.
  mutating func annotatedProfiles(
    _ annotations: JSONValue?, _ spec: JSONValue?, _ field: String
  ) {
    guard let annotations = annotations?.objectValue,
      annotations.keys.contains(where: { $0.hasPrefix(PodProfiles.appArmorPrefix) }),
      spec?.at("os", "name") != "windows"
    else { return }
    let path = ["securityContext", "appArmorProfile"]
    for list in Self.containerLists {
      for (index, container) in (spec?[list]?.arrayValue ?? []).enumerated() {
        let name = container["name"]?.stringValue ?? ""
        guard let text = annotations[PodProfiles.appArmorPrefix + name]?.stringValue,
          let given = container.at(path: path) ?? spec?.at(path: path)
        else { continue }
        let profile = PodProfiles.profile(annotation: text)
        let place = "\(field).\(list)[\(index)].\(path.joined(separator: "."))"
        if given["type"] != profile?["type"] {
          add(
            .forbidden("\(place).type", "apparmor type in annotation and field must match"))
        } else if given["localhostProfile"] != profile?["localhostProfile"] {
          add(
            .forbidden(
              "\(place).localhostProfile", "apparmor profile in annotation and field must match"))
        }
      }
    }
  }

  /// What an annotation says of a seccomp profile, the field next to it says too.
  mutating func annotatedFilters(
    _ annotations: JSONValue?, _ spec: JSONValue?, _ field: String
  ) {
    guard let annotations = annotations?.objectValue,
      annotations.keys.contains(where: {
        $0 == Self.seccomp || $0.hasPrefix(Self.containerSeccomp)
      })
    else { return }
    annotatedFilter(annotations[Self.seccomp], spec, field)
    for list in Self.containerLists {
      for (index, container) in (spec?[list]?.arrayValue ?? []).enumerated() {
        let name = container["name"]?.stringValue ?? ""
        annotatedFilter(
          annotations[Self.containerSeccomp + name], container, "\(field).\(list)[\(index)]")
      }
    }
  }

  private mutating func annotatedFilter(
    _ annotation: JSONValue?, _ owner: JSONValue?, _ field: String
  ) {
    guard let text = annotation?.stringValue,
      let given = owner?.at("securityContext", "seccompProfile")
    else { return }
    let place = "\(field).securityContext.seccompProfile"
    let localPrefix = "localhost/"
    let isSame =
      switch given["type"]?.stringValue {
      case "Unconfined": text == "unconfined"
      case "RuntimeDefault": text == "runtime/default" || text == "docker/default"
      case "Localhost": text.hasPrefix(localPrefix)
      default: true
      }
    if !isSame {
      add(.forbidden("\(place).type", "seccomp type in annotation and field must match"))
    } else if given["type"] == "Localhost",
      given["localhostProfile"]?.stringValue != String(text.dropFirst(localPrefix.count))
    {
      add(
        .forbidden(
          "\(place).localhostProfile", "seccomp profile in annotation and field must match"))
    }
  }

  /// Some annotations decided about the pod when it was made.
  mutating func podAnnotationsUpdate(_ old: JSONValue) {
    let field = "metadata.annotations"
    let now = value(field)?.objectValue ?? [:]
    let before = old.at("metadata", "annotations")?.objectValue ?? [:]
    func name(_ key: String) -> String? {
      if key.hasPrefix(PodProfiles.appArmorPrefix) { return "AppArmor annotations" }
      return key == Self.mirrorAnnotation ? "mirror pod annotation" : nil
    }
    for (key, value) in before where now[key] != value {
      guard let name = name(key) else { continue }
      add(.forbidden("\(field)[\(key)]", "may not remove or update \(name)"))
    }
    for (key, _) in now where !before.contains(key) {
      guard let name = name(key) else { continue }
      add(.forbidden("\(field)[\(key)]", "may not add \(name)"))
    }
  }
}

extension JSONValue {
  /// Whether it shows a pod that its node's agent got from elsewhere.
  public var isMirrorPod: Bool {
    at("metadata", "annotations", Validation.Checker.mirrorAnnotation) != nil
  }
}

/// AppArmor profiles as annotations, which they were before they were fields (KEP-24).
public enum PodProfiles {
  public static let appArmorPrefix = "container.apparmor.security.beta.kubernetes.io/"

  /// The field that an annotation stands for; nil for none and for what is no profile.
  public static func profile(annotation text: String) -> JSONValue? {
    switch text {
    case "runtime/default": return ["type": "RuntimeDefault"]
    case "unconfined": return ["type": "Unconfined"]
    default:
      let prefix = "localhost/"
      guard text.hasPrefix(prefix), text != prefix else { return nil }
      return [
        "type": "Localhost", "localhostProfile": .string(String(text.dropFirst(prefix.count))),
      ]
    }
  }

  static func hasContainer(_ name: String, _ spec: JSONValue?) -> Bool {
    Validation.Checker.containerLists.contains { list in
      (spec?[list]?.arrayValue ?? []).contains { $0["name"]?.stringValue == name }
    }
  }

  /// Whether annotations of a pod name profiles.
  public static func areAnnotated(_ pod: JSONValue) -> Bool {
    (pod.at("metadata", "annotations")?.objectValue ?? [:]).keys.contains {
      $0.hasPrefix(appArmorPrefix)
    }
  }

  /// Gives containers the profiles that annotations name.
  ///
  /// - Returns: the annotations that say more than the fields did, in the order of the containers.
  public static func apply(to pod: inout JSONValue) -> [String] {
    guard areAnnotated(pod), let annotations = pod.at("metadata", "annotations"),
      pod.at("spec", "os", "name") != "windows"
    else { return [] }
    let ofPod = pod.at("spec", "securityContext", "appArmorProfile")
    var used: [String] = []
    for list in Validation.Checker.containerLists {
      guard case .array(var containers)? = pod.at("spec", list) else { continue }
      for index in containers.indices {
        let key = appArmorPrefix + (containers[index]["name"]?.stringValue ?? "")
        guard let text = annotations[key]?.stringValue,
          containers[index].at("securityContext", "appArmorProfile") == nil
        else { continue }
        let profile = profile(annotation: text)
        if let profile, profile == ofPod { continue }
        used.append(key)
        if let profile { containers[index].set(profile, at: "securityContext", "appArmorProfile") }
      }
      pod.set(.array(containers), at: "spec", list)
    }
    return used
  }
}
