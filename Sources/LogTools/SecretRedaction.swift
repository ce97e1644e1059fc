import JSONDocument
import Keyspace
import SecretEncryption

/// Removes Secret values from the objects that log commands print.
public enum SecretRedaction {
  public static let marker: String = "(redacted)"
  /// Replaces `marker` in the earlier of two versions if the value changed, so diffs show it.
  public static let changedMarker: String = "(redacted old value)"
  /// The member that replaces the content of a Secret that cannot be decrypted.
  static let unreadableMember: String = "unreadable"

  private static let lastApplied: [String] = [
    "metadata", "annotations", "kubectl.kubernetes.io/last-applied-configuration",
  ]

  /// Replaces every value in `secret` by `marker`. Returns the original values by path.
  static func redact(_ secret: inout JSONValue) -> [[String]: JSONValue] {
    var paths = [lastApplied]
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
  /// Decrypts a Secret and, unless `showsSecrets`, redacts it. Other events are unchanged.
  ///
  /// - Parameter destroyedKeys: Distinguishes destroyed keys from missing ones in the marker.
  public func decoded(keyring: Keyring, destroyedKeys: Set<KeyID>, showsSecrets: Bool)
    -> LoggedEvent
  {
    guard kind == .put, key.hasPrefix(SecretCipher.prefix) else { return self }
    var event = self
    do {
      event.value = try SecretCipher.decrypt(value, key: key, revision: revision, keyring: keyring)
    } catch {
      let keyID = SecretCipher.keyID(of: value) ?? ""
      let reason =
        switch error.cause {
        case .corrupt: "authentication failed with encryption key \(keyID)"
        case _ where destroyedKeys.contains(keyID): SecretCipher.destroyed(keyID).message
        default: "encryption key \(keyID) is not in this directory's \(Keyring.fileName) file"
        }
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
    guard !showsSecrets, var secret = event.object else { return event }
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
