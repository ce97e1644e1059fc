import ContainerRuntime
import Crypto
import JSONDocument

/// Which images were only let out to a login, and to which: a pod that has none of these must ask
/// the registry itself, though the node has the image (KEP-2535). Pure.
struct ImageAccess: Sendable, Hashable {
  /// Digests of logins by the image's id. Images that are not here are free to all.
  private var logins: [String: Set<String>] = [:]

  init() {}

  /// Reads what `json` wrote; anything else holds nothing.
  init(_ json: JSONValue) {
    for (image, digests) in json.objectValue ?? [:] {
      logins[image] = Set(digests.arrayValue?.compactMap(\.stringValue) ?? [])
    }
  }

  var json: JSONValue {
    var object: JSONObject = [:]
    for (image, digests) in logins.sorted(by: { $0.key < $1.key }) {
      object[image] = .array(digests.sorted().map { .string($0) })
    }
    return .object(object)
  }

  /// Takes note of a pull that succeeded; without a login the image is free.
  ///
  /// - Parameter present: the ids of the images that the node has; others are forgotten.
  ///     Nil when that is not known.
  mutating func record(_ image: String, login: RegistryLogin?, present: Set<String>?) {
    if let login {
      logins[image, default: []].insert(Self.digest(login))
    } else {
      logins[image] = nil
    }
    if let present { logins = logins.filter { $0.key == image || present.contains($0.key) } }
  }

  func isFree(_ image: String) -> Bool { logins[image] == nil }

  func permits(_ image: String, logins offered: [RegistryLogin]) -> Bool {
    guard let known = logins[image] else { return true }
    return offered.contains { known.contains(Self.digest($0)) }
  }

  private static func digest(_ login: RegistryLogin) -> String {
    // The length keeps apart what ends where the other begins.
    let text = "\(login.username.utf8.count):\(login.username)\(login.password)"
    return SHA256.hash(data: Array(text.utf8)).map { byte in
      String(UInt16(byte) + 0x100, radix: 16).dropFirst()
    }.joined()
  }
}
