import CYaml
import JSONDocument
import KubernetesCore

/// Builds node trees from the events of libyaml, within the limits on depth and aliases.
///
/// It uses the libyaml that comes with Yams, because Yams itself rejects repeated keys.
struct YAMLParser: ~Copyable {
  typealias Failure = YAMLReader.Failure

  struct Options {
    /// False for a request body, which gets upstream's errors and no warnings.
    var isFile: Bool = true
    var checksSpacing: Bool = true
    /// Whether a `%YAML` directive must name version 1.1.
    var checksVersion: Bool = true
    var firstLine: Int = 1
  }

  private struct Anchor {
    var node: YAMLNode
    /// The number of nodes in it, itself included.
    var nodes: Int
    var textBytes: Int
    /// The number of levels below it.
    var height: Int
  }

  /// The limit of JSON.
  private static let maximumDepth: Int = 256
  /// The limit with all aliases expanded. No request is large enough to reach it without aliases.
  private static let maximumNodes: Int = 4_000_000
  private static let standardTagPrefix: String = "tag:yaml.org,2002:"

  /// On the heap, since libyaml keeps its address.
  private let parser: UnsafeMutablePointer<yaml_parser_t>
  private let text: [UInt8]
  private let options: Options
  /// Whether `text` has the placeholders of `ScannerWorkaround`.
  private let isMasked: Bool
  private var anchors: [String: Anchor] = [:]
  private var nodes: Int = 0
  private var textBytes: Int = 0
  private var aliases: AliasBudget
  /// The deepest level that the current node has reached.
  private var deepest: Int = 0
  private var warnings: [YAMLWarning] = []
  /// The first line of the document that is being read; nil between documents.
  private var documentLine: Int?

  private init(text: [UInt8], options: Options, isMasked: Bool) {
    self.text = text
    self.options = options
    self.isMasked = isMasked
    aliases = AliasBudget(inputBytes: text.count)
    parser = .allocate(capacity: 1)
    parser.initialize(to: yaml_parser_t())
    yaml_parser_initialize(parser)
  }

  deinit {
    yaml_parser_delete(parser)
    parser.deallocate()
  }

  /// Calls `body` with a parser, and once more if the text needs `ScannerWorkaround`.
  static func parse<Value>(
    _ bytes: [UInt8], options: Options, _ body: (inout YAMLParser) throws(Failure) -> Value
  ) throws(Failure) -> Value {
    func attempt(_ text: [UInt8], isMasked: Bool) -> (Result<Value, Failure>, error: String) {
      text.withUnsafeBufferPointer { buffer in
        var reader = YAMLParser(text: text, options: options, isMasked: isMasked)
        yaml_parser_set_encoding(reader.parser, YAML_UTF8_ENCODING)
        yaml_parser_set_input_string(reader.parser, buffer.baseAddress, buffer.count)
        do throws(Failure) {
          return (.success(try body(&reader)), "")
        } catch {
          return (.failure(error), reader.syntaxError)
        }
      }
    }
    let text = utf8(bytes)
    let (result, error) = attempt(text, isMasked: false)
    guard ScannerWorkaround.errors.contains(error), let masked = ScannerWorkaround.masking(text)
    else { return try result.get() }
    return try attempt(masked, isMasked: true).0.get()
  }

  /// Removes a byte order mark, which may select UTF-16. Invalid text is left for libyaml to reject.
  private static func utf8(_ bytes: [UInt8]) -> [UInt8] {
    if bytes.starts(with: [0xEF, 0xBB, 0xBF]) { return Array(bytes.dropFirst(3)) }
    guard let high = [[0xFE, 0xFF], [0xFF, 0xFE]].firstIndex(of: Array(bytes.prefix(2))),
      bytes.count.isMultiple(of: 2)
    else { return bytes }
    let units = stride(from: 2, to: bytes.count, by: 2).map {
      UInt16(bytes[$0 + high]) << 8 | UInt16(bytes[$0 + 1 - high])
    }
    return String(validating: units, as: UTF16.self).map { Array($0.utf8) } ?? bytes
  }

  // MARK: Documents

  /// Returns the next document; nil at the end of the text.
  mutating func document() throws(Failure) -> YAMLReader.Tree? {
    (anchors, warnings, documentLine) = ([:], [], nil)
    aliases.beginDocument()
    while true {
      var event = try next()
      defer { yaml_event_delete(&event) }
      switch event.type {
      case YAML_STREAM_START_EVENT, YAML_DOCUMENT_END_EVENT: continue
      case YAML_DOCUMENT_START_EVENT:
        documentLine = line(of: event)
        if options.checksVersion,
          let version = event.data.document_start.version_directive?.pointee,
          version.major != 1 || version.minor != 1
        {
          throw Failure(line: line(of: event), upstream: "found incompatible YAML document")
        }
        var first = try next()
        defer { yaml_event_delete(&first) }
        let root = try node(first, depth: 0)
        return YAMLReader.Tree(root: root.isNull ? nil : root, warnings: warnings)
      default: return nil
      }
    }
  }

