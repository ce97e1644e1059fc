import Crypto
import Foundation
import HTTPRelay
import NIOCore
import NIOHTTP1
import NIOPosix
import Outbound
import UserText

/// Sends signed requests to one S3 endpoint, with timeouts and retries. Follows no redirect.
public struct S3Connection: Sendable {
  struct Response: Sendable {
    var headers: HTTPHeaders
    var body: ByteBuffer

    var xml: XMLText { XMLText(String(buffer: body)) }
  }

  /// A request may take this long, plus the time for its data at `minimumBytesPerSecond`.
  private static let timeoutSeconds: Int = 8
  private static let minimumBytesPerSecond: Int = 64 << 10
  private static let maximumXMLBytes: Int = 8 << 20

  var retries: S3Retries = .brief
  /// Whether `backend` is the bucket's own host name, so that paths do not name the bucket.
  let isVirtualHost: Bool
  private let backend: Backend
  private let signature: SignatureV4

  /// - Parameters:
  ///   - host: With `isVirtualHost`, it begins with the bucket's name.
  ///   - caFile: The CA bundle that verifies the server; `nil` selects the system's.
  public init(
    host: String, port: Int, usesTLS: Bool, caFile: String?, region: String,
    credentials: S3Credentials, isVirtualHost: Bool = false, proxy: ProxyServer? = nil
  ) throws(S3Error) {
    signature = SignatureV4(credentials: credentials, region: region)
    var backend = Backend(
      host: host, port: port, tls: usesTLS ? try Self.tls(caFile: caFile) : nil)
    backend.proxy = proxy
    self.backend = backend
    self.isVirtualHost = isVirtualHost
  }

  /// - Parameters:
  ///   - action: Completes the phrase "cannot" in errors.
  ///   - responseBytes: The expected size of the response, if it is not XML.
  func send(_ request: S3Request, action: String, responseBytes: Int = 0) async throws -> Response {
    var request = request
    if request.method == "PUT" {
      // A bucket with Object Lock requires a checksum, and every S3 server accepts this one.
      request.headers["content-md5"] = Data(Insecure.MD5.hash(data: request.body))
        .base64EncodedString()
    }
    let start = ContinuousClock.now
    var attempt = 1
    while true {
      try Task.checkCancellation()
      let delay: Duration
      do {
        let response = try await exchange(request, action: action, responseBytes: responseBytes)
        retries.recordResponse()
        return response
      } catch {
        guard let next = retries.delay(after: error, attempt: attempt, elapsed: .now - start) else {
          throw error
        }
        delay = next
      }
      try await Task.sleep(for: delay)
      attempt += 1
    }
  }

  private func exchange(_ request: S3Request, action: String, responseBytes: Int)
    async throws(S3Error) -> Response
  {
    let route = backend.proxy.map { " through the proxy \($0.authority)" } ?? ""
    let context = "cannot \(action) at \(backend.authority)\(route)"
    var seconds =
      Self.timeoutSeconds + (request.body.count + responseBytes) / Self.minimumBytesPerSecond
    // A server may copy all parts of an upload before it responds.
    if request.method == "POST" { seconds += 300 }
    let status: UInt
    let response: Response
    do {
      let exchange = try await BackendExchange.begin(
        head(of: request), body: request.body.isEmpty ? .none : .bytes(.init(bytes: request.body)),
        to: backend, on: MultiThreadedEventLoopGroup.singleton.next(), connectTimeout: .seconds(4),
        timeout: .seconds(Int64(seconds)))
      let body = try await withTaskCancellationHandler {
        try await exchange.collect(limit: max(responseBytes, Self.maximumXMLBytes))
      } onCancel: {
        exchange.cancel()
      }
      status = exchange.head.status.code
      response = Response(headers: exchange.head.headers, body: body)
    } catch let error as ConnectionError where error.isCertificateError {
      throw S3Error("\(context): \(error.reason); check the endpoint and the CA file")
    } catch {
      throw S3Error(
        "\(context): \(Self.describe(error)); check the endpoint and the network",
        isTransient: true)
    }
    // A POST reports late errors in the body of a 200 response.
    guard (200..<300).contains(status),
      request.method != "POST" || !response.xml.hasElement("Error")
    else { throw S3Error(status: status, body: String(buffer: response.body), request: context) }
    return response
  }

  private func head(of request: S3Request) -> HTTPRequestHead {
    let isDefaultPort = backend.port == (backend.tls == nil ? 80 : 443)
    let host = Connector.authority(host: backend.host, port: isDefaultPort ? nil : backend.port)
    let time = Date.ISO8601FormatStyle(dateSeparator: .omitted, timeSeparator: .omitted).format(
      Date())
    var headers = HTTPHeaders(
      signature.headers(for: request, host: host, time: time).map { ($0.key, $0.value) })
    headers.add(name: "content-length", value: String(request.body.count))
    headers.add(name: "user-agent", value: "taffrail")
    let query = request.query.isEmpty ? "" : "?" + request.encodedQuery
    return HTTPRequestHead(
      version: .http1_1, method: HTTPMethod(rawValue: request.method),
      uri: request.encodedPath + query, headers: headers)
  }

  private static func describe(_ error: any Error) -> String {
    let connection = error as? ConnectionError
    return switch (error as? BackendError, connection?.cause) {
    case (.timeout, _), (_, .handshakeTimeout), (_, .dial(_, ETIMEDOUT)): "no response in time"
    case (.broken, _), (_, .closed): "the connection ended early"
    case (_, .lookup): "the name does not resolve"
    case (_, .dial(_, let code)): String(cString: strerror(code))
    default: connection?.reason ?? "\(error)"
    }
  }

  private static func tls(caFile: String?) throws(S3Error) -> TLSClient {
    do {
      let bundle = try caFile.map { try UserText.bytes(at: $0) }
      return TLSClient(context: try TLSClientContext(trust: bundle.map { .bundle($0) } ?? .system))
    } catch {
      throw S3Error(
        caFile.map { "cannot load the CA file \($0); it must exist and hold PEM certificates" }
          ?? "cannot load the system's CAs; install ca-certificates or name a CA file")
    }
  }
}
