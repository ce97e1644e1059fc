import HTTPServing
import JSONDocument
import Keyspace
import KubernetesCore
import KubernetesRules
import KubernetesSchema
import NIOHTTP1
import YAMLDocument

/// Encodes results and errors in the representation that the client asked for.
struct ResponseEncoder: Sendable {
  let registry: Registry
  let listPieces: ListPieces = ListPieces()
  let protobufItems: ProtobufCache = ProtobufCache()
  let segments: SegmentCache = SegmentCache()
  let compressions: Compressions = Compressions()

  func respond(_ result: ResourceResult, _ call: ResourceCall) async throws(APIStatus)
    -> HTTPResponse
  {
    switch result {
    case .object(let object, let isCreated):
      return try respond(object, call, status: isCreated ? .created : .ok)
    case .unstored(let value): return try Self.encode(value, call.representation, status: .created)
    case .scale(let scale): return try respond(scale: scale, call)
    case .list(let page): return try await list(ListCursor(page.objects), page, call) { $0.value }
    case .deletion(let deletion, let isAccepted):
      var response = try respond(deletion, call)
      if isAccepted { response.status = .accepted }
      return response
    }
  }

  private func respond(scale: JSONValue, _ call: ResourceCall) throws(APIStatus) -> HTTPResponse {
    switch call.representation.transform {
    case .none: return try Self.encode(scale, call.representation)
    case .partial: return try Self.encode(Self.partial(scale, call), call.representation)
    case .table:
      let table = TablePrinter.table(
        scale: scale, resource: call.resource, includeObject: call.includeObject,
        now: Timestamp(milliseconds: Int64(WallClock.milliseconds())),
        version: call.representation.metaVersion)
      return try Self.encode(table, call.representation)
    }
  }

  private func respond(
    _ object: StoredObject, _ call: ResourceCall, status: HTTPResponseStatus = .ok
  ) throws(APIStatus) -> HTTPResponse {
    try call.representation.check(isList: false, call.resource)
    if let transcoder = ObjectTranscoder(call.representation, of: call.resource) {
      return HTTPResponse(
        status: status, contentType: call.representation.contentType,
        bytes: try transcoder.object(object.bytes))
    }
    switch call.representation.transform {
    case .none:
      if call.representation.format == .json {
        return HTTPResponse(status: status, bytes: object.bytes)
      }
      return try Self.encode(try object.value(), call.representation, status: status)
    case .table:
      let revision = object.revision == 0 ? "" : String(object.revision)
      let table = Self.table(
        [try object.value()], call, revision: revision, continueToken: "", remainingCount: nil)
      return try Self.encode(table, call.representation, status: status)
    case .partial:
      return try Self.encode(
        Self.partial(try object.value(), call), call.representation, status: status)
    }
  }

  /// - Throws: 406 if the kind has no protobuf form, 500 if the object does not fit its schema.
  static func encode(
    _ value: JSONValue, _ representation: Representation, status: HTTPResponseStatus = .ok
  ) throws(APIStatus) -> HTTPResponse {
    let bytes: [UInt8]
    switch representation.format {
    case .json: bytes = value.serialized()
    case .yaml: bytes = YAMLText.bytes(of: value)
    case .protobuf: bytes = try Self.protobuf(value)
    }
    return HTTPResponse(status: status, contentType: representation.contentType, bytes: bytes)
  }

  /// Encodes an error in the client's preferred format, never as a table or partial object.
  static func failure(_ status: APIStatus, _ request: APIRequest) -> HTTPResponse {
    let plain = HTTPResponse(status)
    guard
      let representation = try? Representation(
        accept: request.headers.first(name: "accept"), hasTable: false, hasMetadata: false),
      representation.format != .json,
      var response = try? Self.encode(status.object, representation, status: plain.status)
    else { return plain }
    for (name, value) in plain.headers where !response.headers.contains(name: name) {
      response.headers.add(name: name, value: value)
    }
    return response
  }

  /// Encodes a rejection by the filter chain. As in kube-apiserver, a 403 has `nosniff`.
  static func denial(_ status: APIStatus, _ request: APIRequest) -> HTTPResponse {
    var response = failure(status, request)
    if status.code == 403 {
      response.headers.add(name: "X-Content-Type-Options", value: "nosniff")
    }
    return response
  }

  static func protobuf(_ value: JSONValue) throws(APIStatus) -> [UInt8] {
    let bytes: [UInt8]?
    do throws(ProtobufError) {
      bytes = try ProtobufEncoder().encode(value)
    } catch {
      throw APIStatus(encoding: error)
    }
    guard let bytes else { throw .notAcceptable }
    return bytes
  }

  /// Returns the object if it still exists or its kind returns it, and otherwise a `Status`.
  private func respond(_ result: DeletionResult, _ call: ResourceCall) throws(APIStatus) -> HTTPResponse {
    if !result.isGone || call.resource.returnsDeletedObject {
      return try respond(result.object, call)
    }
    let object = try result.object.value()
    var details: JSONValue = ["name": .string(object.meta.name)]
    if !call.resource.group.isEmpty { details["group"] = .string(call.resource.group) }
    details["kind"] = .string(call.resource.resource)
    details["uid"] = .string(object.meta.uid)
    let status: JSONValue = [
      "kind": "Status", "apiVersion": "v1", "metadata": [:], "status": "Success",
      "details": details,
    ]
    var representation = call.representation
    representation.transform = .none
    return try Self.encode(status, representation)
  }

  /// - Parameter isCustom: Whether the items are custom resources, whose lists always have `continue`.
  func listMetadata(_ result: ListResult, isCustom: Bool) -> JSONValue {
    var metadata: JSONValue = ["resourceVersion": .string(String(result.revision))]
    if !result.continueToken.isEmpty {
      metadata["continue"] = .string(result.continueToken)
      if let remaining = result.remainingCount {
        metadata["remainingItemCount"] = JSONValue(remaining)
      }
    } else if isCustom {
      metadata["continue"] = ""
    }
    return metadata
  }

  static func partial(_ object: JSONValue, _ call: ResourceCall) -> JSONValue {
    TablePrinter.partialMetadata(
      of: object, resource: call.resource, version: call.representation.metaVersion)
  }

  /// - Parameter hasColumns: False for all but the first event of a watch.
  static func table(
    _ objects: [JSONValue], _ call: ResourceCall, revision: String, continueToken: String,
    remainingCount: Int?, hasColumns: Bool = true
  ) -> JSONValue {
    var table = TablePrinter.table(
      objects: objects, resource: call.resource, includeObject: call.includeObject,
      resourceVersion: revision, continue: continueToken,
      remainingItemCount: continueToken.isEmpty ? nil : remainingCount.map(Int64.init),
      now: Timestamp(milliseconds: Int64(WallClock.milliseconds())),
      version: call.representation.metaVersion)
    if !hasColumns { table["columnDefinitions"] = .null }
    return table
  }
}
