import JSONDocument
import Keyspace
import KubernetesCore

/// An owner's way to undo one of its revisions. No user sees a command before it is rehearsed.
package struct UndoProposal: Sendable, Hashable {
  package enum Method: Sendable, Hashable {
    /// A command for a POSIX shell, which returns the owner's objects to a revision of the log.
    case rollback(command: String, to: Revision)
    /// The revert of a commit, which only a clone can identify.
    case commit(GitSource)
  }

  /// The flag with which a command takes its fields back from other field managers.
  package struct Force: Sendable, Hashable {
    package var manager: String
    package var flag: String
  }

  /// Nil if the log does not show the target state.
  package var method: Method?
  /// Sentences that hold with any repair, or stand in for a method.
  package var notes: [String] = []
  /// Sentences that belong to the method's command.
  package var commandNotes: [String] = []
  /// The repair to advise if the method's command is withheld.
  package var alternative: String?
  package var force: Force?
  var prunes: Bool = true
  /// By key, the text in an annotation or label that exempts an object from deletion.
  var retentionMarks: [String: String] = [:]

  /// Whether the owner leaves an object in place that its target lacks.
  package func keeps(_ object: JSONValue) -> Bool {
    !prunes
      || retentionMarks.contains { key, text in
        (object.meta.annotation(key) ?? object.meta.label(key))?.contains(text) == true
      }
  }
}

extension UndoProposal {
  init(advice: String...) { self.init(notes: advice) }

  /// The advice for a step that no range of commits describes.
  init(withoutCommits revision: OwnerRevision) {
    let source = revision.repository ?? "the source of \(revision.owner)"
    let note =
      switch (revision.from, revision.to) {
      case (_, nil):
        "Revert the change in \(source). Its revision is not in the history that you may read."
      case (nil, _): "Correct the manifests in \(source); no earlier revision is known."
      case (let from?, let to) where from != to:
        "Pin \(revision.owner) to revision \(from) of \(source)."
      default: "Correct the manifests in \(source); the owner applied them without a new revision."
      }
    self.init(advice: note)
  }
}

/// The advice that results from a proposal.
public struct OwnerUndo: Sendable, Hashable {
  /// For a POSIX shell; nil unless its rehearsal allows it.
  public var command: String?
  /// Sentences that complete the command, or stand in for it.
  public var notes: [String]

  package init(command: String? = nil, notes: [String]) {
    (self.command, self.notes) = (command, notes)
  }
}

/// An object of an owner, with the version that an undo would give it.
package struct TargetObject: Sendable, Hashable {
  package var key: Key
  /// Nil if the object does not exist.
  package var present: JSONValue?
  /// Nil if the undo deletes the object.
  package var target: JSONValue?

  package init(key: Key, present: JSONValue?, target: JSONValue?) {
    (self.key, self.present, self.target) = (key, present, target)
  }
}
