import JSONDocument
import KubernetesCore
import NIOCore

/// The streams of `exec` and `attach` between a client that speaks `v5.channel.k8s.io` and a node,
/// which speaks SPDY (KEP-4006). Pure.
///
/// The client's messages begin with a byte that names their channel; to a node each channel is a stream
/// of its own. Older subprotocols of WebSockets can't end the input and are left to the node.
struct PodStreamChannels: Sendable {
  /// With the numbers of remote commands' subprotocols.
  enum Channel: UInt8, Sendable {
    case stdin, stdout, stderr, error, resize

    fileprivate var streamType: String {
      switch self {
      case .stdin: "stdin"
      case .stdout: "stdout"
      case .stderr: "stderr"
      case .error: "error"
      case .resize: "resize"
      }
    }
  }

  /// What there is to be sent after something came from a node.
  struct Output {
    /// To the client, a message each.
    var messages: [ByteBuffer] = []
    /// To the node; mostly empty.
    var answer = ByteBuffer()
  }

  /// The byte before the number of a channel of which the client sends no more.
  private static let end: UInt8 = 255

  /// The node's streams have the odd numbers from 1, in this order.
  private let channels: [Channel]
  private var reader = SPDYFrame.Reader()
  /// Of the message of which more fragments may follow; nil: it is for nobody.
  private var current: Channel?
  /// Whether the node has said how the command ended.
  private var hasStatus: Bool = false

  init(_ options: ConnectOptions) {
    var channels: [Channel] = [.error]
    if options.stdin { channels.append(.stdin) }
    if options.stdout { channels.append(.stdout) }
    // A terminal has one output.
    if options.stderr, !options.isTerminal { channels.append(.stderr) }
    if options.isTerminal { channels.append(.resize) }
    self.channels = channels
  }

  private func stream(_ channel: Channel) -> UInt32? {
    channels.firstIndex(of: channel).map { UInt32(2 * $0 + 1) }
  }

  /// What opens the node's streams.
  var opening: ByteBuffer {
    var frames = ByteBuffer()
    for (index, channel) in channels.enumerated() {
      frames.writeImmutableBuffer(
        SPDYFrame.synStream(
          UInt32(2 * index + 1), name: "streamtype", value: channel.streamType, isFirst: index == 0)
      )
    }
    return frames
  }

  /// An empty message, by which the client knows that its command has begun.
  var greeting: ByteBuffer {
    ByteBuffer(
      integer: (channels.first { $0 == .stdout || $0 == .stderr } ?? .error).rawValue)
  }

  /// What a node is sent of a client's message, or of a fragment of one.
  mutating func sent(_ message: ByteBuffer, isFirst: Bool) -> ByteBuffer? {
    var message = message
    if isFirst {
      guard let number = message.readInteger(as: UInt8.self) else { return nil }
      guard number != Self.end else {
        current = nil
        let stream = message.readInteger().flatMap(Channel.init).flatMap(stream)
        return stream.map { SPDYFrame.dataFrame(stream: $0, ByteBuffer(), isLast: true) }
      }
      current = Channel(rawValue: number)
    }
    guard let current, current == .stdin || current == .resize, let stream = stream(current),
      message.readableBytes > 0
    else { return nil }
    return SPDYFrame.dataFrame(stream: stream, message)
  }

  /// What follows from bytes of a node.
  mutating func received(_ bytes: ByteBuffer) throws(SPDYFrame.Reader.Malformed) -> Output {
    var output = Output()
    reader.append(bytes)
    while let frame = try reader.next() {
      switch frame {
      case .data(let stream, let data):
        let index = Int(stream / 2)
        guard stream % 2 == 1, index < channels.count, data.readableBytes > 0 else { continue }
        let channel = channels[index]
        if channel == .error { hasStatus = true }
        output.messages.append(
          Self.message(channel, channel == .error ? Self.passedOn(data) : data))
      case .ping(let id): output.answer.writeImmutableBuffer(SPDYFrame.ping(answering: id))
      case .other: continue
      }
    }
    return output
  }

  /// The last message of a stream that ends before its command. Clients take silence for success.
  var interruption: ByteBuffer? {
    guard !hasStatus else { return nil }
    let status = APIStatus.internalError(
      "the connection to the node ended before the command did, so its result is unknown")
    return Self.message(.error, ByteBuffer(bytes: status.object.serialized()))
  }

  private static func message(_ channel: Channel, _ data: ByteBuffer) -> ByteBuffer {
    var message = ByteBuffer(integer: channel.rawValue)
    message.writeImmutableBuffer(data)
    return message
  }

  /// A node's word of how a command ended. Where that is not by an exit code, it is an error within this server
  /// to the client, as it is with kube-apiserver.
  static func passedOn(_ data: ByteBuffer) -> ByteBuffer {
    guard let status = try? JSONValue(parsing: Array(data.readableBytesView)),
      status["status"] == "Failure", status["reason"] != "NonZeroExitCode"
    else { return data }
    let message = status["message"]?.stringValue ?? ""
    return ByteBuffer(bytes: APIStatus.internalError(message).object.serialized())
  }
}
