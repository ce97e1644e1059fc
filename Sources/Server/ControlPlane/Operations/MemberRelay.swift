import APIServer
import ClusterConfiguration
import ClusterMessages
import JSONDocument
import KubernetesClient
import KubernetesCore
import Synchronization

/// `/taffrail/relay?server=ID&to=TARGET`: forwards an operator's request to another member, for
/// clients that can reach only the address in their kubeconfig.
///
/// The request is forwarded with this server's administrator credential, so only the fixed
/// `ServerRoute` paths of current members can be reached.
final class MemberRelay: Sendable {
  private let kubeconfig: String
  private let apiAddress: @Sendable (_ member: Int) async -> HostPort?
  /// At most one client for each member ID.
  private let clients: Mutex<[Int: HTTPSClient]> = Mutex([:])

  init(kubeconfig: String, apiAddress: @escaping @Sendable (_ member: Int) async -> HostPort?) {
    self.kubeconfig = kubeconfig
    self.apiAddress = apiAddress
  }

  var routes: [NonResourceRoute] {
    [NonResourceRoute.Method.get, .post].map { method in
      NonResourceRoute(method, ServerRoute.relay) { try await self.forward($0, method: method) }
    }
  }

  private func forward(_ request: NonResourceRequest, method: NonResourceRoute.Method) async throws
    -> NonResourceResponse
  {
    guard let target = request.query["to"].flatMap(ServerRoute.init(rawValue:)),
      method == (target == .status ? .get : .post),
      let id = request.query["server"].flatMap({ Int($0) })
    else {
      throw APIStatus(
        code: 400, reason: "BadRequest",
        message: "specify server=ID, and to=status with GET or to=members or to=drill with POST")
    }
    guard let address = await apiAddress(id) else {
      throw APIStatus(
        code: 502, reason: "BadGateway",
        message: "the API address of server \(id) is unknown; check the servers' configuration")
    }
    do {
      let response = try await client(of: id, at: address).raw(
        method: method.rawValue, path: target.path, body: method == .get ? nil : request.body)
      return NonResourceResponse(
        status: response.status, contentType: "application/json", bytes: response.body)
    } catch let status as APIStatus {
      throw APIStatus(code: 502, reason: "BadGateway", message: status.message)
    }
  }

  private func client(of id: Int, at address: HostPort) throws -> HTTPSClient {
    try clients.withLock { clients in
      if let client = clients[id], client.configuration.address == address { return client }
      let client = try HTTPSClient(
        configuration: try KubeConfiguration.load(path: kubeconfig).withoutImpersonation()
          .connecting(to: address),
        options: .patient(userAgent: "taffrail-relay"))
      clients.updateValue(client, forKey: id)?.shutDown()
      return client
    }
  }
}
