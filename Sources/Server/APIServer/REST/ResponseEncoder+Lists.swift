import HTTPServing
import JSONDocument
import Keyspace
import KubernetesCore
import KubernetesRules
import KubernetesSchema
import NIOCore

// Lists, assembled from stored bytes as the client reads them.
extension ResponseEncoder {
  /// The stored bytes that are encoded in parallel, between two chances to yield.
  private static let batchBytes: Int = 256 << 10

  private static var now: Timestamp { Timestamp(milliseconds: Int64(WallClock.milliseconds())) }

  /// Streams an unfiltered list in the storage version from one snapshot of the store.
  ///
  /// - Returns: Nil for any other list.
  func wholeList(_ call: ResourceCall, _ selection: ListSelection) async throws(APIStatus)
    -> HTTPResponse?
  {
    let resource = call.resource
    guard !selection.hasSelectors, selection.limit == 0, selection.continueToken.isEmpty,
      selection.resourceVersionMatch != "Exact", resource.gvr == resource.storageGVR,
      // With a conversion webhook, stored objects may be in an older storage version.
      resource.custom?.conversion == nil
    else { return nil }
    let reader = try await registry.reader(resourceVersion: selection.resourceVersion)
    let prefix = registry.prefix(resource, namespace: call.namespace)
    // A streamed response cannot report an error once it has begun.
    if resource.isEncryptedAtRest { try APIStatus.requireReadable(prefix: prefix, in: reader) }
    let result = ListResult(
      objects: [], revision: reader.revision, continueToken: "", remainingCount: nil)
    let items = ListCursor(prefix: prefix, in: reader)
    guard resource.custom != nil else { return try await list(items, result, call) { $0.value } }
    return try await list(items, result, call) { [registry] in registry.servedBytes($0, resource) }
  }

  /// - Parameters:
  ///   - page: The metadata of the list. Its objects are ignored.
  ///   - served: Returns the JSON of an item in the requested version.
  func list(
    _ items: ListCursor, _ page: ListResult, _ call: ResourceCall,
    served: @escaping @Sendable (Entry) -> [UInt8]
  ) async throws(APIStatus) -> HTTPResponse {
    let (representation, resource) = (call.representation, call.resource)
    try representation.check(isList: true, resource)
    let isTable = representation.transform == .table
    if isTable, TablePrinter.sortsRows(of: resource) {
      var (items, objects): (ListCursor, [JSONValue]) = (items, [])
      while let entry = items.current {
        objects.append(try ObjectCodec.parse(served(entry), key: entry.key))
        items.advance()
      }
      return try Self.encode(Self.table(objects, page, call), representation)
    }
    let (document, key) = (emptyList(page, call), isTable ? "rows" : "items")
    guard items.current != nil else { return try Self.encode(document, representation) }
    let layout: ListLayout
    switch (representation.format, ObjectTranscoder(representation, of: resource)) {
    case (.protobuf, let transcoder):
      layout = try await protobufLayout(items, page, resource, transcoder, served: served)
    case (.yaml, _): layout = .yaml(document, itemsKey: key, item: Self.tree(call, served: served))
    case (.json, let transcoder?):
      layout = .json(document, itemsKey: key) { $1.writeBytes(try transcoder.item(served($0))) }
    case (.json, nil) where isTable:
      if let rows = TableRowWriter(call, now: Self.now) {
        layout = .json(document, itemsKey: key) { try rows.write(served($0), key: $0.key, to: &$1) }
      } else {
        let row = Self.tree(call, served: served)
        layout = .json(document, itemsKey: key) { $1.writeBytes(try row($0).serialized()) }
      }
    case (.json, nil):
      let prefix = ObjectCodec.listedPrefix(resource)
      layout = .json(document, itemsKey: key) {
        ObjectCodec.writeListItem(served($0), prefix: prefix, to: &$1)
      }
    }
    var response = HTTPResponse(contentType: representation.contentType, bytes: [])
    if Self.hasSegments(call), layout.exceeds(HTTPResponse.shortBytes, items),
      let seat = compressions.begin()
    {
      let isCached = Self.isCacheable(resource) && representation.transform == .none
      let list = CompressedList(
        items, layout: layout, format: representation.format, cache: isCached ? segments : nil)
      return response.withGzipBody(list.body(share: listPieces.begin(), seat: seat))
    }
    response.body = .pieces(layout.body(items, share: listPieces.begin()))
    return response
  }

  /// Whether a long list is a `CompressedList`. The dispatcher compresses the others, after it has
  /// audited and indented them.
  private static func hasSegments(_ call: ResourceCall) -> Bool {
    let (request, format) = (call.request, call.representation.format)
    return request.method == .GET && HTTPResponse.takesGzip(request.headers)
      && (format == .protobuf || format == .json && !request.wantsLines)
      && request.audit?.level != .requestResponse
  }

