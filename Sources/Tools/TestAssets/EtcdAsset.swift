import Foundation
import HTTPServing
import JSONDocument
import KubernetesClient
import NIOCore
import NIOHTTP1
import NIOPosix

/// The `etcd` of the test assets. It stores nothing itself.
///
/// envtest waits for its `/health` and owns its data directory. The API server asks for that
/// directory and keeps its store there, so data survives a restart of the API server alone.
public final class EtcdAsset: Sendable {
  private static let supported: [String] = [
    "advertise-client-urls", "data-dir", "listen-client-urls", "listen-peer-urls",
  ]
  private static let directoryPath: String = "/taffrail/data-dir"
  static let help: String = ProgramFlags.help(
    "Taffrail in place of etcd, for envtest. It does not serve etcd's API.", supported: supported)

  private let listener: HTTPListener

  public init(arguments: [String]) async throws {
    let flags = try ProgramFlags(
      arguments, program: "etcd", supported: Self.supported, booleans: [])
    let url = try flags.value(
      "listen-client-urls", expected: "one URL such as http://127.0.0.1:2379"
    ) {
      (try? KubeConfiguration(server: $0)).flatMap { $0.usesTLS ? nil : $0 }
    }
    guard let url, let directory = flags["data-dir"] else {
      throw TestAssetError("etcd needs --listen-client-urls and --data-dir")
    }
    do {
      listener = try await HTTPListener.start(
        name: "etcd", addresses: [(url.host, url.port)], tls: nil,
        group: MultiThreadedEventLoopGroup.singleton, limits: HTTPLimits(),
        application: Pages(directory: URL(fileURLWithPath: directory).path))
    } catch {
      throw TestAssetError("cannot listen on \(url.server): \(error)")
    }
  }

  public func stop() async { await listener.stop() }

  /// Asks the asset that listens at `url` for its data directory.
  static func dataDirectory(at url: String) async throws -> String {
    let client = try HTTPSClient(
      configuration: try KubeConfiguration(server: url),
      options: .init(userAgent: "taffrail", requestTimeoutSeconds: 10, retryBudgetMilliseconds: 0))
    defer { client.shutDown() }
    guard let directory = try? await client.read(path: directoryPath)["path"]?.stringValue else {
      throw TestAssetError(
        "Taffrail's etcd asset does not respond at \(url); take etcd and kube-apiserver from the "
          + "same directory, and unset TEST_ASSET_ETCD")
    }
    return directory
  }

  private final class Pages: HTTPApplication {
    let indexedHeaders: [String] = []
    private let pages: [String: JSONValue]

    init(directory: String) {
      pages = [
        "/health": ["health": "true"], EtcdAsset.directoryPath: ["path": .string(directory)],
      ]
    }

    func accept(_ head: HTTPRequestHead) -> any PendingRequest { Request(page: pages[head.uri]) }

    func response(to rejection: HTTPRejection) -> HTTPResponse {
      HTTPResponse(status: .badRequest, bytes: [])
    }
  }

  private final class Request: PendingRequest {
    let policy: RequestPolicy = RequestPolicy(isShort: true, maximumBodyBytes: 1_024)
    private let page: JSONValue?

    init(page: JSONValue?) { self.page = page }

    private var response: HTTPResponse {
      HTTPResponse(status: page == nil ? .notFound : .ok, bytes: page?.serialized() ?? [])
    }

    func timeout() -> RequestTimeout { .milliseconds(10_000) }

    func decideEarly(peer: PeerIdentity) -> EarlyDecision { .answer(response) }

    func respond(body: ByteBuffer, streamed: StreamedRequest?, peer: PeerIdentity) async
      -> HTTPResponse
    { response }
  }
}