  /// Returns the next document that is not empty.
  mutating func documentWithContent() throws(Failure) -> YAMLReader.Tree? {
    while let tree = try document() {
      if tree.root != nil { return tree }
    }
    return nil
  }

  /// After a failure, the line on which the rejected part of the text begins.
  var unreadLine: Int { documentLine ?? parser.pointee.problem_mark.line + options.firstLine }

  // MARK: Events

  private var syntaxError: String { parser.pointee.problem.map { String(cString: $0) } ?? "" }

  private func line(of event: yaml_event_t) -> Int { event.start_mark.line + options.firstLine }

  private func next() throws(Failure) -> yaml_event_t {
    var event = yaml_event_t()
    guard yaml_parser_parse(parser, &event) == 1 else { throw failure() }
    return event
  }

  private func failure() -> Failure {
    let state = parser.pointee
    let problem = syntaxError.isEmpty ? "unknown problem parsing YAML content" : syntaxError
    var line = state.problem_mark.line
    if line != 0 {
      if state.error == YAML_SCANNER_ERROR { line += 1 }
    } else {
      line = state.context_mark.line
    }
    let upstream = line == 0 ? problem : "line \(line): \(problem)"
    guard options.isFile else { return Failure(message: upstream) }
    var lines: [Int] = [state.problem_mark.line + 1]
    if state.error == YAML_READER_ERROR {
      lines = [text.prefix(state.problem_offset).count { $0 == UInt8(ascii: "\n") } + 1]
    } else if state.error == YAML_SCANNER_ERROR, state.context != nil {
      lines.append(state.context_mark.line + 1)
    }
    let offset = options.firstLine - 1
    let cause = SyntaxErrorCause.find(in: text, lines: lines)
    var failure =
      cause.map { Failure(line: $0.line + offset, cause: $0.message) }
      ?? Failure(line: lines[0] + offset, syntax: problem)
    failure.quotingMessage = upstream
    return failure
  }

  private mutating func warn(_ kind: YAMLWarning.Kind, line: Int) {
    let warning = YAMLWarning(kind: kind, line: line)
    // Repeated keys have a limit of their own, since they can be errors.
    let count = warnings.count { $0.isRepeatedKey == warning.isRepeatedKey }
    if count < YAMLWarning.maximumCount { warnings.append(warning) }
  }

  // MARK: Nodes

  private mutating func node(_ event: yaml_event_t, depth: Int, isBesideKey: Bool = false)
    throws(Failure) -> YAMLNode
  {
    let line = line(of: event)
    guard depth < Self.maximumDepth else { throw Self.tooDeep(line) }
    let before = (nodes: nodes, textBytes: textBytes)
    let outerDeepest = deepest
    deepest = depth
    defer { deepest = max(deepest, outerDeepest) }
    nodes += 1
    guard aliases.addNode() else { throw Self.excessiveAliasing(line) }
    let anchor: UnsafeMutablePointer<UInt8>?
    let content: YAMLNode.Content
    switch event.type {
    case YAML_ALIAS_EVENT:
      let name = event.data.alias.anchor.map { String(cString: $0) } ?? ""
      return YAMLNode(try alias(name, line: line), line: line)
    case YAML_SCALAR_EVENT:
      anchor = event.data.scalar.anchor
      textBytes += event.data.scalar.length
      content = try scalar(event, mayHideKey: !isBesideKey)
    case YAML_SEQUENCE_START_EVENT:
      anchor = event.data.sequence_start.anchor
      content = .sequence(try sequence(depth: depth))
    case YAML_MAPPING_START_EVENT:
      anchor = event.data.mapping_start.anchor
      content = .mapping(try mapping(depth: depth))
    default: throw Failure(line: line, upstream: "did not find expected node content")
    }
    let node = YAMLNode(content, line: line)
    if let anchor {
      anchors[String(cString: anchor)] = Anchor(
        node: node, nodes: nodes - before.nodes, textBytes: textBytes - before.textBytes,
        height: deepest - depth)
    }
    return node
  }

  private mutating func alias(_ name: String, line: Int) throws(Failure) -> YAMLNode.Content {
    guard let known = anchors[name] else {
      var failure = Failure(
        line: line, syntax: "unknown anchor referenced; quote a value that begins with *")
      failure.quotingMessage = "unknown anchor '\(name)' referenced"
      throw failure
    }
    nodes += known.nodes
    textBytes += known.textBytes
    guard nodes <= Self.maximumNodes, aliases.addAlias(nodes: known.nodes, bytes: known.textBytes)
    else { throw Self.excessiveAliasing(line) }
    deepest += known.height
    guard deepest < Self.maximumDepth else { throw Self.tooDeep(line) }
    // Only a `<<` that is written out merges.
    return known.node.isMergeKey ? .scalar("<<", isPlain: false) : known.node.content
  }

