import Foundation
import JSONDocument
import UserText
import YAMLDocument

/// A mapping in a kubeconfig file. Accessors treat null and empty values as absent, as client-go
/// does, and throw `KubeConfigurationError` for a value of the wrong type.
struct KubeconfigEntry {
  /// The file that has the mapping.
  let path: String
  /// The file and the entry, as the prefix of error messages.
  let location: String
  let value: JSONValue

  func error(_ message: String) -> KubeConfigurationError {
    KubeConfigurationError("\(location): \(message)")
  }

  func string(_ key: String) throws -> String? {
    try typed(key, "a string; put it in quotes", \.stringValue).flatMap { $0.isEmpty ? nil : $0 }
  }

  func bool(_ key: String) throws -> Bool { try typed(key, "true or false", \.boolValue) ?? false }

  func strings(_ key: String) throws -> [String] {
    let strings = try typed(key, "a list of strings") { value in
      value.arrayValue.flatMap { items in
        items.allSatisfy { $0.stringValue != nil } ? items.compactMap(\.stringValue) : nil
      }
    }
    return strings ?? []
  }

  func mapping(_ key: String) throws -> KubeconfigEntry? {
    try typed(key, "a mapping") { $0.objectValue == nil ? nil : child(key, $0) }
  }

  func list(_ key: String) throws -> [KubeconfigEntry] {
    try typed(key, "a list", \.arrayValue)?.map { child(key, $0) } ?? []
  }

  /// Resolves a path against the directory of the kubeconfig.
  func resolve(_ file: String) -> String {
    guard !file.hasPrefix("/"), let slash = path.lastIndex(of: "/") else { return file }
    return path[...slash] + file
  }

  func filePath(_ key: String) throws -> String? { try string(key).map(resolve) }

  /// Returns the PEM text in `key-data`, or else in the file that `key` names.
  func pem(_ key: String) throws -> [UInt8]? {
    if let encoded = try string("\(key)-data") {
      guard let data = Data(base64Encoded: encoded, options: .ignoreUnknownCharacters),
        !data.isEmpty
      else { throw error("\(key)-data is not base64") }
      return UserText.normalized(Array(data))
    }
    guard let file = try filePath(key) else { return nil }
    do { return try UserText.normalizedBytes(at: file) } catch let failure {
      throw error("\(key): cannot read the file \(file): \(failure.reason)")
    }
  }

  private func child(_ key: String, _ value: JSONValue) -> KubeconfigEntry {
    KubeconfigEntry(path: path, location: "\(location): \(key)", value: value)
  }

  private func typed<Value>(_ key: String, _ expected: String, _ read: (JSONValue) -> Value?) throws
    -> Value?
  {
    guard let member = value[key], !member.isNull else { return nil }
    guard let result = read(member) else { throw error("\(key) must be \(expected)") }
    return result
  }
}

extension KubeconfigEntry {
  /// Parses a whole file, in YAML or JSON. The value of an empty file is null. The parts that
  /// it ignores, as kubectl does, are reported on standard error.
  init(parsing text: String, path: String) throws {
    do {
      let document = try YAMLReader.read(text.utf8)
      self.init(path: path, location: path, value: document.value)
      KubeconfigWarnings.show(document.warnings, of: path)
    } catch {
      throw KubeConfigurationError("\(path) is not YAML: \(error)")
    }
  }

  /// Returns this file's context, cluster or user with that name; nil if it has none.
  func entry(_ kind: String, named name: String) throws -> KubeconfigEntry? {
    let matches = try list("\(kind)s").filter { $0.value["name"]?.stringValue == name }
    guard let match = matches.first else { return nil }
    guard matches.count == 1 else {
      throw error("\(kind)s has \(matches.count) entries named \"\(name)\"; keep one")
    }
    guard let body = match.value[kind], body.isNull || body.objectValue != nil else {
      throw error("\(kind)s entry \"\(name)\" has no \(kind)")
    }
    return KubeconfigEntry(path: path, location: "\(path): \(kind) \"\(name)\"", value: body)
  }
}
