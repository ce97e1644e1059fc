import JSONDocument
import LogHistory

/// Compares the content of a deleted object with that of a newer object with the same name.
struct Replacement {
  /// The content to give the newer object.
  let desired: JSONValue
  /// The paths at which that would change or remove a value. Additions lose nothing.
  let overwritten: [String]

  init(of deleted: JSONValue, by newer: JSONValue, _ reference: ObjectReference) {
    desired =
      reference.resource == "services" ? ServiceAddresses.adopting(deleted, from: newer) : deleted
    overwritten = ObjectDiff.changes(from: newer, to: desired).filter { $0.old != nil }.map(\.path)
  }
}
