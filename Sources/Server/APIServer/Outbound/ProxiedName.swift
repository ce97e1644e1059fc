/// What a request for a proxy says instead of a name: `[SCHEME:]NAME[:PORT]`. Pure.
struct ProxiedName: Sendable, Hashable {
  var isHTTPS = false
  var name: String
  /// A name or a number; empty where none is given.
  var port = ""

  /// nil for what has another form.
  init?(parsing text: String) {
    let parts = text.split(separator: ":", omittingEmptySubsequences: false).map(String.init)
    switch parts.count {
    case 1: name = parts[0]
    case 2: (name, port) = (parts[0], parts[1])
    case 3:
      guard ["", "http", "https"].contains(parts[0]) else { return nil }
      isHTTPS = parts[0] == "https"
      (name, port) = (parts[1], parts[2])
    default: return nil
    }
    if name.isEmpty { return nil }
  }
}
