import HostAgent
import JSONDocument

extension HostNotes {
  /// Returns the output of `status` with the key `host`, if the host has failures.
  func adding(to status: JSONValue) -> JSONValue {
    guard !messages.isEmpty else { return status }
    var status = status
    status.set(.array(messages.map { .string($0) }), at: "host", "failures")
    status.set(addressCommand.map { .string($0) }, at: "host", "addressCommand")
    return status
  }
}
