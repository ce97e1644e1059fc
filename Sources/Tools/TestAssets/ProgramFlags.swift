import ClusterConfiguration

/// An unsupported or invalid flag, or a failure to write the assets.
public struct TestAssetError: Error, Hashable, CustomStringConvertible {
  public var description: String

  init(_ description: String) { self.description = description }
}

/// The flags of a Go program, as `--name=value`, `--name value`, or `--name` for a boolean. Pure.
struct ProgramFlags: Sendable {
  private var values: [String: [String]] = [:]

  /// - Throws: If a flag is not in `supported` or lacks its value.
  init(_ arguments: [String], program: String, supported: [String], booleans: Set<String>)
    throws(TestAssetError)
  {
    var rest = arguments.filter { !$0.isEmpty }[...]
    while let argument = rest.popFirst() {
      let text = argument.drop { $0 == "-" }
      let name = String(text.prefix { $0 != "=" })
      guard argument.hasPrefix("-"), supported.contains(name) else {
        let hint = Suggestion.nearest(to: name, among: supported).map { " (did you mean --\($0)?)" }
        throw TestAssetError(
          "Taffrail's \(program) does not support \(String(argument.prefix { $0 != "=" }).debugDescription)"
            + "\(hint ?? ""); remove it, or run this suite with upstream's assets. "
            + "`\(program) --help` lists the supported flags")
      }
      let joined = text.count > name.count ? String(text.dropFirst(name.count + 1)) : nil
      guard let value = joined ?? (booleans.contains(name) ? "true" : rest.popFirst()) else {
        throw TestAssetError("--\(name) needs a value")
      }
      values[name, default: []].append(value)
    }
  }

  /// The last value of a flag; nil if it is absent or empty.
  subscript(name: String) -> String? { values[name]?.last.flatMap { $0.isEmpty ? nil : $0 } }

  /// The comma-separated elements of all values of a flag.
  func list(_ name: String) -> [String] {
    (values[name] ?? []).flatMap { $0.split(separator: ",").map(String.init) }
  }

  /// - Parameter expected: Completes the phrase "must be".
  func value<Value>(_ name: String, expected: String, _ parse: (String) -> Value?)
    throws(TestAssetError) -> Value?
  {
    guard let text = self[name] else { return nil }
    guard let value = parse(text) else {
      throw TestAssetError("--\(name) must be \(expected), not \(text.debugDescription)")
    }
    return value
  }

  /// Go's spellings of a boolean.
  func bool(_ name: String) throws(TestAssetError) -> Bool? {
    try value(name, expected: "true or false") {
      ["1": true, "t": true, "true": true, "0": false, "f": false, "false": false][$0.lowercased()]
    }
  }

  /// The help text. envtest passes some flags only if a line of it begins with them.
  static func help(_ summary: String, supported: [String]) -> String {
    ([summary, "", "Supported flags:"] + supported.map { "  --\($0)" }).joined(separator: "\n")
  }
}
