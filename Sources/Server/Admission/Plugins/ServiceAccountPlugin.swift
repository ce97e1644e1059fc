import APIRegistry
import JSONDocument
import Keyspace
import KubernetesCore
import KubernetesRules

/// Sets a pod's service account, pull secrets and token volume, and enforces mountable secrets.
final class ServiceAccountPlugin: MutatingAdmission, ValidatingAdmission {
  let name: String = "ServiceAccount"

  private static let enforcement: [UInt8] = Array(MountableSecrets.annotation.utf8)
  private static let inheritedFields: [[[UInt8]]] = [
    [Array("imagePullSecrets".utf8)], [Array("automountServiceAccountToken".utf8)],
  ]

  func mutates(_ target: AdmissionTarget) -> Bool { target.matches(.create, "pods") }

  func mutate(_ pod: inout JSONValue, _ request: AdmissionRequest) async throws(APIStatus) {
    if let violation = MountableSecrets.refusal(ofMirror: pod) {
      throw request.forbidden(pod.refusedName, violation)
    }
    guard !pod.isMirrorPod else { return }
    var name = pod.at("spec", "serviceAccountName")?.stringValue ?? ""
    if name.isEmpty { name = "default" }
    guard let entry = try await awaitAccount(name, request) else {
      throw request.forbidden(
        pod.refusedName,
        "error looking up service account \(request.namespace)/\(name): serviceaccount "
          + "\"\(name)\" not found")
    }
    // Most accounts set neither field and need no parsing.
    let hasFields = Self.inheritedFields.contains { JSONScan.range(of: $0, in: entry.value) != nil }
    let account = hasFields ? try ObjectCodec.parse(entry.value, key: entry.key) : JSONValue.null
    for field in ["serviceAccountName", "serviceAccount"] {
      pod.set(.string(name), at: "spec", field)
    }
    if pod.at("spec", "imagePullSecrets") == nil, let secrets = account["imagePullSecrets"] {
      pod.set(secrets, at: "spec", "imagePullSecrets")
    }
    let mountsToken =
      pod.at("spec", "automountServiceAccountToken")?.boolValue
      ?? account["automountServiceAccountToken"]?.boolValue ?? true
    if mountsToken { TokenVolume.mount(in: &pod, volumeSuffix: request.nameSuffix()) }
  }

  func validates(_ target: AdmissionTarget) -> Bool {
    target.matches(.create, "pods") || target.matches(.update, "pods", "ephemeralcontainers")
  }

  func validate(_ pod: JSONValue, _ request: AdmissionRequest) throws(APIStatus) {
    let name = pod.at("spec", "serviceAccountName")?.stringValue ?? ""
    guard !name.isEmpty, let entry = request.cluster.entry(key(name, request)),
      entry.value.contains(Self.enforcement)
    else { return }
    let account = try ObjectCodec.parse(entry.value, key: entry.key)
    guard MountableSecrets.isEnforced(account) else { return }
    if request.operation == .create {
      guard let violation = MountableSecrets.refusal(of: pod, account: account) else { return }
      throw request.forbidden(pod.meta.name, violation)
    }
    if let violation = MountableSecrets.refusal(
      of: "ephemeralContainers", "ephemeral container", in: pod, account: account)
    {
      // Upstream returns 500 here.
      throw .withoutReason(violation)
    }
  }

  private func key(_ name: String, _ request: AdmissionRequest) -> Key {
    Key(resource: "serviceaccounts", group: "", namespace: request.namespace, name: name)
  }

  /// Looks up an account. Waits one to two seconds for `default`, which a controller creates shortly
  /// after its namespace.
  private func awaitAccount(_ name: String, _ request: AdmissionRequest) async throws(APIStatus)
    -> Entry?
  {
    let key = self.key(name, request)
    for _ in 0..<(name == "default" ? 9 : 0) {
      if let entry = try await request.cluster.confirmedEntry(key) { return entry }
      try? await Task.sleep(nanoseconds: UInt64.random(in: 100...200) * 1_000_000)
    }
    return try await request.cluster.confirmedEntry(key)
  }
}
