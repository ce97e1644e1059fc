import ContainerRuntime
import JSONDocument
import KubernetesCore

/// Logins for registries, from Secrets of the types `kubernetes.io/dockerconfigjson` and
/// `kubernetes.io/dockercfg`, and which of them an image may need. Pure.
///
/// A login's place is a host, or a host with the beginning of a path. `*` and `?` stand for any
/// characters within one label of the host; a port must be the same.
struct RegistryKeyring: Sendable {
  private struct Entry {
    var place: String
    var credential: PullCredential
  }

  private var entries: [Entry] = []

  /// Docker's own registry is known by this name in its configuration files.
  private static let dockerHub = "index.docker.io"

  /// - Parameter secrets: others than of the two types, and what can't be read, are passed over.
  init(secrets: [JSONValue]) {
    var files: [JSONObject] = []
    for secret in secrets {
      func document(_ key: String) -> JSONValue? {
        secret.at("data", key)?.stringValue.flatMap(Base64.decode).flatMap {
          try? JSONValue(parsing: $0)
        }
      }
      let logins: JSONValue? =
        switch secret["type"]?.stringValue {
        case "kubernetes.io/dockerconfigjson":
          document(".dockerconfigjson").flatMap { Self.field("auths", of: $0) }
        case "kubernetes.io/dockercfg": document(".dockercfg")
        default: nil
        }
      files.append(logins?.objectValue ?? [:])
    }
    let identities = secrets.map { "\($0.meta.uid)/\($0.meta.namespace)/\($0.meta.name)" }
    self.init(files: Array(zip(files, identities.map(Optional.some))))
  }

  /// - Parameter logins: The `auths` of each `config.json`, or a whole `.dockercfg`.
  init(logins: [JSONObject]) { self.init(files: logins.map { ($0, nil) }) }

  private init(files: [(logins: JSONObject, secret: String?)]) {
    for (file, secret) in files {
      for (place, login) in file {
        let credential = PullCredential(login: Self.login(login), secret: secret)
        entries.append(Entry(place: Self.normalized(place), credential: credential))
      }
    }
    // The longer of two places that begin alike goes first: it says more.
    entries = entries.enumerated()
      .sorted { ($1.element.place, $0.offset) < ($0.element.place, $1.offset) }.map(\.element)
  }

  /// The logins to try in turn, most specific first; none: the image is asked for without.
  ///
  /// - Parameter repository: with its registry, e.g. `docker.io/library/web`.
  func logins(for repository: String) -> [RegistryLogin] {
    var seen: Set<RegistryLogin> = []
    return credentials(for: repository).map(\.login).filter { seen.insert($0).inserted }
  }

  /// The logins in the same order, once for each of their sources.
  func credentials(for repository: String) -> [PullCredential] {
    var found = entries.filter { Self.matches($0.place, repository) }
    if found.isEmpty, repository.hasPrefix("docker.io/") {
      found = entries.filter { $0.place == Self.dockerHub }
    }
    return found.map(\.credential)
  }

  /// Returns a member of a Docker configuration. As in Go, case is ignored and the last match wins.
  static func field(_ name: String, of json: JSONValue) -> JSONValue? {
    var found: JSONValue?
    for (key, value) in json.objectValue ?? [:] where key.lowercased() == name { found = value }
    return found
  }

  static func login(_ json: JSONValue) -> RegistryLogin {
    var login = RegistryLogin()
    login.username = field("username", of: json)?.stringValue ?? ""
    login.password = field("password", of: json)?.stringValue ?? ""
    // `base64` wraps its output, and Go's decoder skips line breaks.
    var encoded = (field("auth", of: json)?.stringValue ?? "").filter { !$0.isNewline }
    while !encoded.isEmpty, encoded.utf8.count % 4 != 0 { encoded += "=" }
    if let bytes = Base64.decode(encoded), let colon = bytes.firstIndex(of: UInt8(ascii: ":")) {
      login.username = String(decoding: bytes[..<colon], as: UTF8.self)
      // Some tools end the password with zeros.
      let password = bytes[(colon + 1)...].reversed().drop { $0 == 0 }.reversed()
      login.password = String(decoding: password, as: UTF8.self)
    }
    return login
  }

  /// Without scheme, and without the version of the registry's API that old files have.
  private static func normalized(_ place: String) -> String {
    var text = Substring(place)
    for scheme in ["https://", "http://"] where text.hasPrefix(scheme) {
      text = text.dropFirst(scheme.count)
    }
    let slash = text.firstIndex(of: "/") ?? text.endIndex
    var path = text[slash...]
    if path.hasPrefix("/v1/") || path.hasPrefix("/v2/") { path = path.dropFirst(3) }
    return String(text[..<slash] + (path == "/" ? "" : path))
  }

  static func matches(_ place: String, _ repository: String) -> Bool {
    func split(_ text: String) -> (labels: [Substring], port: Substring, path: Substring) {
      let slash = text.firstIndex(of: "/") ?? text.endIndex
      let host = text[..<slash].split(separator: ":", omittingEmptySubsequences: false)
      return (
        host[0].split(separator: ".", omittingEmptySubsequences: false),
        host.count > 1 ? host[1] : "", text[slash...]
      )
    }
    let wanted = split(place)
    let given = split(repository)
    return wanted.port == given.port && wanted.labels.count == given.labels.count
      && given.path.hasPrefix(wanted.path)
      && zip(wanted.labels, given.labels).allSatisfy { glob(Array($0.utf8), Array($1.utf8)) }
  }

  private static func glob(_ pattern: [UInt8], _ text: [UInt8]) -> Bool {
    var (at, position) = (0, 0)
    var star: (at: Int, position: Int)?
    while position < text.count {
      if at < pattern.count, pattern[at] == UInt8(ascii: "*") {
        star = (at, position)
        at += 1
      } else if at < pattern.count,
        pattern[at] == text[position] || pattern[at] == UInt8(ascii: "?")
      {
        at += 1
        position += 1
      } else if let last = star {
        star = (last.at, last.position + 1)
        at = last.at + 1
        position = last.position + 1
      } else {
        return false
      }
    }
    return pattern[at...].allSatisfy { $0 == UInt8(ascii: "*") }
  }
}
