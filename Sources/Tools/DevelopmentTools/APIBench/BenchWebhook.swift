import ClusterConfiguration
import Foundation
import JSONDocument
import NIOCore
import NIOHTTP1
import NIOPosix
import NIOSSL
import Synchronization

/// A validating webhook on loopback that allows every pod.
///
/// It speaks HTTP/1.1, as kube-apiserver does with a webhook behind a Service.
final class BenchWebhook: Sendable {
  final class Counts: Sendable {
    let reviews: Atomic<Int> = Atomic(0)
    let connections: Atomic<Int> = Atomic(0)
  }

  private final class Handler: ChannelInboundHandler {
    typealias InboundIn = NIOHTTPServerRequestFull
    typealias OutboundOut = HTTPServerResponsePart

    private let counts: Counts

    init(_ counts: Counts) { self.counts = counts }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
      let bytes = unwrapInboundIn(data).body.map { [UInt8](buffer: $0) } ?? []
      let request = (try? JSONValue(parsing: bytes))?["request"]
      let review: JSONValue = [
        "apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview",
        "response": ["uid": request?["uid"] ?? "", "allowed": true],
      ]
      let body = ByteBuffer(bytes: review.serialized())
      let head = HTTPResponseHead(
        version: .http1_1, status: .ok,
        headers: ["Content-Type": "application/json", "Content-Length": "\(body.readableBytes)"])
      counts.reviews.add(1, ordering: .relaxed)
      context.write(wrapOutboundOut(.head(head)), promise: nil)
      context.write(wrapOutboundOut(.body(.byteBuffer(body))), promise: nil)
      context.writeAndFlush(wrapOutboundOut(.end(nil)), promise: nil)
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
      context.close(promise: nil)
    }
  }

  let counts: Counts
  /// The ValidatingWebhookConfiguration that selects every creation of a pod.
  let configuration: JSONValue
  private let channel: any Channel

  /// - Parameter directory: Gets the certificates.
  init(directory: String) async throws {
    let keys = try StandalonePKI.ensure(directory: directory, hosts: [])
    let tls = try NIOSSLContext(
      configuration: .makeServerConfiguration(
        certificateChain: NIOSSLCertificate.fromPEMFile(keys.api.certificate).map {
          .certificate($0)
        }, privateKey: .privateKey(NIOSSLPrivateKey(file: keys.api.key, format: .pem))))
    let authority = try Data(contentsOf: URL(filePath: keys.authority)).base64EncodedString()
    let counts = Counts()
    self.counts = counts
    channel = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton.next())
      .childChannelOption(.tcpOption(.tcp_nodelay), value: 1)
      .childChannelInitializer { child in
        child.eventLoop.makeCompletedFuture {
          counts.connections.add(1, ordering: .relaxed)
          let pipeline = child.pipeline.syncOperations
          try pipeline.addHandler(NIOSSLServerHandler(context: tls))
          try pipeline.configureHTTPServerPipeline()
          try pipeline.addHandler(NIOHTTPServerRequestAggregator(maxContentLength: 1 << 20))
          try pipeline.addHandler(Handler(counts))
        }
      }
      .bind(host: "127.0.0.1", port: 0).get()
    let rule: JSONValue = [
      "apiGroups": [""], "apiVersions": ["v1"], "resources": ["pods"], "operations": ["CREATE"],
    ]
    let target: JSONValue = [
      "url": .string("https://127.0.0.1:\(channel.localAddress?.port ?? 0)/"),
      "caBundle": .string(authority),
    ]
    let webhook: JSONValue = [
      "name": "bench.example.com", "sideEffects": "None", "admissionReviewVersions": ["v1"],
      "rules": [rule], "clientConfig": target,
    ]
    configuration = [
      "apiVersion": "admissionregistration.k8s.io/v1", "kind": "ValidatingWebhookConfiguration",
      "metadata": ["name": "bench"], "webhooks": [webhook],
    ]
  }

  func close() { channel.close(promise: nil) }
}
