import Keyspace
import LogHistory

/// A tool that keeps objects in a declared state. It answers from the objects in the log alone.
protocol Owner: Sendable {
  /// Returns the application or release that manages a written object. Pure.
  func claim(_ write: Change, _ marks: ObjectMarks) -> Claim?

  /// Returns the owner's state at a write; nil if the caller cannot read it.
  func revision(of owner: OwnerName, at write: Change, in history: OwnerHistory) async throws
    -> OwnerRevision?

  /// Identifies the last revision with which the objects were in sync; nil if that is unknown.
  func lastAgreement(of owner: OwnerName, at revision: Revision, in history: OwnerHistory)
    async throws -> String?

  /// Returns the way in which the owner would repeat a reverted write; nil if it would not.
  ///
  /// - Parameter restored: The objects that the same revert restores.
  func healing(
    of write: Change, by revision: OwnerRevision, restored: Set<Key>, in history: OwnerHistory
  ) async throws -> Healing?

  /// Returns the way in which the owner would undo another client's write; nil if it would not.
  func correction(of write: Change, by owner: OwnerName, in history: OwnerHistory) async throws
    -> Healing?

  /// Returns the owner's own way to undo a revision; nil if a revert is the way.
  func undo(_ revision: OwnerRevision, at write: Change, in history: OwnerHistory) async throws
    -> UndoProposal?

  /// Returns the runs that the owner's own writes delimit. Pure.
  ///
  /// - Parameter writes: The first change of each transaction, oldest first.
  func runs(among writes: [Change]) -> [OwnerRun]
}

extension Owner {
  func lastAgreement(of owner: OwnerName, at revision: Revision, in history: OwnerHistory)
    async throws -> String?
  { nil }

  func correction(of write: Change, by owner: OwnerName, in history: OwnerHistory) async throws
    -> Healing?
  {
    try await healing(of: write, by: OwnerRevision(owner: owner), restored: [], in: history)
  }

  func runs(among writes: [Change]) -> [OwnerRun] { [] }
}

/// In the order of precedence: a tool that drives another comes before it.
let owners: [any Owner] = [ArgoCD(), Flux(), Helm(), ControllerReference()]

struct Claim: Sendable {
  var owner: OwnerName
  /// Whether the owner made the write; nil if only its state at that time can tell.
  var isAuthor: Bool?
}

struct OwnerRun: Sendable {
  var command: String
  var status: String?
  var revisions: [Revision] = []
}

/// The time at which an owner repeats a reverted write, and the commands that hold it off.
public struct Healing: Sendable, Hashable {
  public var owner: OwnerName
  /// Completes a sentence whose subject is the owner.
  public var effect: String
  public var pause: String?
  public var resume: String?
  public var undo: OwnerUndo?
  /// The undo to rehearse, whose result is `undo`.
  package var lasting: LastingUndo?
}
