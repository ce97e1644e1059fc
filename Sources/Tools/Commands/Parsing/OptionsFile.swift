import ArgumentParser
import ClusterConfiguration
import Foundation
import UserText
import YAMLDocument

/// The file of `--options-file`, which becomes arguments of `init` or `join`.
///
/// The keys come from the commands' declarations, so every option is one. A value is passed on as
/// it was written, so that `010` and `off` stay that. No error quotes a value, which may be a token.
struct OptionsFile {
  private struct InvalidValue: Error { let message: String }

  private static let flag: String = "options-file"
  private static let maximumBytes: Int = 1 << 20
  /// The commands that take the file.
  static var commands: [any ParsableCommand.Type] { [InitCommand.self, JoinCommand.self] }

  private let path: String
  private let entries: [YAMLNode.Pair]
  private let warnings: [YAMLWarning]

  /// Returns a command line with the options of its file added, and passes remarks to `note`.
  ///
  /// - Throws: `ConfigurationError` with every error of the file, or `UserText.ReadError`.
  static func expand(_ arguments: [String], note: (String) -> Void) throws -> [String] {
    guard let command = commands.first(where: { $0._commandName == arguments.first }),
      arguments.contains(where: { $0.hasPrefix("--\(flag)") })
    else { return arguments }
    let given = GivenArguments(arguments.dropFirst(), declarations: command.declarations)
    guard let paths = given.values[flag], given.values["help"] == nil else { return arguments }
    guard paths.count == 1 else {
      throw ValidationError("--\(flag) is given twice; merge the files")
    }
    let file = try OptionsFile(text: UserText.read(paths[0]), path: paths[0])
    for warning in file.warnings { note("warning: \(file.path): \(warning)") }
    let added = try file.arguments(of: command, besides: given, note: note)
    return [arguments[0]] + added + arguments.dropFirst()
  }

  /// The declarations of `command` that a file can set.
  static func keys(of command: any ParsableCommand.Type) -> [ArgumentDeclaration] {
    command.declarations.filter { !["help", "version", flag].contains($0.key) }
  }

  private init(text: String, path: String) throws {
    func failure(_ message: String) -> ConfigurationError {
      ConfigurationError(path: path, problems: [.init(line: 0, key: "", message: message)])
    }
    guard text.utf8.count <= Self.maximumBytes else {
      throw failure("the file is larger than 1 MiB; check the path")
    }
    let tree: YAMLReader.Tree
    do { tree = try YAMLReader.readNodes(text, isStrict: false) } catch {
      throw failure("invalid YAML: \(error.message)")
    }
    if let repeated = tree.warnings.first(where: \.isRepeatedKey) { throw failure("\(repeated)") }
    let expected = "expected one mapping of flag names to values, such as `name: one`"
    if let rest = tree.warnings.first(where: { $0.kind == .furtherDocument }) {
      throw failure("line \(rest.line): the text continues after the first document; \(expected)")
    }
    guard let mapping = tree.root == nil ? [] : tree.root?.mapping else { throw failure(expected) }
    self.path = path
    entries = mapping
    warnings = tree.warnings
  }

  private func arguments(
    of command: any ParsableCommand.Type, besides given: GivenArguments, note: (String) -> Void
  ) throws -> [String] {
    let (own, all) = (Self.keys(of: command), Self.commands.flatMap { Self.keys(of: $0) })
    var (arguments, ignored): ([String], [String]) = ([], [])
    var errors: [ConfigurationError.Problem] = []
    for (node, value) in entries {
      let key = node.text ?? ""
      do throws(InvalidValue) {
        guard let declared = (own + all).first(where: { $0.key == key }) else {
          throw InvalidValue(message: "unknown key; \(Self.hint(key, among: all.map(\.key)))")
        }
        let values = try values(of: value, for: declared)
        guard own.contains(declared) else {
          ignored.append(key)
          continue
        }
        for text in values where !Self.isOverridden(text, of: declared, by: given) {
          switch declared.kind {
          case .flag: arguments.append("--\(key)")
          case .positional: arguments.append(text)
          case .option: arguments += text.isEmpty ? ["--\(key)", ""] : ["--\(key)=\(text)"]
          }
        }
      } catch {
        // The key may be a misplaced token, or hold control characters.
        let shown = key.count < 32 ? key : "\(key.prefix(12))..."
        let escaped = String(shown.debugDescription.dropFirst().dropLast())
        errors.append(.init(line: node.line ?? 0, key: escaped, message: error.message))
      }
      guard errors.count < 50 else { break }
    }
    guard errors.isEmpty else { throw ConfigurationError(path: path, problems: errors) }
    if !ignored.isEmpty {
      note("note: \(path): \(command._commandName) does not use \(ignored.joined(separator: ", "))")
    }
    return arguments
  }

