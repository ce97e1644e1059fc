import JSONDocument
import NIOHTTP1
import TestSupport
import Testing

@testable import APIServer

/// The one anonymous read that `kubeadm join` needs, on a server that rejects anonymous requests.
@Suite struct ClusterInfoAccessTests {
  private static let configMaps: String = "/api/v1/namespaces/kube-public/configmaps"
  private static let clusterInfo: String = configMaps + "/cluster-info"

  @Test func onlyClusterInfoReachesAuthorizationWithoutCredentials() async throws {
    try await TestServer.run { server in
      for name in ["cluster-info", "other"] {
        let object: JSONValue = ["metadata": ["name": .string(name)], "data": ["kubeconfig": "k"]]
        #expect(try await server.admin.send(.POST, Self.configMaps, object).status == 201)
      }
      #expect(try await server.nobody.get(Self.clusterInfo).status == 403)

      // RBAC allows everything from here on, so each rejection comes from authentication.
      let group: JSONValue = "rbac.authorization.k8s.io"
      let binding: JSONValue = [
        "metadata": ["name": "anonymous"],
        "roleRef": ["apiGroup": group, "kind": "ClusterRole", "name": "cluster-admin"],
        "subjects": [["apiGroup": group, "kind": "User", "name": "system:anonymous"]],
      ]
      let bindings = "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings"
      #expect(try await server.admin.send(.POST, bindings, binding).status == 201)
      try await eventuallyObserved("the anonymous read") {
        let response = try await server.nobody.get(Self.clusterInfo + "?timeout=10s")
        return (response.json.at("data", "kubeconfig") == "k", response.text)
      }

      for path in [
        Self.configMaps, Self.configMaps + "/other", Self.clusterInfo + "2",
        Self.clusterInfo + "/status", Self.clusterInfo + "/../other",
        Self.configMaps + "?fieldSelector=metadata.name%3Dcluster-info",
        Self.configMaps + "?watch=true&fieldSelector=metadata.name%3Dcluster-info",
        "/api/v1/watch/namespaces/kube-public/configmaps/cluster-info",
        "/api/v1/namespaces/default/configmaps/cluster-info",
        "/api/v1/namespaces/kube-public/secrets/cluster-info",
        "/apis/example.com/v1/namespaces/kube-public/configmaps/cluster-info", "/api", "/apis",
      ] {
        #expect(try await server.nobody.get(path).status == 401, "\(path)")
      }
      for method in [HTTPMethod.POST, .PUT, .PATCH, .DELETE, .OPTIONS] {
        #expect(try await server.nobody.send(method, Self.clusterInfo).status == 401, "\(method)")
      }
      let wrong = server.nobody.with("Authorization", "Bearer abcdef.0123456789abcdef")
      #expect(try await wrong.get(Self.clusterInfo).status == 401)
    }
  }
}
