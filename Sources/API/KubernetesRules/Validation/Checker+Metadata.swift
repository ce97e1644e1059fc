import JSONDocument
import KubernetesCore

extension Validation.Checker {
  /// What the names of these began with is of no interest once they are there.
  private static let forgettingPrefixes: Set<String> = [
    "/PodTemplate", "/Service", "/ResourceQuota", "apps/Deployment", "apps/ReplicaSet",
    "apps/StatefulSet", "apps/DaemonSet", "batch/CronJob", "autoscaling/HorizontalPodAutoscaler",
    "coordination.k8s.io/Lease", "events.k8s.io/Event", "networking.k8s.io/ServiceCIDR",
    "scheduling.k8s.io/PriorityClass", "resource.k8s.io/ResourceSlice",
  ]

  private func nameProblems(_ name: String) -> [String] {
    switch kindKey {
    case "/Namespace": NameRules.dns1123Label(name)
    case "/Service": NameRules.dns1123Label(name)
    case "apps/StatefulSet":
      isCreate ? NameRules.dns1123Label(name) : NameRules.dns1123Subdomain(name)
    case "rbac.authorization.k8s.io/Role", "rbac.authorization.k8s.io/ClusterRole",
      "rbac.authorization.k8s.io/RoleBinding", "rbac.authorization.k8s.io/ClusterRoleBinding",
      "apiregistration.k8s.io/APIService":
      NameRules.pathSegment(name)
    // Nobody looks closer at the names of these.
    case "/Event", "policy/PodDisruptionBudget", "certificates.k8s.io/CertificateSigningRequest":
      NameRules.pathSegment(name)
    case "networking.k8s.io/IPAddress": IPAddress.canonicalProblems(name)
    default: NameRules.dns1123Subdomain(name)
    }
  }

  /// What is wrong with the metadata of an object within an object.
  static func embeddedMetadata(_ metadata: JSONValue, _ field: String) -> [FieldError] {
    var named = metadata
    if (named["name"]?.stringValue ?? "").isEmpty { named["name"] = "placeholder" }
    let isNamespaced = !(named["namespace"]?.stringValue ?? "").isEmpty
    // The names of any kind must do.
    let resource = ResourceInfo(
      group: "apiregistration.k8s.io", version: "v1", resource: "apiservices", kind: "APIService",
      namespaced: isNamespaced, verbs: [])
    var checker = Self(resource: resource, object: ["metadata": named], old: nil)
    checker.metadata()
    return checker.errors.map { error in
      var error = error
      if error.field.hasPrefix("metadata") {
        error.field = field + error.field.dropFirst("metadata".count)
      }
      return error
    }
  }

  mutating func metadata() {
    let metadata = object["metadata"]
    let name = metadata?["name"]?.stringValue ?? ""
    let generateName = metadata?["generateName"]?.stringValue ?? ""
    if !generateName.isEmpty, isCreate || !Self.forgettingPrefixes.contains(kindKey) {
      // It need not end as a name does.
      let isOpen = generateName.utf8.count > 1 && generateName.hasSuffix("-")
      add(
        nameProblems(isOpen ? generateName.dropLast(2) + "a" : generateName),
        "metadata.generateName", .string(generateName))
    }
    if name.isEmpty {
      add(.required("metadata.name", "name or generateName is required"))
    } else {
      add(nameProblems(name), "metadata.name", .string(name))
      // Room for what the names of its jobs end in.
      if kindKey == "batch/CronJob", isCreate, name.utf8.count > 52 {
        add(.invalid("metadata.name", .string(name), "must be no more than 52 characters"))
      }
    }
    let namespace = metadata?["namespace"]?.stringValue ?? ""
    if resource.namespaced {
      if namespace.isEmpty {
        add(.required("metadata.namespace"))
      } else {
        add(NameRules.dns1123Label(namespace), "metadata.namespace", .string(namespace))
      }
    }
    if let generation = metadata?["generation"]?.intValue, generation < 0 {
      notNegative(metadata?["generation"], "metadata.generation")
    }
    let earlier = old?["metadata"]
    // What an object had already was found valid then.
    func changed(_ name: String) -> JSONValue? {
      guard let value = metadata?[name] else { return nil }
      if let before = earlier?[name], value.isIdentical(to: before) { return nil }
      return value
    }
    var labels = changed("labels")
    if kindKey == "/Namespace", isCreate, !generateName.isEmpty {
      // A name that is made up becomes a label only after this.
      labels?["kubernetes.io/metadata.name"] = nil
    }
    self.labels(labels, "metadata.labels")
    annotations(changed("annotations"), "metadata.annotations")
    owners(changed("ownerReferences"))
    managers(changed("managedFields"))
    let finalizers = changed("finalizers")?.arrayValue ?? []
    for (index, finalizer) in finalizers.enumerated() {
      let text = finalizer.stringValue ?? ""
      add(NameRules.qualifiedName(text), "metadata.finalizers", finalizer)
      if !takesAnyFinalizer, !text.contains("/"), !NameRules.standardFinalizers.contains(text) {
        add(
          .invalid(
            "metadata.finalizers[\(index)]", finalizer,
            "name is neither a standard finalizer name nor is it fully qualified"))
      }
    }
    if finalizers.contains("orphan"), finalizers.contains("foregroundDeletion") {
      add(
        .invalid(
          "metadata.finalizers", .array(finalizers),
          "finalizer orphan and foregroundDeletion cannot be both set"))
    }
  }

