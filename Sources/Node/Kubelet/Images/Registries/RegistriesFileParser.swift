import ContainerRuntime
import Foundation
import JSONDocument
import YAMLDocument

/// Reads a `registries.yaml`. Pure. Its messages become Events, so they quote no value, and no key
/// that could be a mistyped login.
struct RegistriesFileParser {
  /// The cause of a rejected file.
  struct Invalid: Error, CustomStringConvertible {
    var description: String
  }

  private typealias Fields = [String: YAMLNode]

  private static let sections: [String] = ["mirrors", "configs"]

  private var file: RegistriesFile = RegistriesFile()

  /// Reads the text as k3s does: repeated sections are merged, and a scalar is a string as it was
  /// written.
  ///
  /// - Throws: `Invalid`, or `YAMLReader.Failure`.
  static func parse(_ text: String) throws -> RegistriesFile {
    let tree = try YAMLReader.readNodes(text, isStrict: false)
    var parser = RegistriesFileParser()
    _ = try parser.mapping(tree.root, "the top level", keys: sections)
    let top = tree.root?.assignments ?? []
    parser.file.warnings += tree.warnings.compactMap { message(for: $0, top: top) }
    for name in sections {
      let repetitions = top.filter { $0.key.text == name }
      for (index, section) in repetitions.enumerated() {
        var merged = parser
        do {
          try merged.read(section.value, section: name)
          parser = merged
        } catch  where index < repetitions.count - 1 {
          // Releases up to 0.4.0 read only the last one, so such a file must stay in effect.
          parser.file.warnings.append(
            "line \(section.key.line ?? 0): this \(name) section is ignored: \(error)")
        }
      }
    }
    return parser.file
  }

  /// Returns a warning without the key that it concerns; nil for a section that is merged.
  private static func message(for warning: YAMLWarning, top: [YAMLNode.Pair]) -> String? {
    guard warning.isRepeatedKey else { return warning.description }
    guard case .repeatedKey(let name, let earlierLine) = warning.kind else {
      return "a duplicate key replaces an earlier value; keep only one"
    }
    let isSection = top.contains { $0.key.text == name && $0.key.line == earlierLine }
    return isSection && sections.contains(name)
      ? nil
      : "line \(warning.line): a duplicate key replaces the value on line \(earlierLine); keep only one"
  }

  private mutating func read(_ node: YAMLNode, section: String) throws {
    for (registry, entry) in try entries(node, section) {
      let field = "\(section).\(registry)"
      let dropsEarlier =
        section == "mirrors"
        ? try addMirror(entry, of: registry, field) : try addConfig(entry, of: registry, field)
      if dropsEarlier {
        file.warnings.append("\(field) replaces an earlier entry for that registry; merge the two")
      }
    }
  }

  /// - Returns: Whether it replaces other endpoints.
  private mutating func addMirror(_ entry: YAMLNode, of registry: String, _ field: String) throws
    -> Bool
  {
    let endpoints = try endpoints(entry, field)
    let earlier = file.mirrors.updateValue(endpoints, forKey: registry) ?? []
    return !earlier.allSatisfy(endpoints.contains)
  }

  /// - Returns: Whether it replaces another login or other TLS settings.
  private mutating func addConfig(_ entry: YAMLNode, of registry: String, _ field: String) throws
    -> Bool
  {
    var config = try config(entry, field)
    if registry == RegistriesFile.wildcard, config.login != nil {
      config.login = nil
      file.warnings.append(
        "configs.*.auth is ignored, because every registry would get it; name the host")
    }
    // Docker Hub has several names.
    config.login = config.login ?? file.configs[registry]?.login
    guard let earlier = file.configs.updateValue(config, forKey: registry) else { return false }
    return ![nil, config.login].contains(earlier.login)
      || ![RegistriesFile.TLS(), config.tls].contains(earlier.tls)
  }

  private func pairs(_ node: YAMLNode?, _ field: String) throws -> [YAMLNode.Pair] {
    guard let node, !node.isNull else { return [] }
    guard let pairs = node.mapping else { throw Invalid(description: "\(field) must be a mapping") }
    return pairs
  }

  /// Returns the fields that are not null.
  private mutating func mapping(_ node: YAMLNode?, _ field: String, keys: [String]) throws -> Fields
  {
    let named = try pairs(node, field).map { ($0.key.text ?? "", $0.value) }
    if !named.allSatisfy({ keys.contains($0.0) }) {
      file.warnings.append(
        "\(field) has an unknown key, which is ignored; use \(keys.joined(separator: ", "))")
    }
    return Fields(named.filter { !$0.1.isNull }) { $1 }
  }

