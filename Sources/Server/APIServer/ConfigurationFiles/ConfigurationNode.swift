import Foundation
import JSONDocument
import KubernetesCore
import UserText
import YAMLDocument

/// An unreadable or invalid configuration file.
package struct ConfigurationFileError: Error, Sendable, CustomStringConvertible {
  package var description: String

  package init(_ description: String) { self.description = description }
}

/// Reads the text files that an administrator supplies.
package enum ConfigurationText {
  private static let maximumBytes: Int = 4 << 20

  /// Returns the text without its byte order mark, which may also select UTF-16.
  package static func read(_ path: String) throws(ConfigurationFileError) -> String {
    // Opening a named pipe must not block.
    let descriptor = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK)
    guard descriptor >= 0 else { throw ConfigurationFileError(String(cString: strerror(errno))) }
    let file = FileHandle(fileDescriptor: descriptor, closeOnDealloc: true)
    var status = stat()
    guard fstat(descriptor, &status) == 0, status.st_mode & S_IFMT == S_IFREG,
      status.st_size <= maximumBytes
    else { throw ConfigurationFileError("not a regular file of at most 4 MiB") }
    let data: Data
    do { data = try file.readToEnd() ?? Data() } catch { throw ConfigurationFileError("\(error)") }
    guard let text = try? UserText.decode(Array(data), name: path) else {
      throw ConfigurationFileError("not text; save it as UTF-8")
    }
    return text
  }
}

/// A value in a configuration document, with its path. Accessors record an error for a value of the
/// wrong type and return an empty one, so that one pass reports all errors.
struct ConfigurationNode {
  private final class Errors {
    var messages: [String] = []
  }

  private static let maximumShownErrors: Int = 20

  private let value: JSONValue?
  private let path: String
  private let errors: Errors

  /// Decodes a YAML or JSON document of one kind.
  ///
  /// - Parameters:
  ///   - rejectsRepeatedKeys: Whether a repeated key is an error instead of a warning.
  ///   - warn: Takes a message for each part of a valid text that is ignored.
  /// - Throws: All errors that `build` has recorded.
  static func decode<Value>(
    _ text: String, kind: String, apiVersions: [String], rejectsRepeatedKeys: Bool,
    warn: (String) -> Void, _ build: (ConfigurationNode) -> Value
  ) throws(ConfigurationFileError) -> Value {
    let document: YAMLReader.Document
    do throws(YAMLReader.Failure) {
      document = try YAMLReader.read(text.utf8)
    } catch {
      throw ConfigurationFileError(error.description)
    }
    guard document.value["kind"]?.stringValue == kind,
      apiVersions.contains(document.value["apiVersion"]?.stringValue ?? "")
    else {
      throw ConfigurationFileError(
        "expected kind: \(kind) with apiVersion: \(apiVersions.joined(separator: " or "))")
    }
    let errors = Errors()
    errors.messages = document.warnings.filter { rejectsRepeatedKeys && $0.isRepeatedKey }
      .map(\.description)
    let result = build(ConfigurationNode(value: document.value, path: "", errors: errors))
    guard errors.messages.isEmpty else {
      throw ConfigurationFileError(
        errors.messages.prefix(maximumShownErrors).joined(separator: "; "))
    }
    for warning in document.warnings { warn(warning.description) }
    return result
  }

  /// False for an absent or null value.
  var isSet: Bool { value?.isNull == false }

  subscript(name: String) -> ConfigurationNode {
    ConfigurationNode(
      value: value?[name], path: path.isEmpty ? name : "\(path).\(name)", errors: errors)
  }

  func fail(_ message: String) {
    errors.messages.append(path.isEmpty ? message : "\(path): \(message)")
  }

  /// Checks that the value is absent, or a mapping without other fields than `names`.
  @discardableResult
  func fields(_ names: String...) -> ConfigurationNode {
    for name in (typed("a mapping") { $0.objectValue } ?? JSONObject()).keys
    where !names.contains(name) {
      fail(
        "unknown field \(GoFormat.quoted(name)); the fields are \(names.joined(separator: ", "))")
    }
    return self
  }

  var string: String { typed("a string; put it in quotes") { $0.stringValue } ?? "" }
  var bool: Bool? { typed("true or false") { $0.boolValue } }
  var strings: [String] { items.map(\.string) }

  var items: [ConfigurationNode] {
    (typed("a list") { $0.arrayValue } ?? []).enumerated().map {
      ConfigurationNode(value: $0.element, path: "\(path)[\($0.offset)]", errors: errors)
    }
  }

  func choice<Choice: RawRepresentable<String> & CaseIterable>(of _: Choice.Type) -> Choice? {
    if let choice = value?.stringValue.flatMap({ Choice(rawValue: $0) }) { return choice }
    fail("must be one of \(Choice.allCases.map(\.rawValue).joined(separator: ", "))")
    return nil
  }

  /// Records an error for each non-empty string that an earlier node has too.
  static func requireUnique(_ nodes: [ConfigurationNode]) {
    var seen: Set<String> = []
    for node in nodes {
      guard let text = node.value?.stringValue, !text.isEmpty else { continue }
      if !seen.insert(text).inserted { node.fail("duplicate value \(GoFormat.quoted(text))") }
    }
  }

  private func typed<Value>(_ expected: String, _ read: (JSONValue) -> Value?) -> Value? {
    guard let value, !value.isNull else { return nil }
    let result = read(value)
    if result == nil { fail("must be \(expected)") }
    return result
  }
}
