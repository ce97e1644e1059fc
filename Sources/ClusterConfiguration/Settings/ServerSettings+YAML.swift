import Foundation
import Yams

extension TaffrailHome {
  /// Resolves a path from the settings against the data directory.
  public func resolve(_ setting: String) -> String {
    setting.hasPrefix("/") ? setting : "\(path)/\(setting)"
  }
}

extension ServerSettings {
  /// The top-level keys that hold settings.
  static let keys: [String] = ServerSetting.all.map(\.topLevelKey).reduce(into: []) {
    if $0.last != $1 { $0.append($1) }
  }

  /// The settings as YAML, with a comment for each key.
  public var yaml: String {
    var lines: [String] = []
    var section = ""
    for setting in ServerSetting.all {
      let indent = setting.key == setting.name ? "" : "  "
      if setting.topLevelKey != section {
        section = setting.topLevelKey
        lines += indent.isEmpty ? [""] : ["", "\(section):"]
      }
      lines.append("\(indent)# \(setting.summary)")
      lines.append("\(indent)\(setting.name): \(Self.literal(setting.text(self), setting.form))")
    }
    return lines.joined(separator: "\n") + "\n"
  }

  /// Overrides the settings that `top` has, and reports invalid ones to `reader`.
  mutating func read(_ top: ConfigurationReader.Section, reader: inout ConfigurationReader) {
    for key in Self.keys {
      guard let entry = top.entries[key] else { continue }
      let settings = ServerSetting.all.filter { $0.topLevelKey == key }
      let section =
        settings.map(\.key) == [key]
        ? top
        : reader.section(entry.value, path: key, line: entry.line, allowed: settings.map(\.name))
      guard let section else { continue }
      for setting in settings { read(setting, in: section, reader: &reader) }
    }
  }

  private mutating func read(
    _ setting: ServerSetting, in section: ConfigurationReader.Section,
    reader: inout ConfigurationReader
  ) {
    var section = section
    if setting.form == .list, let elements = section.entries[setting.name]?.value.sequence {
      let names = elements.compactMap { $0.scalar?.string }
      if names.count == elements.count {
        section.entries[setting.name]?.value = Node(names.joined(separator: ","))
      }
    }
    _ = reader.value(section, setting.name, expected: setting.expected, required: false) {
      setting.assign(&self, $0) ? $0 : nil
    }
  }

  private static func literal(_ text: String, _ form: ServerSetting.Form) -> String {
    switch form {
    case .plain: text
    case .quoted: "'" + text.replacingOccurrences(of: "'", with: "''") + "'"
    case .list:
      "[" + text.split(separator: ",").map { literal(String($0), .quoted) }.joined(separator: ", ")
        + "]"
    }
  }
}
