import ContainerRuntime
import Crypto
import JSONDocument

/// Which images were only let out to a login, and to which: a pod that has none of these must ask
/// the registry itself, though the node has the image (KEP-2535). Pure.
struct ImageAccess: Sendable, Hashable {
  /// The digest of a login that pulled an image, and of the identity of the Secret that held it.
  private struct Grant: Sendable, Hashable {
    var login: String
    /// Nil until a pod has offered the login, as in the records of releases up to 0.4.0.
    var secret: String?

    init(login: RegistryLogin, secret: String?) {
      // The length keeps apart what ends where the other begins.
      self.login = digest("\(login.username.utf8.count):\(login.username)\(login.password)")
      self.secret = secret.map(digest)
    }

    init(text: String) {
      let parts = text.split(separator: "/", maxSplits: 1).map(String.init)
      (login, secret) = (parts.first ?? "", parts.dropFirst().first)
    }

    var text: String { secret.map { "\(login)/\($0)" } ?? login }
  }

  /// Upstream's bound on the Secrets that are recorded for an image without a pull.
  private static let maximumSecrets: Int = 100

  /// By the image's id. Images that are not here are free to all.
  private var grants: [String: Set<Grant>] = [:]

  init() {}

  /// Reads what `json` wrote; anything else holds nothing.
  init(_ json: JSONValue) {
    for (image, texts) in json.objectValue ?? [:] {
      grants[image] = Set((texts.arrayValue ?? []).compactMap(\.stringValue).map(Grant.init(text:)))
    }
  }

  var json: JSONValue {
    var object: JSONObject = [:]
    for (image, known) in grants.sorted(by: { $0.key < $1.key }) {
      object[image] = .array(known.map(\.text).sorted().map { .string($0) })
    }
    return .object(object)
  }

  /// Takes note of a pull that succeeded; without a login the image is free.
  ///
  /// - Parameter present: the ids of the images that the node has; others are forgotten.
  ///     Nil when that is not known.
  mutating func record(_ image: String, login: RegistryLogin?, present: Set<String>?) {
    if let login {
      grants[image, default: []].insert(Grant(login: login, secret: nil))
    } else {
      grants[image] = nil
    }
    if let present { grants = grants.filter { $0.key == image || present.contains($0.key) } }
  }

  /// Moves the records of pulls that returned one of the image's digests to its ID.
  mutating func resolveDigests(of image: Image) {
    for known in image.repoDigests.compactMap({ grants.removeValue(forKey: $0) }) {
      grants[image.id, default: []].formUnion(known)
    }
  }

  func isFree(_ image: String) -> Bool { grants[image] == nil }

  /// Returns whether a pod may use a cached image: it offers a recorded login, or a recorded Secret
  /// with any login. The match is recorded, so that it survives the Secret's next rotation.
  mutating func admit(_ image: String, credentials: [PullCredential]) -> Bool {
    guard var known = grants[image] else { return true }
    let offered = credentials.map { Grant(login: $0.login, secret: $0.secret) }
    let match =
      offered.first { offer in known.contains { $0.login == offer.login } }
      ?? offered.first { offer in
        offer.secret != nil && known.contains { $0.secret == offer.secret }
      }
    guard let match else { return false }
    guard match.secret != nil else { return true }
    known = known.filter {
      $0.secret != match.secret && ($0.secret != nil || $0.login != match.login)
    }
    if known.count < Self.maximumSecrets { grants[image] = known.union([match]) }
    return true
  }
}

private func digest(_ text: String) -> String {
  SHA256.hash(data: Array(text.utf8)).map { byte in
    String(UInt16(byte) + 0x100, radix: 16).dropFirst()
  }.joined()
}