  /// The command line replaces an option, but only the same keys of a `KEY=VALUE` option.
  private static func isOverridden(
    _ text: String, of declared: ArgumentDeclaration, by given: GivenArguments
  ) -> Bool {
    guard declared.takesPairs else {
      // A value and the file that holds it are one option.
      return given.values.keys.contains { [$0, "\($0)-file"].contains(declared.key) }
        || given.values["\(declared.key)-file"] != nil
    }
    let key = text.prefix { $0 != "=" }
    if given.values[declared.key]?.contains(where: { $0.hasPrefix("\(key)=") }) == true {
      return true
    }
    // Some settings also have a flag: `audit.logPath` is `--audit-log-path`.
    return declared.key == "set"
      && given.values.keys.contains { $0.filter(\.isLetter) == key.lowercased().filter(\.isLetter) }
  }

  /// Returns one text for each use of the option.
  private func values(of value: YAMLNode, for declared: ArgumentDeclaration) throws(InvalidValue)
    -> [String]
  {
    if declared.kind == .flag {
      if let isSet = value.bool { return isSet ? [""] : [] }
      let hint = declared.key == "server" ? "; the key of the server's URL is url" : ""
      throw InvalidValue(message: "must be true or false\(hint)")
    }
    if declared.takesPairs, value.mapping != nil {
      return try pairs(value, prefix: "")
    }
    let takesList =
      declared.valueName.contains(",") || declared.valueName.lowercased().hasSuffix("list")
    guard declared.isRepeating || takesList || value.sequence == nil else {
      throw InvalidValue(message: "takes one value, not a list")
    }
    let texts = try texts(value)
    // An absent option would keep the addresses open.
    if texts.isEmpty, declared.key == "node-external-ip" { return ["none"] }
    if declared.kind == .positional, texts.contains(where: { $0.hasPrefix("-") }) {
      throw InvalidValue(message: "must not begin with a dash")
    }
    return declared.isRepeating ? texts : [texts.joined(separator: ",")]
  }

  /// Flattens a mapping into `KEY=VALUE`, with dots between nested keys.
  private func pairs(_ value: YAMLNode, prefix: String) throws(InvalidValue) -> [String] {
    guard let mapping = value.mapping else {
      return ["\(prefix.dropLast())=" + (try texts(value).joined(separator: ","))]
    }
    var result: [String] = []
    for entry in mapping {
      guard let name = entry.key.text else { throw InvalidValue(message: "a key must be a string") }
      result += try pairs(entry.value, prefix: "\(prefix)\(name).")
    }
    return result
  }

  /// Returns the text of a scalar, or of each scalar in a list.
  private func texts(_ value: YAMLNode) throws(InvalidValue) -> [String] {
    var result: [String] = []
    for item in value.sequence ?? [value] {
      guard !item.isNull else { throw InvalidValue(message: "has no value; give one or remove it") }
      guard let text = item.text else {
        throw InvalidValue(message: "expected a value or a list of values")
      }
      result.append(text)
    }
    return result
  }

  private static func hint(_ key: String, among keys: [String]) -> String {
    if let advice = K3sEquivalents.flags[key] {
      let suggested = K3sEquivalents.key(suggestedBy: advice)
      let equivalent = keys.first { $0 == suggested }
      return advice + (equivalent.map { " (here, the key \($0))" } ?? "")
    }
    if ServerSettings().values.contains(where: { ($0.key + ".").hasPrefix(key + ".") }),
      !keys.contains(where: { $0.filter(\.isLetter) == key.lowercased() })
    {
      return "put this cluster setting under the key set"
    }
    return Suggestion.nearest(to: key, among: keys).map { "did you mean \($0)?" }
      ?? "the keys are the flags in `taffrail init --help` and `taffrail join --help`, and url"
  }
}

extension ArgumentDeclaration {
  fileprivate var takesPairs: Bool { isRepeating && valueName == "KEY=VALUE" }
}