  private mutating func sequence(depth: Int) throws(Failure) -> [YAMLNode] {
    var elements: [YAMLNode] = []
    while true {
      var event = try next()
      defer { yaml_event_delete(&event) }
      if event.type == YAML_SEQUENCE_END_EVENT { return elements }
      elements.append(try node(event, depth: depth + 1))
    }
  }

  private mutating func mapping(depth: Int) throws(Failure) -> [YAMLNode.Pair] {
    var pairs: [YAMLNode.Pair] = []
    while true {
      var event = try next()
      defer { yaml_event_delete(&event) }
      if event.type == YAML_MAPPING_END_EVENT { break }
      let key = try node(event, depth: depth + 1)
      var next = try next()
      defer { yaml_event_delete(&next) }
      let value = try node(
        next, depth: depth + 1, isBesideKey: next.start_mark.line == event.end_mark.line)
      guard !key.isMergeKey || value.mergeSources.allSatisfy(\.isMapping) else {
        throw Failure(
          line: line(of: next), upstream: "map merge requires map or sequence of maps as the value")
      }
      pairs.append((key, value))
    }
    if options.isFile { warnOfRepeatedKeys(in: pairs) }
    return pairs
  }

  /// Reports each written key whose value is replaced. In go-yaml, a later merge replaces it too.
  private mutating func warnOfRepeatedKeys(in pairs: [YAMLNode.Pair]) {
    var lines: [[UInt8]: Int] = [:]
    for (key, value) in pairs where !key.isMergeKey || !lines.isEmpty {
      let keys = key.isMergeKey ? value.mergeSources.flatMap(\.assignments).map(\.key) : [key]
      for name in keys.compactMap(\.text) {
        let bytes = Array(name.utf8)
        if let earlier = lines[bytes] {
          warn(.repeatedKey(name, earlierLine: earlier), line: key.line ?? 0)
        }
        lines[bytes] = key.isMergeKey ? nil : key.line
      }
    }
  }

  private static func tooDeep(_ line: Int) -> Failure {
    Failure(line: line, upstream: "exceeded max depth")
  }

  private static func excessiveAliasing(_ line: Int) -> Failure {
    Failure(line: line, upstream: "document contains excessive aliasing")
  }

  // MARK: Scalars

  private mutating func scalar(_ event: yaml_event_t, mayHideKey: Bool) throws(Failure)
    -> YAMLNode.Content
  {
    let (scalar, line) = (event.data.scalar, line(of: event))
    var text = String(
      decoding: UnsafeBufferPointer(start: scalar.value, count: scalar.length), as: UTF8.self)
    if isMasked {
      let isDoubleQuoted = scalar.style == YAML_DOUBLE_QUOTED_SCALAR_STYLE
      text = ScannerWorkaround.restoring(text, isDoubleQuoted: isDoubleQuoted)
    }
    let isPlain = scalar.style == YAML_PLAIN_SCALAR_STYLE
    // Such a character would silently change the structure of a file.
    if options.checksSpacing, isPlain,
      let stray = InvisibleCharacter.stray(inPlainScalar: text, mayHideKey: mayHideKey)
    {
      let message = InvisibleCharacter.message(
        for: stray.scalar, column: event.start_mark.column + stray.offset + 1)
      throw Failure(line: line, cause: "\(message), or quote the text")
    }
    if let tag = scalar.tag { return try content(text, tag: String(cString: tag), line: line) }
    if options.isFile, scalar.anchor != nil, isPlain, text.isEmpty {
      warn(.emptyAnchor, line: line)
    }
    return .scalar(text, isPlain: isPlain)
  }

  private mutating func content(_ text: String, tag: String, line: Int) throws(Failure)
    -> YAMLNode.Content
  {
    let name =
      tag.hasPrefix(Self.standardTagPrefix) ? tag.dropFirst(Self.standardTagPrefix.count) : ""
    switch name {
    case "str", "timestamp": return .scalar(text, isPlain: false)
    case "merge": return .scalar(text, isPlain: text == "<<")
    case "binary":
      guard let bytes = Base64.decode(text) else {
        throw Failure(line: line, upstream: "!!binary value contains invalid base64 data")
      }
      return .scalar(String(decoding: bytes, as: UTF8.self), isPlain: false)
    case "null", "bool", "int", "float":
      let found = YAMLScalar(plain: text).tagName
      if found != name, found != "int" || name != "float" {
        guard options.isFile else {
          throw Failure(
            message: "line \(line): cannot decode !!\(found) as a !!\(name)",
            quotingMessage: "cannot decode !!\(found) `\(text)` as a !!\(name)")
        }
        warn(.ignoredTag, line: line)
      }
      return .scalar(text, isPlain: true)
    default:
      if options.isFile { warn(.ignoredTag, line: line) }
      return .scalar(text, isPlain: tag == "!" && text == "<<")
    }
  }
}
