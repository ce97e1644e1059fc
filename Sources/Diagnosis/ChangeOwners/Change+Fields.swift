import LogHistory

extension ObjectChange {
  /// Whether one of the two fields contains the other.
  package func overlaps(_ other: ObjectChange) -> Bool {
    let (short, long) = path.count <= other.path.count ? (path, other.path) : (other.path, path)
    return long.hasPrefix(short) && ".[".contains(long.dropFirst(short.count).first ?? ".")
  }
}

extension Change {
  /// The differences in labels and outside metadata and status. Needs the values.
  package var edits: [ObjectChange] {
    ObjectDiff.changes(from: previous?.object, to: event.object).filter {
      $0.path.hasPrefix("metadata.labels")
        || !$0.path.hasPrefix("metadata") && !$0.path.hasPrefix("status")
    }
  }
}
