import JSONDocument
import KubernetesCore

/// Sources of volumes that are looked at in the same way in pods and in volumes, and the files that
/// sources make.
extension Validation.Checker {
  /// What each source can't do without.
  private static let necessary: [String: [String]] = [
    "gcePersistentDisk": ["pdName"], "awsElasticBlockStore": ["volumeID"],
    "iscsi": ["targetPortal", "iqn"], "glusterfs": ["endpoints", "path"],
    "rbd": ["monitors", "image"], "cinder": ["volumeID"], "cephfs": ["monitors"],
    "azureFile": ["secretName", "shareName"], "vsphereVolume": ["volumePath"],
    "azureDisk": ["diskName", "diskURI"], "portworxVolume": ["volumeID"],
    "photonPersistentDisk": ["pdID"], "storageos": ["volumeName"],
    "scaleIO": ["gateway", "system", "volumeName"], "gitRepo": ["repository"],
    "flexVolume": ["driver"],
  ]

  mutating func otherSource(_ source: JSONValue, kind: String, _ field: String) {
    for name in Self.necessary[kind] ?? [] { required(source[name], "\(field).\(name)") }
    func text(_ key: String) -> String { source[key]?.stringValue ?? "" }
    switch kind {
    case "gitRepo": localPath(text("directory"), "\(field).directory")
    case "gcePersistentDisk", "awsElasticBlockStore":
      // Zero, the whole disk, is allowed, whatever the message says.
      if let partition = source["partition"]?.intValue, !(0...255).contains(partition) {
        add(
          .invalid(
            "\(field).partition", .int(partition), "must be between 1 and 255, inclusive"))
      }
    case "iscsi": target(source, field)
    case "flocker":
      let (name, id) = (text("datasetName"), text("datasetUUID"))
      if name.isEmpty, id.isEmpty {
        add(.required(field, "one of datasetName and datasetUUID is required"))
      } else if !name.isEmpty, !id.isEmpty {
        add(
          .invalid(
            field, "resource", "datasetName and datasetUUID can not be specified simultaneously"))
      }
      if name.contains("/") {
        add(.invalid("\(field).datasetName", .string(name), "must not contain '/'"))
      }
    case "quobyte":
      let pairs = "must be a host:port pair or multiple pairs separated by commas"
      if !text("registry").isEmpty, text("tenant").utf8.count > 64 {
        add(
          .required(
            "\(field).tenant", "must be a UUID and may not exceed a length of 64 characters"))
      } else if required(source["registry"], "\(field).registry", pairs),
        !text("registry").split(separator: ",", omittingEmptySubsequences: false)
          .allSatisfy(Self.hasPort)
      {
        add(.invalid("\(field).registry", source["registry"], pairs))
      }
      required(source["volume"], "\(field).volume")
    case "fc": fibreChannel(source, field)
    case "flexVolume":
      for key in (source["options"]?.objectValue ?? [:]).keys {
        let domain = "." + (key.split(separator: "/").first ?? "").lowercased()
        guard domain.hasSuffix(".kubernetes.io") || domain.hasSuffix(".k8s.io") else { continue }
        add(
          .invalid(
            "\(field).options[\(key)]", .string(key),
            "kubernetes.io and k8s.io namespaces are reserved"))
      }
    case "azureDisk": azureDisk(source, field)
    case "storageos":
      for key in ["volumeName", "volumeNamespace"] where !text(key).isEmpty {
        add(NameRules.dns1123Label(text(key)), "\(field).\(key)", .string(text(key)))
      }
    default: break
    }
    if ["cinder", "storageos"].contains(kind), let secret = source["secretRef"] {
      required(secret["name"], "\(field).secretRef.name")
    }
  }

  /// Whether a text is `host:port`, with a host in brackets where it has colons itself.
  private static func hasPort(_ text: Substring) -> Bool {
    guard let colon = text.lastIndex(of: ":") else { return false }
    let host = text[..<colon]
    if host.hasPrefix("[") { return host.hasSuffix("]") }
    return !host.contains { ":[]".contains($0) } && !text[colon...].contains("]")
  }

