import JSONDocument
import Keyspace
import KubernetesCore

/// Removes Secret values from the objects that log commands print.
public enum SecretRedaction {
  public static let marker: String = "(redacted)"
  /// Replaces `marker` in the earlier of two versions if the value changed, so diffs show it.
  public static let changedMarker: String = "(redacted old value)"
  /// The member that replaces the content of a Secret that cannot be decrypted.
  public static let unreadableMember: String = "unreadable"

  /// The annotations that only identify a Secret or its manager. Any other may hold a copy of the
  /// values, or a hash from which a weak password can be recovered.
  private static let identifyingAnnotations: Set<String> = [
    "kubernetes.io/service-account.name", "kubernetes.io/service-account.uid",
    "meta.helm.sh/release-name", "meta.helm.sh/release-namespace",
    "helm.sh/resource-policy", "helm.sh/hook", "helm.sh/hook-weight", "helm.sh/hook-delete-policy",
    "argocd.argoproj.io/tracking-id",
    "cert-manager.io/certificate-name", "cert-manager.io/issuer-name",
    "cert-manager.io/issuer-kind", "cert-manager.io/issuer-group",
    "taffrail.dev/manifest",
  ]

  /// Returns a valid Secret without values, for an API server to serve: its keys have empty values,
  /// and only identifying annotations remain. Clients would fail to parse `marker`.
  public static func emptied(_ secret: JSONValue) -> JSONValue {
    var secret = secret
    let keys = secret["data"]?.objectValue.map { Array($0.keys) } ?? []
    secret["data"] = .object(JSONObject(keys.map { ($0, "") }))
    secret["stringData"] = nil
    for name in sensitiveAnnotations(of: secret) { secret.meta.annotations[name] = nil }
    return secret
  }

  private static func sensitiveAnnotations(of secret: JSONValue) -> [String] {
    let annotations = secret.at("metadata", "annotations")?.objectValue
    return annotations?.keys.filter { !identifyingAnnotations.contains($0) } ?? []
  }

  /// Replaces every value in `secret` by `marker`. Returns the original values by path.
  package static func redact(_ secret: inout JSONValue) -> [[String]: JSONValue] {
    var paths = sensitiveAnnotations(of: secret).map { ["metadata", "annotations", $0] }
    for field in ["data", "stringData"] {
      paths += secret[field]?.objectValue?.keys.map { [field, $0] } ?? [[field]]
    }
    var originals: [[String]: JSONValue] = [:]
    for path in paths {
      guard let value = secret.at(path: path), !value.isNull else { continue }
      originals[path] = value
      secret.set(.string(marker), path: path[...])
    }
    return originals
  }
}

extension LoggedEvent {
  /// Redacts a Secret unless `showsValues`, and replaces an unreadable one by a placeholder.
  func presentingSecret(showsValues: Bool) -> LoggedEvent {
    guard kind == .put else { return self }
    var event = self
    var parsed = object
    if parsed == nil {
      let reason = UnreadableValue(value: value)?.message ?? "the stored value is not JSON"
      let reference = ObjectReference(key: key)
      let placeholder: JSONValue = [
        "kind": "Secret", "apiVersion": "v1",
        "metadata": [
          "name": .string(reference?.name ?? ""), "namespace": .string(reference?.namespace ?? ""),
          "resourceVersion": .string(String(revision)),
        ], SecretRedaction.unreadableMember: .string(reason),
      ]
      event.value = placeholder.serialized()
      event.unreadableReason = reason
      return event
    }
    guard !showsValues, var secret = parsed.take() else { return event }
    event.isRedacted = true
    event.redactedValues = SecretRedaction.redact(&secret)
    event.value = secret.serialized()
    return event
  }

  /// Returns this version with the redacted values marked that `later` changed.
  func markingValues(changedBy later: LoggedEvent) -> LoggedEvent {
    guard !redactedValues.isEmpty, var secret = object else { return self }
    for (path, value) in redactedValues {
      guard let new = later.redactedValues[path], new != value else { continue }
      secret.set(.string(SecretRedaction.changedMarker), path: path[...])
    }
    var event = self
    event.value = secret.serialized()
    return event
  }
}
