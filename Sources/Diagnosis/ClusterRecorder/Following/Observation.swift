import ClusterReader
import JSONDocument
import KubernetesCore
import LogHistory

/// An event of a watch, or a difference that a list showed.
struct Observation: Sendable {
  enum Kind: Sendable { case put, delete, bookmark }

  var request: ListRequest
  var kind: Kind
  /// JSON as the source sent it, which takes a third of the memory of a tree.
  var object: [UInt8]
  /// The source's resource version; 0 if it is unknown.
  var version: UInt64
  /// The arrival, in Unix milliseconds.
  var time: UInt64
  var sighting: Evidence.Sighting = .watched
  /// The start of the gap in which it happened.
  var unseenSince: UInt64?
  /// The `Feed.partition` of its watch.
  var partition: String?
}

extension Observation {
  /// Reads a line of a watch; nil for an event of an unknown type.
  ///
  /// - Throws: `APIStatus` for an error event, and for a line that is no event.
  init?(line: [UInt8], of request: ListRequest, time: UInt64) throws {
    func member(_ path: String..., in bytes: [UInt8]) -> [UInt8]? {
      if let range = JSONScan.range(of: path.map { Array($0.utf8) }, in: bytes) {
        return Array(bytes[range])
      }
      // The scanner reads only compact JSON.
      return (try? JSONValue(parsing: bytes))?.at(path: path)?.serialized()
    }
    func text(_ bytes: [UInt8]?) -> String {
      bytes.flatMap { try? JSONValue(parsing: $0) }?.stringValue ?? ""
    }
    guard let object = member("object", in: line) else {
      throw APIStatus(code: 500, reason: "InternalError", message: "a watch event has no object")
    }
    let kind: Kind
    switch text(member("type", in: line)) {
    case "ADDED", "MODIFIED": kind = .put
    case "DELETED": kind = .delete
    case "BOOKMARK": kind = .bookmark
    case "ERROR": throw APIStatus(object: (try? JSONValue(parsing: object)) ?? .null, code: 500)
    default: return nil
    }
    let version = UInt64(text(member("metadata", "resourceVersion", in: object))) ?? 0
    self.init(request: request, kind: kind, object: object, version: version, time: time)
  }
}
