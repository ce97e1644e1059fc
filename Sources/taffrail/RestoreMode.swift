import ArgumentParser
import ClusterTools

/// The flags with which `cluster restore` and `init --restore` rehearse, or accept a loss.
struct RestoreMode: ParsableArguments {
  @Flag(help: "Rehearse: the copy gets new credentials, ships no backups and runs nothing.")
  var trial: Bool = false
  @Flag(name: .shortAndLong, help: "Restore without asking, although newer writes are known.")
  var yes: Bool = false

  /// Shows the places with newer writes, and throws unless the user gives those up.
  func accept(_ newer: [String]) throws {
    guard !newer.isEmpty, !trial else { return }
    print("The restore would lack newer writes:")
    for line in newer { print("  \(line)") }
    print("To keep them, restore from there instead; --s3-stream selects a stream.")
    if !yes { try Confirmation.require("Restore the older state?") }
  }

  func accept(_ newer: NewerWrites) throws {
    for line in newer.unchecked { print("warning: \(line)") }
    try accept(newer.sources)
  }
}
