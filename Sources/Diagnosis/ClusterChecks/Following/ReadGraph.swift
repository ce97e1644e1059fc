/// The inputs of each kept result, and the results that a write makes invalid. Pure.
///
/// A summary of a collection has many readers and changes with almost every write. It therefore
/// stays in use as a stale result, until its owner expires it.
struct ReadGraph {
  struct Result: Hashable {
    var name: String
    var subject: Subject

    var isSummary: Bool { subject.name.isEmpty }
  }

  enum Input: Hashable {
    /// An object or a collection.
    case subject(Subject)
    /// The objects whose names begin with that of the subject.
    case prefix(Subject)
    case clock
    case result(Result)
  }

  private(set) var stale: Set<Result> = []
  private var inputs: [Result: Set<Input>] = [:]
  private var readers: [Input: Set<Result>] = [:]
  /// The results that have lost their last reader since `removeUnread`.
  private var unread: [Result] = []
  /// The resources of which a result has ever read a prefix.
  private var prefixed: Set<String> = []

  var count: Int { inputs.count }

  /// Returns the inputs that a write to an object changes.
  func inputs(changedWith object: Subject) -> [Input] {
    var (found, prefix) = (([object] + object.enclosing).map(Input.subject), object.collection)
    guard prefixed.contains(object.resource) else { return found }
    for scalar in object.name.unicodeScalars {
      prefix.name.unicodeScalars.append(scalar)
      found.append(.prefix(prefix))
    }
    return found
  }

  mutating func add(_ result: Result, reading read: Set<Input>) {
    remove(result)
    inputs[result] = read
    for input in read { readers[input, default: []].insert(result) }
    for case .prefix(let subject) in read { prefixed.insert(subject.resource) }
  }

  /// Removes and returns the results that depend on some inputs, up to the first summary.
  mutating func invalidate(_ changed: [Input]) -> [Result] {
    var (pending, removed): ([Input], [Result]) = (changed, [])
    while let input = pending.popLast() {
      for reader in readers[input] ?? [] {
        if reader.isSummary {
          stale.insert(reader)
        } else if remove(reader) {
          removed.append(reader)
          pending.append(.result(reader))
        }
      }
    }
    return removed
  }

  /// Removes and returns some stale summaries, and the results that depend on them.
  mutating func expire(where isWanted: (Result) -> Bool) -> [Result] {
    var removed: [Result] = []
    while case let next = stale.filter(isWanted), !next.isEmpty {
      for result in next { remove(result) }
      removed += Array(next) + invalidate(next.map(Input.result))
    }
    return removed
  }

  /// Removes and returns the results that nothing reads any longer.
  mutating func removeUnread() -> [Result] {
    var removed: [Result] = []
    while let result = unread.popLast() {
      if readers[.result(result)] == nil, remove(result) { removed.append(result) }
    }
    return removed
  }

  /// Returns the summaries on which some inputs depend.
  func summaries(behind start: some Sequence<Input>) -> Set<Result> {
    var (pending, seen): ([Input], Set<Result>) = (Array(start), [])
    while let input = pending.popLast() {
      guard case .result(let result) = input, seen.insert(result).inserted else { continue }
      pending += inputs[result] ?? []
    }
    return seen.filter(\.isSummary)
  }

  @discardableResult
  private mutating func remove(_ result: Result) -> Bool {
    guard let read = inputs.removeValue(forKey: result) else { return false }
    stale.remove(result)
    for input in read {
      readers[input]?.remove(result)
      guard readers[input]?.isEmpty == true else { continue }
      readers[input] = nil
      if case .result(let other) = input { unread.append(other) }
    }
    return true
  }
}
