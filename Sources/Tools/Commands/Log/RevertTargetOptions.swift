import ArgumentParser
import ChangeOwners
import Foundation
import Keyspace
import KubernetesCore
import LogRevert
import LogTools
import RecordedLog

/// The arguments that select what `log revert` undoes or restores.
struct RevertTargetOptions: ParsableArguments {
  struct Resolved {
    var request: RevertRequest
    /// The first line of the plan.
    var heading: String
    /// The reason that the log records with each write.
    var reason: String
    /// Set if the request undoes only a part of a change: the rest, and the command that undoes it.
    var remainder: String?
    /// The clause about `remainder` in the last line.
    var reservation: String = "the rest of the change is not undone"
  }

  @Argument(
    help: ArgumentHelp(
      "The revision of the write to undo. With --to, one object (TYPE/NAME, TYPE NAME or "
        + "TYPE/NAMESPACE/NAME), or the resources to which --selector applies.",
      valueName: "revision-or-object"))
  var arguments: [String] = []
  @Option(
    help: ArgumentHelp(
      "Undo a whole entry of `taffrail log changes`: its CHANGE, or any of its revisions.",
      valueName: "change"))
  var change: UInt64?
  @Option(help: ArgumentHelp("Restore objects to this time or revision.", valueName: "time"))
  var to: String?
  @Option(name: [.customShort("l"), .long], help: "With --to, a label selector.")
  var selector: String?
  @Option(
    name: .shortAndLong,
    help: "The namespace to restore, even a deleted one, or that of the selected objects.")
  var namespace: String?
  @OptionGroup var author: RevertAuthorOptions

  /// The namespace that the arguments name, with `-n` or in a path.
  var namedNamespace: String? {
    let parts = (arguments.first ?? "").split(separator: "/")
    return parts.count == 3 ? String(parts[1]) : namespace
  }

  private var revision: Revision? { arguments.count == 1 ? Revision(arguments[0]) : nil }

  func validate() throws {
    if let namespace { try LogCommand.validate(namespace: namespace) }
    if author.isSet {
      guard arguments.isEmpty, change == nil, selector == nil else {
        throw ValidationError(
          "--user, --session and --writes cannot be combined with an object, a revision, --change "
            + "or --selector")
      }
      guard (to == nil) == (author.writes != nil) else {
        throw ValidationError("--user and --session need a time with --to, and --writes takes none")
      }
      if to == nil { return }
    }
    guard let to else {
      guard selector == nil, revision != nil || arguments.isEmpty else {
        throw ValidationError("an object or a selector needs a time or revision with --to")
      }
      guard (revision == nil) != (change == nil) else {
        throw ValidationError("name either a revision, --change REVISION, or a time with --to")
      }
      return
    }
    guard revision == nil, change == nil else {
      throw ValidationError("name either a revision, --change REVISION, or a time with --to")
    }
    if case .time(let time) = try Position.parse(to),
      Double(time) > Date().timeIntervalSince1970 * 1000
    {
      throw ValidationError(
        "--to \(TimeExpression.text(time)) is in the future; a time without a zone is UTC, and one "
          + "without a date is today")
    }
    guard namespace != nil || selector != nil || !arguments.isEmpty || author.isSet else {
      throw ValidationError("--to needs --namespace, an object, --selector or --user")
    }
    if try labels() != nil, arguments.count > 1 || arguments.first?.contains("/") == true {
      throw ValidationError("name either one object or --selector")
    }
  }