  private mutating func target(_ source: JSONValue, _ field: String) {
    for (key, name) in [("iqn", "iqn"), ("initiatorName", "initiatorname")] {
      guard let text = source[key]?.stringValue, !text.isEmpty || key != "iqn" else { continue }
      let kinds = ["iqn", "eui", "naa"]
      // Of volumes that are objects of their own upstream doesn't say how.
      if !kinds.contains(where: text.hasPrefix), field.contains("volumes[") {
        add(
          .invalid(
            "\(field).\(name)", .string(text),
            "must be valid format starting with iqn, eui, or naa"))
      } else if !kinds.contains(where: text.hasPrefix) || !Self.isTarget(text) {
        add(.invalid("\(field).\(name)", .string(text), "must be valid format"))
      }
    }
    within(source["lun"] ?? 0, "\(field).lun", 0...255)
    if source["chapAuthDiscovery"] == true || source["chapAuthSession"] == true,
      source["secretRef"] == nil
    {
      add(.required("\(field).secretRef"))
    }
  }

  /// `iqn.2001-04.com.example:disk`, `eui.` with 16 characters or `naa.` with 32.
  private static func isTarget(_ text: String) -> Bool {
    let rest = text.dropFirst(4)
    for (prefix, length) in [("eui", 16), ("naa", 32)] where text.hasPrefix(prefix) {
      return rest.utf8.count == length && rest.utf8.allSatisfy(NameRules.isAlphanumeric)
    }
    let parts = rest.split(separator: ":", maxSplits: 1, omittingEmptySubsequences: false)
    guard parts.count == 2, !parts[1].isEmpty else { return false }
    let date = parts[0].prefix(8)
    let digits = [0, 1, 2, 3, 5, 6]
    let isDate =
      date.utf8.count == 8
      && date.utf8.enumerated().allSatisfy { position, byte in
        digits.contains(position)
          ? (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte)
          : byte == UInt8(ascii: position == 4 ? "-" : ".")
      }
    let authority = parts[0].dropFirst(8)
    return isDate && !authority.isEmpty
      && authority.utf8.allSatisfy { NameRules.isAlphanumeric($0) || "-.".utf8.contains($0) }
      && !parts[1].contains { ",;*&$|".contains($0) || $0.isWhitespace }
  }

  private mutating func fibreChannel(_ source: JSONValue, _ field: String) {
    let names = source["targetWWNs"]?.arrayValue ?? []
    let ids = source["wwids"]?.arrayValue ?? []
    let place = "\(field).targetWWNs"
    if names.isEmpty, ids.isEmpty {
      add(.required(place, "must specify either targetWWNs or wwids, but not both"))
    } else if !names.isEmpty, !ids.isEmpty {
      add(
        .invalid(
          place, .array(names), "targetWWNs and wwids can not be specified simultaneously"))
    }
    guard !names.isEmpty else { return }
    if let unit = source["lun"] {
      within(unit, "\(field).lun", 0...255)
    } else {
      add(.required("\(field).lun", "lun is required if targetWWNs is specified"))
    }
  }

  private mutating func azureDisk(_ source: JSONValue, _ field: String) {
    oneOf(source["cachingMode"], "\(field).cachingMode", ["None", "ReadOnly", "ReadWrite"])
    oneOf(source["kind"], "\(field).kind", ["Dedicated", "Managed", "Shared"])
    let isManaged = source["kind"] == "Managed"
    let (prefix, form) =
      isManaged
      ? (
        "/subscriptions/",
        "/subscriptions/{sub-id}/resourcegroups/{group-name}/providers/microsoft.compute/disks/"
          + "{disk-id}"
      )
      : (
        "https://",
        "https://{account-name}.blob.core.windows.net/{container-name}/{disk-name}.vhd"
      )
    if source["diskURI"]?.stringValue?.hasPrefix(prefix) != true {
      add(.notSupported("\(field).diskURI", source["diskURI"] ?? "", [form]))
    }
  }

