import JSONDocument
import KubernetesCore

extension Validation.Checker {
  /// What a ConfigMap or a Secret may hold.
  static let maximumDataBytes = 1024 * 1024

  mutating func configMap() {
    var total = 0
    for list in ["data", "binaryData"] {
      for (key, value) in object[list]?.objectValue ?? [:] {
        dataKey(key, "\(list)[\(key)]")
        let text = value.stringValue ?? ""
        total += list == "data" ? text.utf8.count : Base64.decode(text)?.count ?? 0
        if list == "binaryData", object["data"]?[key] != nil {
          add(.invalid("data[\(key)]", .string(key), "duplicate of key present in binaryData"))
        }
      }
    }
    if total > Self.maximumDataBytes { add(.tooLong("[]", maximumBytes: Self.maximumDataBytes)) }
  }

  mutating func dataKey(_ key: String, _ field: String) {
    if key.utf8.count > 253 {
      add(.invalid(field, .string(key), "must be no more than 253 characters"))
    }
    let allowed = key.utf8.allSatisfy {
      NameRules.isAlphanumeric($0) || "-._".utf8.contains($0)
    }
    if key.isEmpty || !allowed {
      add(
        .invalid(
          field, .string(key),
          "a valid config key must consist of alphanumeric characters, '-', '_' or '.' (e.g. "
            + "'key.name',  or 'KEY_NAME',  or 'key-name', regex used for validation is "
            + "'[-._a-zA-Z0-9]+')"))
    } else if key == "." || key == ".." || key.hasPrefix("..") {
      add(
        .invalid(
          field, .string(key), key.count > 2 ? "must not start with '..'" : "must not be '\(key)'"))
    }
  }

  mutating func secret() {
    var total = 0
    let data = object["data"]?.objectValue ?? [:]
    for (key, value) in data {
      dataKey(key, "data[\(key)]")
      total += Base64.decode(value.stringValue ?? "")?.count ?? 0
    }
    if total > Self.maximumDataBytes {
      add(.tooLong("data", maximumBytes: Self.maximumDataBytes))
    }
    func missing(_ key: String) -> Bool { data[key] == nil }
    switch object["type"]?.stringValue {
    case "kubernetes.io/service-account-token":
      let key = "kubernetes.io/service-account.name"
      if (object["metadata"]?["annotations"]?[key]?.stringValue ?? "").isEmpty {
        add(.required("metadata.annotations[\(key)]"))
      }
    case "kubernetes.io/dockerconfigjson": dockerConfiguration(".dockerconfigjson", data)
    case "kubernetes.io/dockercfg": dockerConfiguration(".dockercfg", data)
    case "kubernetes.io/basic-auth":
      if missing("username"), missing("password") {
        add(.required("data[username]"))
        add(.required("data[password]"))
      }
    case "kubernetes.io/ssh-auth": required(data["ssh-privatekey"], "data[ssh-privatekey]")
    case "kubernetes.io/tls":
      for key in ["tls.crt", "tls.key"] where missing(key) { add(.required("data[\(key)]")) }
    default: break
    }
  }

  private mutating func dockerConfiguration(_ key: String, _ data: JSONObject) {
    guard let text = data[key]?.stringValue, let bytes = Base64.decode(text) else {
      add(.required("data[\(key)]"))
      return
    }
    do throws(JSONError) {
      let value = try JSONValue(parsing: bytes)
      guard value.objectValue == nil, !value.isNull else { return }
      add(
        .invalid(
          "data[\(key)]", "<secret contents redacted>",
          "json: cannot unmarshal \(value.typeName) into Go value of type map[string]interface {}"))
    } catch {
      add(.invalid("data[\(key)]", "<secret contents redacted>", error.message))
    }
  }

  mutating func immutableData(_ old: JSONValue) {
    guard old["immutable"] == true else { return }
    let detail = "field is immutable when `immutable` is set"
    if object["immutable"] != true { add(.forbidden("immutable", detail)) }
    for key in ["data", "binaryData"]
    where (object[key]?.objectValue ?? [:]) != (old[key]?.objectValue ?? [:]) {
      add(.forbidden(key, detail))
    }
  }

  mutating func namespace() { namespaceFinalizers { _ in "spec.finalizers" } }

  /// What has to be done before a namespace goes; `field` says where each stands.
  mutating func namespaceFinalizers(_ field: (Int) -> String) {
    for (index, finalizer) in (value("spec.finalizers")?.arrayValue ?? []).enumerated() {
      let text = finalizer.stringValue ?? ""
      add(NameRules.qualifiedName(text), field(index), finalizer)
      if !text.contains("/"), !NameRules.standardFinalizers.contains(text) {
        add(
          .invalid(
            field(index), finalizer,
            "name is neither a standard finalizer name nor is it fully qualified"))
      }
    }
  }

  mutating func lease() {
    if let seconds = value("spec.leaseDurationSeconds")?.intValue, seconds <= 0 {
      add(
        .invalid(
          "spec.leaseDurationSeconds", .int(seconds), "must be greater than 0"))
    }
    notNegative(value("spec.leaseTransitions"), "spec.leaseTransitions")
  }
}
