import JSONDocument
import Keyspace
import KubernetesCore
import KubernetesRules
import NIOCore

/// Writes the rows that kubectl asks for, in JSON. The metadata is copied from the stored bytes, so
/// only the cells need a tree.
struct TableRowWriter: Sendable {
  private static let managedFields: [[UInt8]] = [
    Array("metadata".utf8), Array("managedFields".utf8),
  ]

  private let resource: ResourceInfo
  private let metadata: ObjectTranscoder
  private let now: Timestamp

  /// Fails unless the rows hold metadata, and for a custom resource, whose columns can show any field.
  init?(_ call: ResourceCall, now: Timestamp) {
    var representation = call.representation
    representation.transform = .partial
    guard call.includeObject == .metadata, call.resource.custom == nil,
      let metadata = ObjectTranscoder(representation, of: call.resource)
    else { return nil }
    (self.resource, self.metadata, self.now) = (call.resource, metadata, now)
  }

  func write(_ json: [UInt8], key: Key, to output: inout ByteBuffer) throws(APIStatus) {
    var shown = json
    if let range = JSONScan.range(of: Self.managedFields, in: json) {
      shown.replaceSubrange(range, with: "[]".utf8)
    }
    var row = TablePrinter.row(
      for: try ObjectCodec.parse(shown, key: key), resource: resource, includeObject: .none,
      now: now)
    row["object"] = nil
    output.writeBytes(row.serialized().dropLast())
    output.writeStaticString(#","object":"#)
    output.writeBytes(try metadata.item(json))
    output.writeStaticString("}")
  }
}
