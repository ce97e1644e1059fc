import Foundation
import JSONDocument
import KubernetesClient
import KubernetesCore

/// The files of volumes whose contents come from the API.
struct VolumeContents: Sendable {
  var objects: ReferencedObjects
  var tokens: PodTokens
  var hostAddress: String
  var allocatable: [String: Quantity]

  /// Nil: the volume is of another kind.
  func files(_ volume: JSONValue, pod: PodSpecification) async throws
    -> [VolumeFile]?
  {
    if let source = volume["configMap"] {
      return try await objectFiles(source, name: source["name"], .configMaps, pod.view)
    }
    if let source = volume["secret"] {
      return try await objectFiles(source, name: source["secretName"], .secrets, pod.view)
    }
    if let source = volume["downwardAPI"] {
      return try downwardFiles(source, pod.view)
    }
    guard let projected = volume["projected"] else { return nil }
    var files: [VolumeFile] = []
    for source in projected["sources"]?.arrayValue ?? [] {
      files += try await projectedFiles(
        source, mode: projected["defaultMode"] ?? 0o644, pod)
    }
    // Of two sources with one path the later has it.
    var last: [String: VolumeFile] = [:]
    for file in files { last[file.path] = file }
    return Array(last.values)
  }

  private func projectedFiles(
    _ projection: JSONValue, mode: JSONValue, _ pod: PodSpecification
  ) async throws -> [VolumeFile] {
    guard let (kind, value) = projection.objectValue?.first(where: { !$0.value.isNull }) else {
      return []
    }
    var source = value
    source["defaultMode"] = mode
    switch kind {
    case "configMap":
      return try await objectFiles(source, name: source["name"], .configMaps, pod.view)
    case "secret": return try await objectFiles(source, name: source["name"], .secrets, pod.view)
    case "downwardAPI": return try downwardFiles(source, pod.view)
    case "serviceAccountToken": return [try await token(source, pod)]
    default:
      throw PodError("FailedMount", "projected volume source \(kind) is not supported on this node")
    }
  }

  private func objectFiles(
    _ source: JSONValue, name: JSONValue?, _ resource: GroupVersionResource, _ pod: CoreV1.Pod
  ) async throws -> [VolumeFile] {
    let name = name?.stringValue ?? ""
    let isOptional = source["optional"]?.boolValue == true
    let key = ObjectKey(namespace: pod.metadata.namespace, name: name)
    guard
      let object = try await objects.object(.init(resource: resource, key: key), for: pod.metadata.uid)
    else {
      if isOptional { return [] }
      throw Self.missing(resource, name: name)
    }
    return try Self.files(of: object, source, isSecret: resource == .secrets)
  }

  static func missing(_ resource: GroupVersionResource, name: String) -> PodError {
    let kind = resource == .secrets ? "secret" : "configmap"
    return PodError("FailedMount", "\(kind) \"\(name)\" not found")
  }

  /// The files of a ConfigMap or Secret. Pure.
  static func files(of object: JSONValue, _ source: JSONValue, isSecret: Bool) throws(PodError)
    -> [VolumeFile]
  {
    let isOptional = source["optional"]?.boolValue == true
    var contents: [String: [UInt8]] = [:]
    for (key, value) in object["data"]?.objectValue ?? [:] {
      let text = value.stringValue ?? ""
      contents[key] = isSecret ? Base64.decode(text) ?? [] : Array(text.utf8)
    }
    for (key, value) in object["binaryData"]?.objectValue ?? [:] {
      contents[key] = Base64.decode(value.stringValue ?? "") ?? []
    }
    let mode = source["defaultMode"]?.intValue ?? 0o644
    guard let items = source["items"]?.arrayValue, !items.isEmpty else {
      return contents.map { VolumeFile(path: $0.key, contents: $0.value, mode: mode) }
    }
    var files: [VolumeFile] = []
    for item in items {
      let key = item["key"]?.stringValue ?? ""
      guard let bytes = contents[key] else {
        if isOptional { continue }
        let cause =
          isSecret ? "references non-existent secret" : "configmap references non-existent config"
        throw PodError("FailedMount", "\(cause) key: \(key)")
      }
      files.append(
        VolumeFile(
          path: item["path"]?.stringValue ?? key, contents: bytes,
          mode: item["mode"]?.intValue ?? mode))
    }
    return files
  }

  private func downwardFiles(_ source: JSONValue, _ pod: CoreV1.Pod) throws
    -> [VolumeFile]
  {
    let mode = source["defaultMode"]?.intValue ?? 0o644
    return try (source["items"]?.arrayValue ?? []).map { item in
      var text = ""
      if let path = item.at("fieldRef", "fieldPath")?.stringValue {
        text = try DownwardFields.value(
          path, pod: pod, hostAddresses: [hostAddress], podAddresses: [])
      } else if let reference = item["resourceFieldRef"] {
        text = try DownwardFields.resource(
          reference, container: .null, pod: pod, allocatable: allocatable)
      }
      return VolumeFile(
        path: item["path"]?.stringValue ?? "", contents: Array(text.utf8),
        mode: item["mode"]?.intValue ?? mode)
    }
  }

  /// A token that only the pod's own user reads, where there is one.
  private func token(_ source: JSONValue, _ pod: PodSpecification) async throws -> VolumeFile {
    let view = pod.view
    let text = try await tokens.token(
      PodTokens.Request(
        namespace: view.metadata.namespace,
        account: view.json.at("spec", "serviceAccountName")?.stringValue ?? "default",
        pod: view.metadata.name, uid: view.metadata.uid, audience: source["audience"]?.stringValue ?? "",
        expirationSeconds: source["expirationSeconds"]?.intValue ?? 3600))
    let owner = Self.commonUser(pod)
    let isGuarded = owner != nil || VolumeOwnership(view) != nil
    return VolumeFile(
      path: source["path"]?.stringValue ?? "token", contents: Array(text.utf8),
      mode: isGuarded ? 0o600 : source["defaultMode"]?.intValue ?? 0o644, owner: owner)
  }

  /// The user that all containers run as; nil: they differ, or it is for their images to say. Pure.
  static func commonUser(_ pod: PodSpecification) -> Int64? {
    let shared = pod.view.json.at("spec", "securityContext", "runAsUser")?.intValue
    let users = Set(
      pod.allContainers.map { $0.json.at("securityContext", "runAsUser")?.intValue ?? shared })
    return users.count == 1 ? users.first ?? nil : nil
  }
}
