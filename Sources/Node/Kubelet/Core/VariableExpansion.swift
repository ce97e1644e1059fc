/// Replaces `$(NAME)` in commands, arguments and values: `$$` is a dollar, and a reference to an
/// unknown name stays as it is written.
enum VariableExpansion {
  /// What a container's variables, or its arguments, may come to: the kernel starts no program with
  /// more. Values that refer to values double with each of them.
  static let maximumBytes = 2 << 20

  static func check(_ bytes: Int) throws(PodError) {
    guard bytes > maximumBytes else { return }
    throw PodError(
      "CreateContainerConfigError",
      "the container's expanded variables or arguments exceed \(maximumBytes) bytes")
  }

  static func expand(_ texts: [String], _ values: [String: String]) throws(PodError) -> [String] {
    var result: [String] = []
    var bytes = 0
    for text in texts {
      let expanded = try expand(text, values)
      bytes += expanded.utf8.count
      try check(bytes)
      result.append(expanded)
    }
    return result
  }

  static func expand(_ text: String, _ values: [String: String]) throws(PodError) -> String {
    try expand(text) { values[$0] ?? "$(\($0))" }
  }

  static func expand(_ text: String, _ value: (String) -> String) throws(PodError) -> String {
    guard text.utf8.contains(UInt8(ascii: "$")) else { return text }
    var result = ""
    var rest = text[...]
    // Behind it no reference ends, and none needs to be looked for.
    let lastEnd = text.lastIndex(of: ")") ?? text.startIndex
    while let dollar = rest.firstIndex(of: "$") {
      result += rest[..<dollar]
      rest = rest[dollar...].dropFirst()
      if rest.first == "$" {
        result += "$"
        rest = rest.dropFirst()
      } else if rest.first == "(", rest.startIndex < lastEnd, let end = rest.firstIndex(of: ")") {
        let name = rest[rest.index(after: rest.startIndex)..<end]
        result += value(String(name))
        rest = rest[rest.index(after: end)...]
      } else {
        result += "$"
      }
      try check(result.utf8.count)
    }
    return result + rest
  }
}
