import JSONDocument
import KubernetesCore

/// What containers mount, as files and as devices.
extension Validation.Checker {
  private static func texts(_ name: String, of list: JSONValue?) -> Set<String> {
    Set((list?.arrayValue ?? []).map { $0[name]?.stringValue ?? "" })
  }

  mutating func mounts(_ container: JSONValue, _ field: String, _ pod: PodScope) {
    var paths: Set<String> = []
    let deviceNames = Self.texts("name", of: container["volumeDevices"])
    let devicePaths = Self.texts("devicePath", of: container["volumeDevices"])
    let isPrivileged = container.at("securityContext", "privileged") == true
    // Of some faults upstream names the list, not the mount.
    let list = "\(field).volumeMounts"
    for (index, mount) in (container["volumeMounts"]?.arrayValue ?? []).enumerated() {
      var place: String { "\(list)[\(index)]" }
      let name = mount["name"]?.stringValue ?? ""
      let path = mount["mountPath"]?.stringValue ?? ""
      required(.string(name), "\(place).name")
      if pod.volumes[name] == nil { add(.notFound("\(place).name", .string(name))) }
      required(.string(path), "\(place).mountPath")
      if !paths.insert(path).inserted {
        add(.invalid("\(place).mountPath", .string(path), "must be unique"))
      }
      if deviceNames.contains(name) {
        add(.invalid("\(place).name", .string(name), "must not already exist in volumeDevices"))
      }
      if devicePaths.contains(path) {
        add(
          .invalid(
            "\(place).mountPath", .string(path), "must not already exist as a path in volumeDevices"
          ))
      }
      let sub = mount["subPath"]?.stringValue ?? ""
      let expression = mount["subPathExpr"]?.stringValue ?? ""
      if !sub.isEmpty { localPath(sub, "\(list).subPath") }
      if !sub.isEmpty, !expression.isEmpty {
        add(
          .invalid(
            "\(place).subPathExpr", .string(expression),
            "subPathExpr and subPath are mutually exclusive"))
      }
      if !expression.isEmpty { localPath(expression, "\(list).subPathExpr") }
      mountOptions(mount, list, isPrivileged: isPrivileged)
    }
  }

  private mutating func mountOptions(_ mount: JSONValue, _ field: String, isPrivileged: Bool) {
    let propagation = mount["mountPropagation"]
    oneOf(
      propagation, "\(field).mountPropagation", ["Bidirectional", "HostToContainer", "None"])
    if propagation == "Bidirectional", !isPrivileged {
      add(
        .forbidden(
          "\(field).mountPropagation",
          "Bidirectional mount propagation is available only to privileged containers"))
    }
    guard let mode = mount["recursiveReadOnly"] else { return }
    let place = "\(field).recursiveReadOnly"
    oneOf(mode, place, ["Disabled", "Enabled", "IfPossible"])
    guard mode == "Enabled" || mode == "IfPossible" else { return }
    if mount["readOnly"] != true {
      add(.forbidden(place, "may only be specified when readOnly is true"))
    }
    if let propagation, propagation != "None" {
      add(
        .forbidden(
          place, "may only be specified when mountPropagation is None or not specified"))
    }
  }

  mutating func devices(_ container: JSONValue, _ field: String, _ pod: PodScope) {
    guard let devices = container["volumeDevices"]?.arrayValue, !devices.isEmpty else { return }
    let mountNames = Self.texts("name", of: container["volumeMounts"])
    let mountPaths = Self.texts("mountPath", of: container["volumeMounts"])
    var names: Set<String> = []
    var paths: Set<String> = []
    for (index, device) in devices.enumerated() {
      let place = "\(field).volumeDevices[\(index)]"
      let name = device["name"]?.stringValue ?? ""
      let path = device["devicePath"]?.stringValue ?? ""
      required(.string(name), "\(place).name")
      if !name.isEmpty, !names.insert(name).inserted {
        add(.invalid("\(place).name", .string(name), "must be unique"))
      }
      if let volume = pod.volumes[name] {
        if volume["persistentVolumeClaim"] == nil, volume["ephemeral"] == nil {
          add(
            .invalid(
              "\(place).name", .string(name),
              "can only use volume source type of PersistentVolumeClaim or Ephemeral for block mode"
            ))
        }
      } else {
        add(.notFound("\(place).name", .string(name)))
      }
      required(.string(path), "\(place).devicePath")
      if paths.contains(path) {
        add(.invalid("\(place).devicePath", .string(path), "must be unique"))
      }
      if Self.hasBacksteps(path) {
        add(
          .invalid(
            "\(place).devicePath", .string(path), "can not contain backsteps ('..')"))
      } else {
        paths.insert(path)
      }
      if mountNames.contains(name) {
        add(.invalid("\(place).name", .string(name), "must not already exist in volumeMounts"))
      }
      if mountPaths.contains(path) {
        add(
          .invalid(
            "\(place).devicePath", .string(path), "must not already exist as a path in volumeMounts"
          ))
      }
    }
  }
}
