import JSONDocument
import KubernetesCore
import KubernetesRules
import KubernetesSchema

/// Converts served JSON to protobuf or to PartialObjectMetadata, without parsing the object.
struct ObjectTranscoder: Sendable {
  private static let metadataPath: [[UInt8]] = [Array("metadata".utf8)]

  /// Nil for JSON.
  let protobuf: ProtobufKind?
  let isMetadata: Bool
  /// Set if the metadata needs an edit, and therefore a tree.
  private let edited: ResourceInfo?
  private let jsonHead: [UInt8]

  /// Fails for tables and YAML, and for whole objects in JSON, which need no conversion.
  init?(_ representation: Representation, of resource: ResourceInfo) {
    let version = representation.metaVersion
    switch (representation.transform, representation.format) {
    case (.none, .protobuf):
      protobuf = ProtobufKind(
        apiVersion: resource.apiVersion, kind: resource.kind, typeName: resource.typeName)
      if protobuf == nil { return nil }
      jsonHead = []
    case (.partial, .protobuf): (protobuf, jsonHead) = (ProtobufKind(metadataVersion: version), [])
    case (.partial, .json):
      protobuf = nil
      jsonHead =
        ObjectCodec.typePrefix(kind: "PartialObjectMetadata", apiVersion: "meta.k8s.io/\(version)")
        + #","metadata":"#.utf8
    default: return nil
    }
    isMetadata = representation.transform == .partial
    edited = isMetadata && TablePrinter.editsMetadata(of: resource) ? resource : nil
  }

  /// Returns the body of a response or of a watch event.
  func object(_ json: [UInt8]) throws(APIStatus) -> [UInt8] {
    let item = try item(json)
    return protobuf?.object(item: item) ?? item
  }

  /// Returns an item of a list.
  func item(_ json: [UInt8]) throws(APIStatus) -> [UInt8] {
    let content = isMetadata ? try metadata(of: json) : json[...]
    guard let protobuf else { return jsonHead + content + "}".utf8 }
    do { return try protobuf.item(content) } catch { throw APIStatus(encoding: error) }
  }

  private func metadata(of json: [UInt8]) throws(APIStatus) -> ArraySlice<UInt8> {
    guard let range = JSONScan.range(of: Self.metadataPath, in: json) else {
      throw .internalError("a stored object has no metadata")
    }
    guard let edited, let metadata = try? JSONValue(parsing: json[range]) else {
      return json[range]
    }
    let partial = TablePrinter.partialMetadata(of: ["metadata": metadata], resource: edited)
    return (partial["metadata"] ?? metadata).serialized()[...]
  }
}

extension APIStatus {
  init(encoding error: ProtobufError) {
    self = .internalError("the object cannot be written as protobuf: \(error)")
  }
}
