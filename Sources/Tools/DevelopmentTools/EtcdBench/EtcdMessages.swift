import EtcdStore
import Foundation
import NIOCore
import SwiftProtobuf

/// The etcd requests that the benchmark sends, in gRPC framing: a zero byte and four bytes of
/// length before each message.
enum EtcdMessages {
  /// `KV.Put`.
  static func put(key: String, value: [UInt8]) -> LoadRequest {
    var message = Etcdserverpb_PutRequest()
    message.key = Data(key.utf8)
    message.value = Data(value)
    return request("KV/Put", message)
  }

  /// `KV.Range` of one key; a serializable one asks no leader.
  static func range(key: String, isSerializable: Bool) -> LoadRequest {
    var message = Etcdserverpb_RangeRequest()
    message.key = Data(key.utf8)
    message.serializable = isSerializable
    return request("KV/Range", message)
  }

  /// `Maintenance.Status`.
  static let status = request("Maintenance/Status", Etcdserverpb_StatusRequest())

  /// `Watch.Watch` of the keys from `start` to `end`; the stream stays open.
  static func watch(from start: String, to end: String) -> LoadRequest {
    var message = Etcdserverpb_WatchRequest()
    message.createRequest.key = Data(start.utf8)
    message.createRequest.rangeEnd = Data(end.utf8)
    var request = request("Watch/Watch", message)
    request.keepsOpen = true
    return request
  }

  private static func request(_ method: String, _ message: some Message) -> LoadRequest {
    // Serialization fails only for missing required fields, which proto3 lacks, or above 2 GiB.
    let bytes: [UInt8] = try! message.serializedBytes()
    var body = ByteBuffer()
    body.writeInteger(UInt8(0))
    body.writeInteger(UInt32(bytes.count))
    body.writeBytes(bytes)
    return LoadRequest(
      method: "POST", path: "/etcdserverpb.\(method)", contentType: "application/grpc",
      body: body, isPlain: true)
  }
}

/// Counts the events in a stream of etcd's watch answers, however the stream is cut.
struct EtcdEventCounter {
  private var input = ByteBuffer()
  private(set) var events = 0
  /// The watch stands.
  private(set) var isCreated = false
  private(set) var isBroken = false

  mutating func take(_ part: ByteBuffer) {
    var part = part
    input.writeBuffer(&part)
    while let length = input.getInteger(at: input.readerIndex + 1, as: UInt32.self),
      input.readableBytes >= 5 + Int(length)
    {
      input.moveReaderIndex(forwardBy: 5)
      guard let bytes = input.readBytes(length: Int(length)),
        let response = try? Etcdserverpb_WatchResponse(serializedBytes: bytes)
      else {
        isBroken = true
        return
      }
      events += response.events.count
      if response.created { isCreated = true }
      if response.canceled || response.compactRevision != 0 { isBroken = true }
    }
    input.discardReadBytes()
  }
}