  /// Decrypted and converted objects are copies, which no later list would find.
  private static func isCacheable(_ resource: ResourceInfo) -> Bool {
    resource.custom == nil && !resource.isEncryptedAtRest && resource.gvr == resource.storageGVR
  }

  /// The envelope begins with its length, so a first pass encodes every item and keeps none.
  private func protobufLayout(
    _ items: ListCursor, _ page: ListResult, _ resource: ResourceInfo,
    _ transcoder: ObjectTranscoder?, served: @escaping @Sendable (Entry) -> [UInt8]
  ) async throws(APIStatus) -> ListLayout {
    guard let transcoder, let kind = transcoder.protobuf else { throw .notAcceptable }
    let isCached = Self.isCacheable(resource)
    @Sendable func item(_ entry: Entry) throws(APIStatus) -> [UInt8] {
      func encode() throws(APIStatus) -> [UInt8] { try transcoder.item(served(entry)) }
      return try isCached
        ? protobufItems.item(entry, isMetadata: transcoder.isMetadata, encode: encode) : encode()
    }
    var (items, total, slice) = (items, 0, TimeSlice())
    while items.current != nil {
      var (missing, bytes): ([Entry], Int) = ([], 0)
      while bytes < Self.batchBytes, let entry = items.current {
        let id = ProtobufItemID(value: ValueIdentity(entry), isMetadata: transcoder.isMetadata)
        if isCached, let cached = protobufItems.value(for: id) {
          total += cached.count
        } else {
          missing.append(entry)
        }
        bytes += entry.valueCount
        items.advance()
      }
      for size in missing.parallelMap({ entry throws(APIStatus) in try item(entry).count }) {
        total += try size.get()
      }
      if slice.isOver(afterBytes: bytes) { try await slice.yield() }
    }
    do {
      return ListLayout(
        head: try kind.listHead(metadata: listMetadata(page, isCustom: false), itemBytes: total),
        tail: ProtobufKind.trailer
      ) { $1.writeBytes(try item($0)) }
    } catch {
      throw APIStatus(encoding: error)
    }
  }

  /// Returns the function that builds an item as a tree.
  private static func tree(_ call: ResourceCall, served: @escaping @Sendable (Entry) -> [UInt8])
    -> @Sendable (Entry) throws -> JSONValue
  {
    let now = Self.now
    return { entry in
      var object = try ObjectCodec.parse(served(entry), key: entry.key)
      switch call.representation.transform {
      case .table:
        return TablePrinter.row(
          for: object, resource: call.resource, includeObject: call.includeObject, now: now,
          version: call.representation.metaVersion)
      case .partial: return partial(object, call)
      case .none:
        if call.resource.custom == nil { (object["kind"], object["apiVersion"]) = (nil, nil) }
        return object
      }
    }
  }

  private func emptyList(_ page: ListResult, _ call: ResourceCall) -> JSONValue {
    switch call.representation.transform {
    case .table: Self.table([], page, call)
    case .partial:
      [
        "kind": "PartialObjectMetadataList",
        "apiVersion": .string("meta.k8s.io/\(call.representation.metaVersion)"),
        "metadata": listMetadata(page, isCustom: false), "items": .null,
      ]
    case .none:
      [
        "kind": .string(call.resource.listKind), "apiVersion": .string(call.resource.apiVersion),
        "metadata": listMetadata(page, isCustom: call.resource.custom != nil), "items": [],
      ]
    }
  }

  private static func table(_ objects: [JSONValue], _ page: ListResult, _ call: ResourceCall)
    -> JSONValue
  {
    table(
      objects, call, revision: String(page.revision), continueToken: page.continueToken,
      remainingCount: page.remainingCount)
  }
}

extension ObjectCodec {
  /// The bytes of a stored object without kind and apiVersion, as lists hold them.
  static func writeListItem(_ bytes: [UInt8], prefix: [UInt8], to output: inout ByteBuffer) {
    let skipped = prefix.count + 1
    let hasPrefix =
      bytes.count > skipped
      && bytes.withUnsafeBytes { bytes in
        prefix.withUnsafeBytes { bytes.prefix(prefix.count).elementsEqual($0) }
      }
    guard hasPrefix else {
      output.writeBytes(bytes)
      return
    }
    // The prefix ends before the comma that follows it.
    output.writeInteger(UInt8(ascii: "{"))
    bytes.withUnsafeBytes {
      _ = output.writeBytes(UnsafeRawBufferPointer(rebasing: $0[skipped...]))
    }
  }
}
