import JSONDocument

/// Encodes the serialized objects of one kind as protobuf, alone or as the items of a list.
package struct ProtobufKind: Sendable {
  /// The end of every envelope: an empty `contentEncoding` and `contentType`.
  package static let trailer: [UInt8] = [0x1A, 0x00, 0x22, 0x00]

  /// The number of `raw` in the envelope, and of `items` in every list.
  private static let contentField: Int = 2

  private let apiVersion: String
  private let kind: String
  private let type: TypeID
  private var path: [Int] = [Self.contentField]

  /// Fails for a type that the catalogue lacks.
  package init?(apiVersion: String, kind: String, typeName: String) {
    guard let type = Catalogue.shared.typesByName[typeName] else { return nil }
    (self.apiVersion, self.kind, self.type) = (apiVersion, kind, type)
  }

  /// Creates PartialObjectMetadata, whose input is the value of `metadata` alone.
  package init?(metadataVersion version: String) {
    self.init(
      apiVersion: "meta.k8s.io/\(version)", kind: "PartialObjectMetadata",
      typeName: "io.k8s.apimachinery.pkg.apis.meta.v1.ObjectMeta")
    path.append(1)
  }

  /// Returns an object with the tag and the length that it has in a list.
  package func item(_ json: ArraySlice<UInt8>) throws(ProtobufError) -> [UInt8] {
    try ProtobufTranscoder.transcode(json, as: type, in: path)
  }

  /// Wraps the result of `item` in the envelope of a single object.
  package func object(item: [UInt8]) -> [UInt8] {
    var output = envelope(kind: kind, capacity: item.count)
    output.append(item)
    output.append(Self.trailer)
    return output.bytes
  }

  /// Returns the start of a list, which `itemBytes` of items and the `trailer` must follow.
  package func listHead(metadata: JSONValue, itemBytes: Int) throws(ProtobufError) -> [UInt8] {
    let metadata = try ProtobufEncoder().metadata(["metadata": metadata], "ListMeta").bytes
    var output = envelope(kind: kind + "List", capacity: metadata.count)
    output.header(field: Self.contentField, length: metadata.count + itemBytes)
    output.append(metadata)
    return output.bytes
  }

  private func envelope(kind: String, capacity: Int) -> ProtobufBuffer {
    var output = ProtobufBuffer(capacity: capacity + 128)
    var (apiVersion, kind) = (apiVersion, kind)
    output.append(ProtobufFacts.magic)
    let offset = output.beginMessage(field: 1)
    apiVersion.withUTF8 { output.data($0, field: 1) }
    kind.withUTF8 { output.data($0, field: 2) }
    output.endMessage(offset)
    return output
  }
}