  /// The permissions of a file.
  mutating func mode(_ value: JSONValue?, _ field: String) {
    guard let mode = value?.intValue, !(0...0o777).contains(mode) else { return }
    add(
      .invalid(
        field, .int(mode), "must be a number between 0 and 0777 (octal), both inclusive"))
  }

  /// The files that a Secret or a ConfigMap becomes.
  mutating func files(_ source: JSONValue, _ field: String) {
    for (index, item) in (source["items"]?.arrayValue ?? []).enumerated() {
      let place = "\(field).items[\(index)]"
      required(item["key"], "\(place).key")
      let path = item["path"]?.stringValue ?? ""
      if required(.string(path), "\(place).path") { newPath(path, "\(place).path") }
      mode(item["mode"], "\(place).mode")
    }
  }

  /// The path of a file that is made; those that begin with two dots are taken.
  mutating func newPath(_ path: String, _ field: String) {
    localPath(path, field)
    if path.hasPrefix(".."), !path.hasPrefix("../") {
      add(.invalid(field, .string(path), "must not start with '..'"))
    }
  }

  /// A relative path that stays below where it begins.
  mutating func localPath(_ path: String, _ field: String) {
    if path.hasPrefix("/") {
      add(.invalid(field, .string(path), "must be a relative path"))
    }
    noBacksteps(path, field)
  }

  static func hasBacksteps(_ path: String) -> Bool {
    NameRules.has(UInt8(ascii: "."), twiceInARow: path) && path.split(separator: "/").contains("..")
  }

  mutating func noBacksteps(_ path: String, _ field: String) {
    if Self.hasBacksteps(path) { add(.invalid(field, .string(path), "must not contain '..'")) }
  }

  mutating func networkShare(_ share: JSONValue, _ field: String) {
    for name in ["server", "path"] { required(share[name], "\(field).\(name)") }
    if share["path"]?.stringValue?.hasPrefix("/") != true {
      add(.invalid("\(field).path", share["path"] ?? "", "must be an absolute path"))
    }
  }

  /// Who has a volume for one pod alone can't have it in another way as well.
  mutating func accessModes(_ modes: [JSONValue], _ field: String) {
    for mode in modes { oneOf(mode, field, Self.accessModes) }
    if modes.contains("ReadWriteOncePod"), modes.contains(where: { $0 != "ReadWriteOncePod" }) {
      add(.forbidden(field, "may not use ReadWriteOncePod with other access modes"))
    }
  }

  /// What a claim is filled from.
  mutating func dataSources(_ spec: JSONValue?, _ field: String) {
    for key in ["dataSource", "dataSourceRef"] {
      guard let source = spec?[key] else { continue }
      let place = "\(field).\(key)"
      for name in ["name", "kind"] { required(source[name], "\(place).\(name)") }
      let group = source["apiGroup"]?.stringValue ?? ""
      let kind = source["kind"]?.stringValue ?? ""
      if group.isEmpty, kind != "PersistentVolumeClaim" {
        add(
          .invalid(
            place, .string(kind),
            "must be 'PersistentVolumeClaim' when referencing the default apiGroup"))
      } else if !group.isEmpty, old?.at("spec", key, "apiGroup") == nil {
        add(NameRules.dns1123Subdomain(group), "\(place).apiGroup", .string(group))
      }
      if key == "dataSourceRef", let namespace = source["namespace"]?.stringValue,
        !namespace.isEmpty
      {
        add(NameRules.dns1123Label(namespace), "\(place).namespace", .string(namespace))
      }
    }
    // Upstream means to name the field at fault here, and shows an object without members.
    guard let source = spec?["dataSource"], let reference = spec?["dataSourceRef"] else { return }
    if !(reference["namespace"]?.stringValue ?? "").isEmpty {
      add(
        .invalid(
          field, [:], "may not be specified when dataSourceRef.namespace is specified"))
    } else if ["name", "kind", "apiGroup"].contains(where: {
      (source[$0]?.stringValue ?? "") != (reference[$0]?.stringValue ?? "")
    }) {
      add(.invalid(field, [:], "must match dataSourceRef"))
    }
  }
}
