import Foundation
import UserText
import YAMLDocument

extension TaffrailHome {
  /// Resolves a path from the settings against the data directory.
  public func resolve(_ setting: String) -> String {
    setting.hasPrefix("/") ? setting : "\(path)/\(setting)"
  }
}

extension ServerSettings {
  /// The top-level keys that hold settings.
  static let keys: [String] = names(of: ServerSetting.all, depth: 0)

  /// The settings as YAML, with a comment for each key. Keys from after 0.2.0 appear only if one
  /// of their section and release is set.
  public var yaml: String {
    var lines: [String] = []
    var sections: [String] = []
    let defaults = ServerSettings()
    // An earlier release rejects a later key, and shares these settings during an upgrade.
    let changed = ServerSetting.all.filter { $0.text(self) != $0.text(defaults) }
    for setting in ServerSetting.all
    where setting.release.isKnownToAllHosts || changed.contains(where: setting.isWritten(with:)) {
      let wanted = Array(setting.components.dropLast())
      if wanted.isEmpty || wanted.first != sections.first { lines.append("") }
      for depth in wanted.indices where !sections.starts(with: wanted[...depth]) {
        lines.append(String(repeating: "  ", count: depth) + "\(wanted[depth]):")
      }
      sections = wanted
      let indent = String(repeating: "  ", count: wanted.count)
      lines.append("\(indent)# \(setting.summary)")
      lines.append("\(indent)\(setting.name): \(Self.literal(setting.text(self), setting.form))")
    }
    return lines.joined(separator: "\n") + "\n"
  }

  /// Overrides the settings that `top` has, and reports invalid ones to `reader`.
  mutating func read(_ top: ConfigurationReader.Section, reader: inout ConfigurationReader) {
    read(ServerSetting.all, in: top, depth: 0, reader: &reader)
  }

  /// - Parameter depth: The number of key components that lead to `section`.
  private mutating func read(
    _ settings: [ServerSetting], in section: ConfigurationReader.Section, depth: Int,
    reader: inout ConfigurationReader
  ) {
    for name in Self.names(of: settings, depth: depth) {
      guard let entry = section.entries[name] else { continue }
      let inner = settings.filter { $0.components[depth] == name }
      if inner[0].components.count == depth + 1 {
        read(inner[0], in: section, reader: &reader)
      } else if let nested = reader.section(
        entry.value, path: section.key(name), line: entry.line,
        allowed: Self.names(of: inner, depth: depth + 1))
      {
        read(inner, in: nested, depth: depth + 1, reader: &reader)
      }
    }
  }

  private static func names(of settings: [ServerSetting], depth: Int) -> [String] {
    settings.map { $0.components[depth] }.reduce(into: []) { if $0.last != $1 { $0.append($1) } }
  }

  private mutating func read(
    _ setting: ServerSetting, in section: ConfigurationReader.Section,
    reader: inout ConfigurationReader
  ) {
    var section = section
    if setting.form == .list, let elements = section.entries[setting.name]?.value.sequence {
      let names = elements.compactMap { $0.text }
      if names.contains(where: { $0.contains(",") }) {
        reader.warn(
          elements[0].line ?? section.line, section.key(setting.name),
          "an item with a comma is read as several items; list them separately")
      }
      if names.count == elements.count {
        section.entries[setting.name]?.value = YAMLNode(names.joined(separator: ","))
      }
    }
    if setting.form == .table, let mapping = section.entries[setting.name]?.value.mapping {
      // An entry of another shape gets an empty value, which the setting rejects.
      let pairs = mapping.flatMap { name, value in
        let values = value.sequence.map { $0.isEmpty ? [value] : $0 } ?? [value]
        return values.map { "\(name.text ?? "")=\($0.text ?? "")" }
      }
      section.entries[setting.name]?.value = YAMLNode(pairs.joined(separator: ","))
    }
    _ = reader.value(
      section, setting.name, expected: setting.expected, required: false,
      isNumeric: setting.form == .plain
    ) {
      setting.assign(&self, $0) ? $0 : nil
    }
  }

  private static func literal(_ text: String, _ form: ServerSetting.Form) -> String {
    switch form {
    case .plain: text
    case .quoted: "'" + Escaping.yamlQuote.apply(to: text) + "'"
    case .list:
      "[" + text.split(separator: ",").map { literal(String($0), .quoted) }.joined(separator: ", ")
        + "]"
    case .table: tableLiteral(text)
    }
  }

  private static func tableLiteral(_ text: String) -> String {
    let pairs = text.split(separator: ",").map { $0.split(separator: "=").map(String.init) }
    let entries = Dictionary(grouping: pairs) { $0[0] }.map { name, pairs in
      "\(literal(name, .quoted)): " + literal(pairs.map { $0[1] }.joined(separator: ","), .list)
    }
    return "{" + entries.sorted().joined(separator: ", ") + "}"
  }
}
