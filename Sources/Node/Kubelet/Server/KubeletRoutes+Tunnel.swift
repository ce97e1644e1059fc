import HTTPRelay
import KubernetesCore
import NIOCore
import NIOHTTP1

extension KubeletRoutes {
  /// Connects an API server that has no routes to pods with a pod of this node.
  ///
  /// Only POST is served, so that the client needs `create` on `nodes/proxy`.
  func answerTunnel(_ request: KubeletRequest) async {
    let path = request.path
    guard request.head.method == .POST, ForwardedHeaders.isUpgrade(request.head.headers),
      path.count == 3, let address = IPAddress(path[1]), let port = UInt16(path[2]), port > 0
    else {
      return await responder.answer(
        .badRequest, "expected POST /tunnel/ADDRESS/PORT with an Upgrade header\n")
    }
    guard await sources.isPodAddress(address) else {
      return await responder.answer(.forbidden, "\(address) is not a pod address of this node\n")
    }
    let channel = responder.channel
    do {
      try await Tunnel.accept(channel, to: Backend(host: "\(address)", port: Int(port))) {
        let handler = try? channel.pipeline.syncOperations.handler(type: KubeletRequestHandler.self)
        return handler.map { [$0] } ?? []
      }
    } catch {
      await responder.answer(.badGateway, "\(error)\n")
    }
  }
}
