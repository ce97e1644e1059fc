import JSONDocument
import Keyspace

/// The history as the log commands read it: from a data directory or through the history API.
///
/// A source returns only what its caller may see, and a hidden object looks like an absent one.
/// Each call does a bounded amount of work. Errors are `LogToolError`s.
public protocol LogSource: Sendable {
  /// The only namespace whose history the caller may query; nil if there is no such limit.
  var restrictedNamespace: String? { get }

  /// Resolves a position to a revision, and reports the retained range.
  func moment(_ position: LogPosition) async throws -> LogMoment
  /// Returns one page of changes. A page may be short or empty and still have a successor.
  func changes(_ query: ChangeQuery) async throws -> ChangePage
  /// Returns the changes of one transaction with their values. Throws `notFound` if there are none.
  func changes(at revision: Revision) async throws -> [Change]
  /// Returns the last put or delete of `key` at or before `revision`, with its values.
  func lastChange(of key: Key, notAfter revision: Revision) async throws -> Change?
  /// Returns one page of the objects that existed at a revision, in key order.
  func objects(_ query: ObjectQuery) async throws -> ObjectPage
  /// Follows causes back from the change of `key` at `revision`, or else from its first change.
  func causes(of revision: Revision, key: Key?) async throws -> CausalTrace
  /// Returns the change at `revision` and everything that it caused, each link after its parent.
  func effects(of revision: Revision) async throws -> CausalTrace
  /// Counts one page of changes. With a positive `bucketMilliseconds`, also counts them by time.
  func counts(_ query: ChangeQuery, bucketMilliseconds: UInt64) async throws -> ChangeCounts
  /// Returns one page of the CRDs in the retained history, from the first name after `name`.
  func definitions(at revision: Revision, after name: String?) async throws -> DefinitionPage
  /// Passes the changes after `revision` to `receive` until it throws or the task is cancelled.
  func follow(
    _ filter: LogFilter, after revision: Revision, receive: ([Change]) async throws -> Void
  ) async throws
}

extension LogSource {
  /// Passes every page of a query to `receive` until it returns false.
  ///
  /// - Returns: The newest revision that the query covered.
  @discardableResult
  public func forEachPage(_ query: ChangeQuery, _ receive: ([Change]) async throws -> Bool)
    async throws -> Revision
  {
    var query = query
    var covered: Revision = 0
    while true {
      let page = try await changes(query)
      covered = max(covered, page.through)
      guard try await receive(page.changes), let next = page.next else { return covered }
      query.through = page.through
      query.resume(at: next)
    }
  }

  /// Reads every page of a query into one.
  public func allObjects(_ query: ObjectQuery) async throws -> ObjectPage {
    var all = try await objects(query)
    var query = query
    query.revision = all.revision
    while let next = all.next {
      query.after = next
      let page = try await objects(query)
      all.objects += page.objects
      all.next = page.next
    }
    return all
  }

  /// Adds up every page of counts.
  public func allCounts(_ query: ChangeQuery, bucketMilliseconds: UInt64 = 0) async throws
    -> ChangeCounts
  {
    var all = try await counts(query, bucketMilliseconds: bucketMilliseconds)
    var query = query
    query.through = all.through
    while let next = all.next {
      query.resume(at: next)
      all.append(try await counts(query, bucketMilliseconds: bucketMilliseconds))
    }
    return all
  }

  /// Reads every page of CRDs.
  public func allDefinitions(at revision: Revision = .max) async throws -> [PastDefinition] {
    var page = try await definitions(at: revision, after: nil)
    var all = page.definitions
    while let next = page.next {
      page = try await definitions(at: revision, after: next)
      all += page.definitions
    }
    return all
  }
}
