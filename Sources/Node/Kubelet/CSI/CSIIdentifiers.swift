import Crypto

/// A volume as its driver knows it.
struct CSIVolumeID: Sendable, Hashable {
  var driver: String
  var handle: String

  /// The name in a Node's `volumesInUse` and `volumesAttached`.
  var uniqueName: String { "kubernetes.io/csi/\(driver)^\(handle)" }

  func attachmentName(node: String) -> String { "csi-" + Self.digest(handle + driver + node) }

  /// Returns the SHA-256 digest in hexadecimal.
  static func digest(_ text: String) -> String {
    SHA256.hash(data: Array(text.utf8)).map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }
      .joined()
  }

  /// Whether a name follows the CSI specification, which also makes it a safe path component.
  static func isDriverName(_ name: String) -> Bool {
    func isAlphanumeric(_ character: Character?) -> Bool {
      character.map { $0.isASCII && ($0.isLetter || $0.isNumber) } ?? false
    }
    return name.utf8.count <= 63 && isAlphanumeric(name.first) && isAlphanumeric(name.last)
      && name.allSatisfy { isAlphanumeric($0) || $0 == "-" || $0 == "." }
  }
}

/// The place where one pod has a volume published.
struct CSITarget: Sendable, Hashable {
  /// The pod's UID.
  var pod: String
  /// The name of the PersistentVolume, or of an inline volume in the pod.
  var name: String
}

/// The facts that a teardown needs. They are on disk before the first call.
struct CSIRecord: Sendable, Hashable {
  var volume: CSIVolumeID
  /// As `CSITarget.name`.
  var name: String
  var isBlock: Bool = false
  var isInline: Bool = false
}
