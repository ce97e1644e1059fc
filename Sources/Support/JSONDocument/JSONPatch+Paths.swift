extension JSONPatch.Operation {
  /// What upstream says where a path leads through nothing.
  private var missingPath: PatchError {
    .notApplicable("\(name) operation does not apply: doc is missing path: \(path): missing value")
  }

  /// What it says where there is nothing to remove.
  private func nonexistent(_ key: String) -> PatchError {
    .notApplicable(
      "error in \(name) for path: '\(path)': Unable to remove nonexistent key: \(key): "
        + "missing value")
  }

  /// A position in an array of `count` elements; `insertion` allows the end, also as `-`.
  private func position(_ token: String, count: Int, insertion: Bool)
    throws(PatchError) -> Int
  {
    if insertion, token == "-" { return count }
    guard var position = Int(token) else {
      throw .notApplicable("\(token) is not a valid array index")
    }
    if position < 0 { position += insertion ? count + 1 : count }
    guard position >= 0, position < count || (insertion && position == count) else {
      throw .notApplicable("array index \(token) is out of range")
    }
    return position
  }

  /// Nil where the last member is missing.
  func value(at path: ArraySlice<String>, in document: JSONValue) throws(PatchError)
    -> JSONValue?
  {
    var current = document
    for index in path.indices {
      let token = path[index]
      switch current {
      case .object(let object):
        guard let next = object[token] else {
          if index == path.endIndex - 1 { return nil }
          throw missingPath
        }
        current = next
      case .array(let array):
        current = array[try position(token, count: array.count, insertion: false)]
      default: throw missingPath
      }
    }
    return current
  }

  /// Hands the container that holds the last token of `path` to `edit`.
  private func edit(
    _ path: ArraySlice<String>, in document: inout JSONValue,
    _ edit: (inout JSONValue, String) throws(PatchError) -> Void
  ) throws(PatchError) {
    guard let token = path.first else { throw .notApplicable("the path is empty") }
    if path.count == 1 {
      try edit(&document, token)
      return
    }
    switch document {
    case .object(var object):
      guard object.contains(token) else { throw missingPath }
      document = .null  // The tree gives up its reference, so that the edit happens in place.
      var child = object.replaceValue(of: token, by: .null) ?? .null
      try self.edit(path.dropFirst(), in: &child, edit)
      object[token] = child
      document = .object(object)
    case .array(var array):
      let position = try position(token, count: array.count, insertion: false)
      document = .null
      try self.edit(path.dropFirst(), in: &array[position], edit)
      document = .array(array)
    default: throw missingPath
    }
  }

  func add(_ value: JSONValue, at path: ArraySlice<String>, in document: inout JSONValue)
    throws(PatchError)
  {
    try edit(path, in: &document) { (container, token) throws(PatchError) in
      switch container {
      case .object: container[token] = value
      case .array(var array):
        array.insert(value, at: try position(token, count: array.count, insertion: true))
        container = .array(array)
      default: throw missingPath
      }
    }
  }

  func replace(
    with value: JSONValue, at path: ArraySlice<String>, in document: inout JSONValue
  ) throws(PatchError) {
    try edit(path, in: &document) { (container, token) throws(PatchError) in
      switch container {
      case .object: container[token] = value
      case .array(var array):
        array[try position(token, count: array.count, insertion: false)] = value
        container = .array(array)
      default: throw missingPath
      }
    }
  }

  func remove(at path: ArraySlice<String>, in document: inout JSONValue)
    throws(PatchError) -> JSONValue
  {
    var removed: JSONValue?
    try edit(path, in: &document) { (container, token) throws(PatchError) in
      switch container {
      case .object(var object):
        guard let value = object[token] else { throw nonexistent(token) }
        container = .null  // As above.
        removed = value
        object[token] = nil
        container = .object(object)
      case .array(var array):
        removed = array.remove(at: try position(token, count: array.count, insertion: false))
        container = .array(array)
      default: throw missingPath
      }
    }
    return removed ?? .null
  }
}
