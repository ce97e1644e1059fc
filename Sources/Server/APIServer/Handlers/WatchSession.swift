import HTTPServing
import JSONDocument
import Keyspace
import KubernetesCore
import KubernetesRules
import KubernetesSchema
import NIOCore

/// Writes one watch to its stream.
final class WatchSession: Sendable {
  private let registry: Registry
  private let call: ResourceCall
  private let stream: ResponseStream
  /// Set for a WebSocket, which carries one event per message.
  private let socket: WebSocketOutput?
  private let representation: String
  private let transcoder: ObjectTranscoder?
  private let registryPrefix: Key
  private let lastRevision: LockedValue<Revision> = LockedValue(0)
  /// Whether the next table must carry the column definitions, as only the first one does.
  private let owesColumns: LockedValue<Bool>

  init(
    registry: Registry, call: ResourceCall, stream: ResponseStream,
    socket: WebSocketOutput? = nil
  ) {
    self.registry = registry
    self.call = call
    self.stream = stream
    self.socket = socket
    var name = "/\(call.representation)/\(call.resource.apiVersion)"
    if call.representation.transform == .table {
      name += "/" + (call.request.query["includeObject"] ?? "")
    }
    representation = name
    transcoder = ObjectTranscoder(call.representation, of: call.resource)
    owesColumns = LockedValue(call.representation.transform == .table)
    registryPrefix = registry.prefix(call.resource, namespace: call.namespace)
  }

  func receive(_ delivery: WatchDelivery) {
    switch delivery {
    case .changes(let changes, let upTo):
      // One write for all: each costs a frame, a record and a system call.
      var output = ByteBuffer()
      for change in changes {
        guard var frame = frame(change) else { continue }
        if changes.count == 1 { output = frame } else { output.writeBuffer(&frame) }
      }
      if output.readableBytes > 0, !stream.write(output) { return }
      lastRevision.set(max(lastRevision.get(), upTo))
    case .events(let events, let upTo):
      func encoded(_ event: Event) -> ByteBuffer? {
        guard let kind = Registry.kind(of: event) else { return nil }
        let shared = registry.events.shared(event)
        return frame(WatchChange(kind: kind, source: .shared(shared)))
      }
      var output = ByteBuffer()
      if owesColumns.get() || socket != nil {
        for event in events {
          guard var frame = encoded(event) else { continue }
          output.writeBuffer(&frame)
        }
      } else {
        output = registry.batches.buffer(
          of: events, prefix: registryPrefix, representation: representation, frame: encoded)
      }
      if output.readableBytes > 0, !stream.write(output) { return }
      lastRevision.set(max(lastRevision.get(), upTo))
    case .initialEventsEnd(let revision):
      writeBookmark(revision, annotations: ["k8s.io/initial-events-end": "true"])
    case .failure(let status):
      if let bytes = encoded(status.object) { stream.write(message(frame(.error, bytes: bytes))) }
      finish()
    }
  }

  /// Ends the watch.
  func finish() {
    if let socket { stream.write(socket.end()) }
    stream.finish()
  }

  func bookmark() {
    let revision = lastRevision.get()
    if revision > 0 { writeBookmark(revision, annotations: nil) }
  }

  private func writeBookmark(_ revision: Revision, annotations: JSONValue?) {
    let resource = call.resource
    var metadata: JSONValue = ["resourceVersion": .string(String(revision))]
    if let annotations { metadata["annotations"] = annotations }
    var object: JSONValue = [
      "kind": .string(resource.kind), "apiVersion": .string(resource.apiVersion),
      "metadata": metadata,
    ]
    switch call.representation.transform {
    case .none: break
    case .partial: object = ResponseEncoder.partial(object, call)
    case .table:
      // A table has no annotations, so the bookmark is the object of its only row.
      object = ResponseEncoder.table(
        [object], call, revision: String(revision), continueToken: "", remainingCount: nil,
        hasColumns: owesColumns.get())
      owesColumns.set(false)
    }
    guard let bytes = encoded(object) else { return }
    stream.write(message(frame(.bookmark, bytes: bytes)), sharesFlush: true)
  }

  private func message(_ frame: ByteBuffer) -> ByteBuffer {
    guard let socket else { return frame }
    var event = frame
    // A message has its own length.
    if call.representation.format == .protobuf {
      event.moveReaderIndex(forwardBy: ProtobufEncoder.frameLengthBytes)
    }
    return socket.frame(event)
  }

  private func frame(_ change: WatchChange) -> ByteBuffer? {
    if owesColumns.get() {
      guard let frame = encode(change, hasColumns: true) else { return nil }
      owesColumns.set(false)
      return message(frame)
    }
    switch change.source {
    case .object: return encode(change).map(message)
    case .shared(let event):
      return event.frame(change.kind, representation: representation) { encode(change) }
        .map(message)
    }
  }

  private func encode(_ change: WatchChange, hasColumns: Bool = false) -> ByteBuffer? {
    let resource = call.resource
    let isStored =
      resource.gvr == resource.storageGVR
      && resource.custom.map { change.revision > $0.schemaRevision } ?? true
    if isStored, call.representation.transform != .table, let json = Self.stored(change) {
      if let bytes = try? transcoder?.object(json) { return frame(change.kind, bytes: bytes) }
      if call.representation == Representation() { return frame(change.kind, bytes: json) }
    }
    guard var value = change.value else { return nil }
    Conversion.serve(&value, resource, revision: change.revision)
    switch call.representation.transform {
    case .none: break
    case .partial: value = ResponseEncoder.partial(value, call)
    case .table:
      value = ResponseEncoder.table(
        [value], call, revision: value.meta.resourceVersion, continueToken: "", remainingCount: nil,
        hasColumns: hasColumns)
    }
    guard let bytes = encoded(value) else {
      // A watch must never skip an event.
      receive(.failure(.internalError("an object cannot be encoded in the requested format")))
      return nil
    }
    return frame(change.kind, bytes: bytes)
  }

  /// Returns the object's stored JSON; nil for a deletion, whose resource version differs.
  private static func stored(_ change: WatchChange) -> [UInt8]? {
    switch change.source {
    case .object(let object): object.bytes
    case .shared(let event): change.kind == .deleted ? nil : event.event.value
    }
  }

  private func encoded(_ value: JSONValue) -> [UInt8]? {
    guard call.representation.format == .protobuf else { return value.serialized() }
    return try? ResponseEncoder.protobuf(value)
  }

  private func frame(_ kind: WatchEventKind, bytes: [UInt8]) -> ByteBuffer {
    if call.representation.format == .protobuf {
      return ByteBuffer(
        bytes: ProtobufEncoder.watchFrame(type: kind.rawValue, object: bytes))
    }
    var buffer = ByteBuffer()
    buffer.reserveCapacity(bytes.count + 40)
    buffer.writeString("{\"type\":\"\(kind.rawValue)\",\"object\":")
    buffer.writeBytes(bytes)
    buffer.writeString("}\n")
    return buffer
  }
}
