import JSONDocument

/// Reads the YAML 1.1 that upstream takes: `yes` and `on` are booleans, `010` is eight, aliases and
/// merges are expanded, and a repeated key has its last value.
///
/// No other module parses YAML, and every function here reads from the same tree of `YAMLNode`. In
/// a file, a tab or an invisible character in place of a space is an error that names it and its
/// line.
package enum YAMLReader {
  package struct Document: Sendable {
    package var value: JSONValue
    /// Upstream's strict decoding error for each key that is assigned more than once.
    package var repeated: [String]
    /// The parts of a file that `value` drops or changes. The caller must show them to the user.
    package var warnings: [YAMLWarning]
  }

  /// A document with its scalars as they were written.
  package struct Tree: Sendable {
    /// Nil if the document is empty.
    package var root: YAMLNode?
    /// The parts of a file that `root` drops. The caller must show them to the user.
    package var warnings: [YAMLWarning]
  }

  /// What is wrong with a text, e.g. `line 3: did not find expected key`.
  package struct Failure: Error, Sendable, CustomStringConvertible {
    /// Quotes no part of the text, which may be a Secret or a kubeconfig.
    package var message: String
    /// Upstream's message, where that quotes the text.
    var quotingMessage: String?
    /// The line of a syntax error, counted from 1; 0 if it is unknown.
    package var line: Int = 0
    /// The message without its line; empty if `line` is 0.
    package var cause: String = ""

    static let codeFenceMessage: String = "a Markdown code fence is not YAML; remove the ``` lines"

    package var description: String { "yaml: \(message)" }
    /// For the client that sent the text.
    package var responseText: String { "yaml: \(quotingMessage ?? message)" }
  }

  /// Reads a file of one document. Empty documents are skipped, and a second one is a warning.
  ///
  /// - Parameter checksSpacing: False for a file that only another program has to accept.
  package static func read(_ bytes: some Collection<UInt8>, checksSpacing: Bool = true)
    throws(Failure) -> Document
  {
    let options = YAMLParser.Options(checksSpacing: checksSpacing)
    return try Document(onlyDocument(in: Array(bytes), options: options, isStrict: false))
  }

  /// Reads all documents of a file. The size limits apply to all of them together.
  ///
  /// - Parameter firstLine: The line of the file on which `bytes` begin.
  package static func readStream(_ bytes: some Collection<UInt8>, firstLine: Int = 1)
    throws(Failure) -> [Document]
  {
    try YAMLParser.parse(Array(bytes), options: .init(firstLine: firstLine)) {
      (parser: inout YAMLParser) throws(Failure) -> [Document] in
      var documents: [Document] = []
      while let tree = try parser.document() { documents.append(try Document(tree)) }
      return documents
    }
  }

  /// Reads one JSON value by JSON's own rules, as kubectl does in a manifest; nil if it is invalid.
  package static func readJSON(_ bytes: some Collection<UInt8>, firstLine: Int = 1) -> Document? {
    guard let json = try? JSONValue.parse(bytes, findDuplicates: true) else { return nil }
    let warnings = json.duplicates.prefix(YAMLWarning.maximumCount).map {
      YAMLWarning(kind: .repeatedMember($0), line: firstLine)
    }
    return Document(value: json.value, repeated: [], warnings: warnings)
  }

  /// Reads the first document exactly as upstream does, with invisible characters as content. For
  /// API requests.
  package static func readVerbatim(_ bytes: some Collection<UInt8>) throws(Failure) -> Document {
    try YAMLParser.parse(Array(bytes), options: .init(isFile: false, checksSpacing: false)) {
      (parser: inout YAMLParser) throws(Failure) -> Document in
      try Document(parser.document() ?? Tree(root: nil, warnings: []))
    }
  }

  /// Reads a file of one document as `read` does, but leaves scalars as they were written.
  ///
  /// - Parameters:
  ///   - isStrict: Whether a repeated key and a second document are errors instead of warnings.
  ///   - checksSpacing: False leaves invisible characters in scalars to the caller.
  package static func readNodes(_ text: String, isStrict: Bool, checksSpacing: Bool = true)
    throws(Failure) -> Tree
  {
    let options = YAMLParser.Options(checksSpacing: checksSpacing, checksVersion: false)
    let tree = try onlyDocument(in: Array(text.utf8), options: options, isStrict: isStrict)
    for warning in tree.warnings where isStrict {
      if case .repeatedKey(let name, let line) = warning.kind {
        let shown = name.prefix(60).debugDescription.dropFirst().dropLast()
        throw Failure(line: line, cause: "duplicate key \(shown); keep only one")
      } else if warning.kind == .furtherDocument {
        throw Failure(
          line: warning.line, cause: "found a second YAML document; merge it into the first")
      }
    }
    return tree
  }

  /// - Parameter isStrict: Whether a syntax error after the first document is thrown.
  private static func onlyDocument(in bytes: [UInt8], options: YAMLParser.Options, isStrict: Bool)
    throws(Failure) -> Tree
  {
    do throws(Failure) {
      return try YAMLParser.parse(bytes, options: options) {
        (parser: inout YAMLParser) throws(Failure) -> Tree in
        guard var tree = try parser.documentWithContent() else {
          return Tree(root: nil, warnings: [])
        }
        let rest: Int?
        do throws(Failure) {
          rest = try parser.documentWithContent()?.root?.line
        } catch {
          if isStrict { throw error }
          rest = parser.unreadLine
        }
        if let rest { tree.warnings.append(YAMLWarning(kind: .furtherDocument, line: rest)) }
        return tree
      }
    } catch {
      // Some JSON is not YAML 1.1, such as a string with an escaped surrogate pair.
      guard let json = readJSON(bytes), json.value.objectValue != nil,
        !isStrict || json.warnings.isEmpty
      else { throw error }
      return Tree(root: YAMLNode(json: json.value), warnings: json.warnings)
    }
  }
}

extension YAMLReader.Document {
  fileprivate init(_ tree: YAMLReader.Tree) throws(YAMLReader.Failure) {
    var conversion = JSONConversion()
    value = try conversion.value(of: tree.root ?? YAMLNode(""))
    repeated = conversion.repeated
    warnings = (tree.warnings + conversion.warnings).sorted { $0.line < $1.line }
  }
}

extension YAMLReader.Failure {
  init(line: Int, cause: String) {
    self.init(message: "line \(line): \(cause)", line: line, cause: cause)
  }

  /// - Parameter syntax: The parser's words, which do not say that they are about YAML.
  init(line: Int, syntax: String) {
    self.init(message: "line \(line): \(syntax)", line: line, cause: "invalid YAML: \(syntax)")
  }

  /// Creates a failure whose message has no line, as upstream's.
  init(line: Int, upstream message: String) {
    self.init(message: message, line: line, cause: "invalid YAML: \(message)")
  }
}