  /// Some of upstream's kinds have no rule for finalizers without a domain.
  private var takesAnyFinalizer: Bool {
    let groups = [
      "admissionregistration.k8s.io", "apiextensions.k8s.io", "apiregistration.k8s.io",
      "coordination.k8s.io", "node.k8s.io", "policy",
    ]
    return resource.custom != nil || kindKey == "/Event" || groups.contains(resource.group)
  }

  mutating func annotations(_ value: JSONValue?, _ field: String) {
    var bytes = 0
    for (key, annotation) in value?.objectValue ?? [:] {
      // Annotation keys may have upper case letters in their prefix.
      if !NameRules.qualifiedName(key).isEmpty {
        add(NameRules.qualifiedName(key.lowercased()), field, .string(key))
      }
      bytes += key.utf8.count + (annotation.stringValue ?? "").utf8.count
    }
    if bytes > NameRules.maximumAnnotationBytes {
      add(.tooLong(field, maximumBytes: NameRules.maximumAnnotationBytes))
    }
  }

  /// What a template says of the claims that are made of it: labels and annotations alone.
  mutating func claimMetadata(_ metadata: JSONValue?, _ field: String) {
    annotations(metadata?["annotations"], "\(field).annotations")
    labels(metadata?["labels"], "\(field).labels")
    for (name, member) in metadata?.objectValue ?? [:]
    where name != "labels" && name != "annotations" && !member.isNull && member != "" {
      add(.forbidden("\(field).\(name == "uid" ? "uID" : name)", "cannot be set"))
    }
  }

  private mutating func owners(_ value: JSONValue?) {
    let field = "metadata.ownerReferences"
    var controller: JSONValue?
    for owner in value?.arrayValue ?? [] {
      let apiVersion = owner["apiVersion"]?.stringValue ?? ""
      let parts = apiVersion.split(separator: "/", omittingEmptySubsequences: false)
      if parts.count > 2 || parts.last?.isEmpty ?? true {
        add(.invalid("\(field).apiVersion", .string(apiVersion), "version must not be empty"))
      }
      for key in ["kind", "name", "uid"] where (owner[key]?.stringValue ?? "").isEmpty {
        add(.invalid("\(field).\(key)", "", "must not be empty"))
      }
      if apiVersion == "v1", owner["kind"] == "Event" {
        add(.invalid(field, owner, "/v1, Kind=Event is disallowed from being an owner"))
      }
      guard owner["controller"] == true else { continue }
      if let first = controller {
        add(
          .invalid(
            field, value,
            "Only one reference can have Controller set to true. Found \"true\" in references for "
              + "\(first["kind"]?.stringValue ?? "")/\(first["name"]?.stringValue ?? "") and "
              + "\(owner["kind"]?.stringValue ?? "")/\(owner["name"]?.stringValue ?? "")"))
        break
      }
      controller = owner
    }
  }

  /// Whether all but the metadata is what was found valid before. Members that the two objects share
  /// tell so at no cost; equal ones that they don't share are looked at again.
  func hasOnlyNewMetadata(_ old: JSONValue) -> Bool {
    func isChanged(_ name: String) -> Bool { object["metadata"]?[name] != old["metadata"]?[name] }
    // What is asked of these kinds depends on their annotations.
    switch kindKey {
    case "/Pod":
      let both = [object, old].map { $0.at("metadata", "annotations")?.objectValue ?? [:] }
      if isChanged("annotations"), both.contains(where: { $0.keys.contains(where: Self.isJudged) })
      {
        return false
      }
    case "/Secret", "/Service", "/Node", "/PersistentVolumeClaim", "/PersistentVolume",
      "apiextensions.k8s.io/CustomResourceDefinition":
      if isChanged("annotations") { return false }
    case "apiregistration.k8s.io/APIService": if isChanged("generateName") { return false }
    default: break
    }
    guard let now = object.objectValue, let before = old.objectValue, now.count == before.count
    else { return false }
    for position in 0..<now.count where now.keys[position] != "metadata" {
      guard let value = before[now.keys[position]], now.values[position].isIdentical(to: value)
      else { return false }
    }
    return true
  }

  private static let lastingMetadata = [
    "name", "namespace", "uid", "creationTimestamp", "deletionTimestamp",
    "deletionGracePeriodSeconds",
  ]

  mutating func metadataUpdate(_ old: JSONValue) {
    let (metadata, earlier) = (object["metadata"], old["metadata"])
    for key in Self.lastingMetadata {
      let now = metadata?[key]
      if now ?? .null != earlier?[key] ?? .null {
        add(.invalid("metadata.\(key)", now, "field is immutable"))
      }
    }
    guard earlier?["deletionTimestamp"]?.stringValue != nil else { return }
    let before = Set((old.at("metadata", "finalizers")?.arrayValue ?? []).compactMap(\.stringValue))
    let now = (value("metadata.finalizers")?.arrayValue ?? []).compactMap(\.stringValue)
    let added = now.filter { !before.contains($0) }
    if !added.isEmpty {
      add(
        .forbidden(
          "metadata.finalizers",
          "no new finalizers can be added if the object is being deleted, found new finalizers "
            + "[]string{\(added.map(GoFormat.quoted).joined(separator: ", "))}"))
    }
  }
}
