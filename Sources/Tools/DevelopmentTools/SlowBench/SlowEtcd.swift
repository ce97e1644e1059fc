import ChildProcesses
import Foundation
import JSONDocument
import KubernetesClient

/// etcd members with default timers on slow hosts, reached through their JSON gateway.
struct SlowEtcd: SlowStore {
  let ids: [Int]
  let network: TortureNetwork
  private var members: [Int: ChildProcess] = [:]
  private var clients: [Int: HTTPSClient] = [:]

  init(binary: String, count: Int, network: TortureNetwork, directory: String) throws {
    ids = Array(1...count)
    self.network = network
    let cluster = ids.map { "m\($0)=http://\(network.host(of: $0)):2380" }.joined(separator: ",")
    do {
      for id in ids {
        let (client, peer) = (
          "http://\(network.host(of: id)):2379", "http://\(network.host(of: id)):2380"
        )
        clients[id] = try HTTPSClient(
          configuration: KubeConfiguration(server: client), options: .slowBench)
        members[id] = try network.start(
          [
            binary, "--name", "m\(id)", "--data-dir", "\(directory)/etcd-\(id)",
            "--listen-client-urls", client, "--advertise-client-urls", client,
            "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
            "--initial-cluster", cluster,
          ],
          .init(
            output: .appended(toFile: "\(directory)/etcd-\(id).log"),
            environment: ["NO_PROXY": "*"]), on: id)
      }
    } catch {
      stop()
      throw error
    }
  }

  var processes: [Int32] { members.values.filter(\.isRunning).map(\.pid) }

  var crashes: [String] {
    members.filter { !$0.value.isRunning && $0.value.wait() != .killed(signal: SIGKILL) }
      .map { "etcd member \($0.key) \($0.value.wait())" }
  }

  func status(of id: Int) async -> (isLeader: Bool, term: Int64)? {
    guard let response = try? await call("maintenance/status", [:], at: id),
      let term = response["raftTerm"]?.stringValue.flatMap({ Int64($0) })
    else { return nil }
    return (response["leader"] == response.at("header", "member_id"), term)
  }

  func write(_ key: String, _ value: String, at id: Int) async throws {
    _ = try await call("kv/put", ["key": Self.bytes(key), "value": Self.bytes(value)], at: id)
  }

  func read(_ key: String, at id: Int) async throws -> String? {
    try await call("kv/range", ["key": Self.bytes(key)], at: id)["kvs"]?[0]?["value"]?.stringValue
      .flatMap { Data(base64Encoded: $0) }.map { String(decoding: $0, as: UTF8.self) }
  }

  func kill(_ id: Int) { members[id]?.killAndWait() }

  func stop() {
    for id in ids { kill(id) }
    for client in clients.values { client.shutDown() }
  }

  private static func bytes(_ text: String) -> JSONValue {
    .string(Data(text.utf8).base64EncodedString())
  }

  private func call(_ method: String, _ request: JSONValue, at id: Int) async throws -> JSONValue {
    guard let client = clients[id] else { throw SlowFailure(description: "no etcd member \(id)") }
    let response = try await client.raw(
      method: "POST", path: "/v3/\(method)", body: request.serialized())
    guard response.status == 200 else {
      throw SlowFailure(description: String(decoding: response.body.prefix(200), as: UTF8.self))
    }
    return try JSONValue(parsing: response.body)
  }
}

extension HTTPSClient.Options {
  /// One attempt for each request, and enough seats for all writes of `SlowStore.firstWrite`.
  static let slowBench: HTTPSClient.Options = HTTPSClient.Options(
    userAgent: "taffrail-bench", maximumConnections: 128,
    requestTimeoutSeconds: Int64(SlowFailure.patience), retryBudgetMilliseconds: 0)
}
