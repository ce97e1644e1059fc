import JSONDocument
import KubernetesCore

/// The `spec.nodeName` field, by which lists are indexed and watches are partitioned.
enum NodeNameField {
  private static let path: [[UInt8]] = [Array("spec".utf8), Array("nodeName".utf8)]

  /// Returns the node that a serialized object names; nil if it names none.
  static func value(in bytes: [UInt8]) -> String? {
    guard let range = JSONScan.range(of: path, in: bytes), range.count > 2 else { return nil }
    let text = bytes[range]
    guard text.contains(UInt8(ascii: "\\")) else {
      return String(decoding: text.dropFirst().dropLast(), as: UTF8.self)
    }
    return (try? JSONValue(parsing: Array(text)))?.stringValue
  }

  /// Returns the node that every selected object must name; nil if the selection requires none.
  ///
  /// A CRD's defaults and conversions may change the field, so custom resources never qualify.
  static func required(by selection: ListSelection, of info: ResourceInfo) -> String? {
    guard info.custom == nil else { return nil }
    return selection.fields?.terms
      .first { $0.field == "spec.nodeName" && !$0.negated && !$0.value.isEmpty }?.value
  }
}