  func resolve(in log: OpenedLog) async throws -> Resolved {
    if author.isSet { return try await author.resolve(after: to, namespace: namespace, in: log) }
    if let to {
      let target = try await Position.resolve(to, in: log.source).revision
      let (selection, subject) = try await LogOutput.checkingNames {
        try await self.selection(in: log, at: target)
      }
      return Resolved(
        request: .restore(selection, to: target),
        heading: "Restore \(subject) to revision \(target).", reason: "revert to revision \(target)"
      )
    }
    if let change {
      let set = try await log.source.changeSet(containing: change)
      try checkNamespace(of: set.changes)
      let revisions =
        set.firstRevision == set.lastRevision
        ? "revision \(set.firstRevision)" : "revisions \(set.firstRevision) to \(set.lastRevision)"
      return Resolved(
        request: .undo(set.changes),
        heading: "Undo change \(set.firstRevision) (\(revisions)): \(set.title) by \(set.who) at "
          + TimeExpression.text(set.timeMilliseconds)
          + (set.origin.map { " (\($0.text))." } ?? "."), reason: "revert of \(revisions)")
    }
    let changes = try await log.source.changes(at: revision ?? 0).filter { !$0.event.isInternal }
    guard let event = changes.first?.event else {
      throw LogToolError(
        "revision \(revision ?? 0) changed only the servers' internal keys; choose a revision "
          + "from `taffrail log list`")
    }
    try checkNamespace(of: changes)
    return Resolved(
      request: .undo(changes),
      heading: "Undo revision \(event.revision): \(event.verb) \(event.objectName) by \(event.who) "
        + "at \(TimeExpression.text(event.timeMilliseconds)).",
      reason: "revert of revision \(event.revision)",
      remainder: try await remainder(besides: event, in: log))
  }

  private func remainder(besides event: LoggedEvent, in log: OpenedLog) async throws -> String? {
    let query = ChangeQuery(after: event.revision - 1, through: event.revision)
    guard let set = try await log.source.changeSets(query).first else { return nil }
    var seen: Set<String> = []
    let names = set.changes.filter { $0.event.revision != event.revision }.map(\.event.objectName)
      .filter { seen.insert($0).inserted }
    guard !names.isEmpty else { return nil }
    return "This is only part of change \(set.firstRevision) (\(set.title)), which also wrote "
      + names.prefix(3).joined(separator: ", ")
      + (names.count > 3 ? " and \(names.count - 3) more" : "")
      + ". `taffrail revert --change \(set.firstRevision)\(log.source.commandFlags)"
      + "\(log.source.revertFlags(for: CommandTarget(log.kubeconfig)))` undoes all of it."
  }

  /// Returns the selection and its description.
  private func selection(in log: OpenedLog, at target: Revision) async throws
    -> (RevertSelection, String)
  {
    let names = ResourceNames(source: log.source, revision: target)
    let namespace = namespace ?? log.contextNamespace
    if let labels = try labels() {
      var resources: Set<String>?
      if let list = arguments.first {
        resources = Set(try await names.resources(list).map(ResourceNames.storageName))
      }
      return (
        .labels(labels, namespace: namespace, resources: resources),
        "the \(arguments.first ?? "objects") with \(labels) in namespace \(namespace)"
      )
    }
    guard !arguments.isEmpty else { return (.namespace(namespace), "namespace \(namespace)") }
    let object = try await names.object(arguments, namespace: namespace)
    return (.object(object), object.description)
  }

  private func labels() throws -> LabelSelector? {
    guard let selector else { return nil }
    let labels: LabelSelector
    do { labels = try LabelSelector(parsing: selector) } catch {
      throw ValidationError("invalid label selector: \(error.message)")
    }
    // An unset shell variable must not select the whole namespace.
    guard !labels.isEverything else {
      throw ValidationError("--selector is empty; to restore a whole namespace, leave it out")
    }
    return labels
  }

  private func checkNamespace(of changes: [Change]) throws {
    guard let namespace, let event = changes.first?.event else { return }
    var filter = LogFilter()
    filter.namespace = namespace
    guard !changes.contains(where: { filter.matches($0.event) }) else { return }
    throw LogToolError(
      "revision \(event.revision) wrote \(TerminalText.escaped(event.objectName)), which is not "
        + "in namespace \(namespace); to restore a namespace, pass the revision with --to")
  }
}
