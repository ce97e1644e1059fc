import YAMLDocument

extension ConfigurationReader {
  /// Parses `yaml`, and passes its tree to `body`; an empty file has none.
  ///
  /// - Throws: `ConfigurationError` with every error that `body` reported.
  static func read<Value>(
    yaml: String, path: String, _ body: (YAMLNode?, inout ConfigurationReader) -> Value?
  ) throws -> Value {
    func failure(_ line: Int, _ message: String) -> ConfigurationError {
      ConfigurationError(path: path, problems: [.init(line: line, key: "", message: message)])
    }
    guard yaml.utf8.count <= ClusterConfiguration.maximumFileBytes else {
      throw failure(0, ClusterConfiguration.fileTooLarge)
    }
    // An invisible character causes misleading errors, so it is reported in their place.
    func rejectInvisibleCharacters(syntaxErrorLine: Int? = nil) throws {
      let errors = InvisibleCharacters(in: yaml).errors(syntaxErrorLine: syntaxErrorLine)
      if !errors.isEmpty { throw ConfigurationError(path: path, problems: errors) }
    }
    let tree: YAMLReader.Tree
    do throws(YAMLReader.Failure) {
      tree = try YAMLReader.readNodes(yaml, isStrict: true, checksSpacing: false)
    } catch {
      try rejectInvisibleCharacters(syntaxErrorLine: error.line)
      throw failure(error.line, error.cause)
    }
    var reader = ConfigurationReader()
    for warning in tree.warnings { reader.warn(warning.line, "", warning.cause) }
    if let value = body(tree.root, &reader), reader.problems.isEmpty { return value }
    try rejectInvisibleCharacters()
    let problems = reader.problems.enumerated().sorted {
      ($0.element.line, $0.offset) < ($1.element.line, $1.offset)
    }
    throw ConfigurationError(path: path, problems: problems.map(\.element))
  }
}