  /// Returns the entries of a section, each with its registry.
  private func entries(_ node: YAMLNode, _ field: String) throws -> [(String, YAMLNode)] {
    try pairs(node, field).enumerated().map { index, pair in
      let key = pair.key.text ?? ""
      guard let registry = key == RegistriesFile.wildcard ? key : RegistryEndpoint(key)?.registry
      else {
        throw Invalid(description: "key \(index + 1) of \(field) must be HOST, HOST:PORT or \"*\"")
      }
      return (registry, pair.value)
    }
  }

  private mutating func endpoints(_ value: YAMLNode, _ field: String) throws -> [RegistryEndpoint] {
    let mirror = try mapping(value, field, keys: ["endpoint", "rewrite"])
    guard let list = mirror["endpoint"].map(\.sequence) ?? [] else {
      throw Invalid(description: "\(field).endpoint must be a list of URLs")
    }
    let rules = try pairs(mirror["rewrite"], "\(field).rewrite")
    let prefix = Self.prefix(addedBy: rules)
    if prefix == nil {
      file.warnings.append(
        "\(field).rewrite is ignored; only one rule of the form \"^(.*)$\": \"PREFIX/$1\" is "
          + "supported, so use that or change the image names")
    }
    var endpoints: [RegistryEndpoint] = []
    for (index, item) in list.enumerated() {
      guard !item.isNull, var endpoint = item.text.flatMap({ RegistryEndpoint($0) }) else {
        throw Invalid(
          description:
            "\(field).endpoint[\(index)] must be http[s]://HOST[:PORT][/PATH], without a login")
      }
      endpoint.path += prefix ?? ""
      if !endpoints.contains(endpoint) { endpoints.append(endpoint) }
    }
    return endpoints
  }

  /// Returns the path that rewrite rules put before every repository; nil if they do anything else,
  /// which only k3s's fork of containerd can.
  private static func prefix(addedBy rules: [YAMLNode.Pair]) -> String? {
    guard let rule = rules.first else { return "" }
    guard rules.count == 1,
      ["(.*)", "(.+)"].contains(rule.key.text?.filter { !"^$".contains($0) }),
      let parts = rule.value.text?.split(separator: "/"),
      parts.last == "$1" || parts.last == "${1}",
      parts.dropLast().allSatisfy({ RegistryEndpoint.isPlain($0, or: ".-_") })
    else { return nil }
    return parts.dropLast().map { "/\($0)" }.joined()
  }

  private mutating func config(_ value: YAMLNode, _ field: String) throws -> RegistriesFile.Config {
    let entry = try mapping(value, field, keys: ["auth", "tls"])
    return RegistriesFile.Config(
      login: try login(entry["auth"], "\(field).auth"), tls: try tls(entry["tls"], "\(field).tls"))
  }

  private mutating func login(_ value: YAMLNode?, _ field: String) throws -> RegistryLogin? {
    let keys = ["username", "password", "auth", "identity_token"]
    let auth = try mapping(value, field, keys: keys)
    var texts: JSONValue = [:]
    for key in keys { texts[key] = .string(try text(auth[key], "\(field).\(key)")) }
    var login = RegistryKeyring.login(texts)
    login.identityToken = texts["identity_token"]?.stringValue ?? ""
    if !login.username.isEmpty || !login.identityToken.isEmpty { return login }
    guard keys.allSatisfy({ texts[$0] == "" }) else {
      throw Invalid(description: "\(field) needs a username, or auth as base64 of USER:PASSWORD")
    }
    return nil
  }

  private mutating func tls(_ value: YAMLNode?, _ field: String) throws -> RegistriesFile.TLS {
    let entry = try mapping(
      value, field, keys: ["ca_file", "cert_file", "key_file", "insecure_skip_verify"])
    guard let skips = entry["insecure_skip_verify"].map(\.bool) ?? false else {
      throw Invalid(description: "\(field).insecure_skip_verify must be true or false")
    }
    let tls = RegistriesFile.TLS(
      authority: try text(entry["ca_file"], "\(field).ca_file"),
      certificate: try text(entry["cert_file"], "\(field).cert_file"),
      key: try text(entry["key_file"], "\(field).key_file"),
      skipsVerification: skips)
    guard tls.paths.allSatisfy({ $0.hasPrefix("/") }) else {
      throw Invalid(description: "\(field) must name its files by absolute paths")
    }
    guard !tls.certificate.isEmpty || tls.key.isEmpty else {
      throw Invalid(description: "\(field).key_file needs a cert_file")
    }
    return tls
  }

  private func text(_ value: YAMLNode?, _ field: String) throws -> String {
    guard let text = value.map(\.text) ?? "" else {
      throw Invalid(description: "\(field) must be a string, so put it in quotes")
    }
    return text
  }
}
