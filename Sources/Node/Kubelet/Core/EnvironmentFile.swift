import JSONDocument

/// A file that a container wrote for the variables of others (KEP-3721). Pure.
///
/// Its lines are a small part of the shell's language, `NAME='value'`: a value is taken as it is
/// written, over several lines if need be. Comments begin with `#`.
enum EnvironmentFile {
  /// What a variable's `fileKeyRef` points to.
  struct Reference: Hashable, Sendable {
    var volume: String
    /// Within the volume.
    var path: String

    init(_ reference: JSONValue) {
      volume = reference["volumeName"]?.stringValue ?? ""
      path = reference["path"]?.stringValue ?? ""
    }
  }

  struct Malformed: Error, Hashable { var line: Int }

  /// Nil where the file has no such name; of several the first counts.
  static func value(of key: String, in text: String) throws(Malformed) -> String? {
    var rest = text.replacing("\r\n", with: "\n")[...]
    var line = 1
    /// Up to the character, which is taken as well; nil where there is none.
    func take(until end: Character) -> Substring? {
      guard let position = rest.firstIndex(of: end) else { return nil }
      defer { rest = rest[position...].dropFirst() }
      return rest[..<position]
    }
    /// What follows a value: nothing, or a comment set off from it.
    func checkEnd(_ tail: Substring) throws(Malformed) {
      let comment = tail.drop { $0 == " " || $0 == "\t" }
      guard comment.isEmpty || comment.first == "#" && comment.count < tail.count else {
        throw Malformed(line: line)
      }
    }
    while !rest.isEmpty {
      rest = rest.drop { $0 == " " || $0 == "\t" }
      let next = rest.prefix { $0 != "\n" }
      if next.isEmpty || next.first == "#" {
        rest = rest.dropFirst(next.count + 1)
        line += 1
        continue
      }
      guard next.contains("="), let name = take(until: "="), !name.isEmpty,
        name.last != " ", name.last != "\t"
      else { throw Malformed(line: line) }
      var value = ""
      if rest.first == "'" {
        rest = rest.dropFirst()
        guard let quoted = take(until: "'") else { throw Malformed(line: line) }
        value = String(quoted)
        line += quoted.count { $0 == "\n" }
        try checkEnd(rest.prefix { $0 != "\n" })
      } else {
        let tail = rest.prefix { $0 != "\n" }
        guard tail.first == " " || tail.first == "\t" else { throw Malformed(line: line) }
        try checkEnd(tail)
      }
      if name == key { return value }
      rest = rest.drop { $0 != "\n" }.dropFirst()
      line += 1
    }
    return nil
  }
}
