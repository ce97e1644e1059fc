import ClusterConfiguration
import Foundation
import TestSupport
import Testing

@testable import ClusterBackups
@testable import ClusterHarness
@testable import S3Client

/// The ways to reach a bucket, and the listings that hosted services may return.
@Suite(.needsRunner) struct BucketAccessTests {
  /// An HTTP proxy that prints each target and connects to its port on loopback.
  private static let proxy: String = """
    import select, socket, socketserver, sys
    class Tunnel(socketserver.StreamRequestHandler):
        def handle(self):
            target = self.rfile.readline().decode().split()[1]
            while self.rfile.readline().strip(): pass
            print(target, flush=True)
            server = socket.create_connection(("127.0.0.1", int(target.split(":")[1])))
            self.wfile.write(b"HTTP/1.1 200 OK\\r\\n\\r\\n")
            peer = {server: self.request, self.request: server}
            while data := (ready := select.select(peer, [], [])[0][0]).recv(65536):
                peer[ready].sendall(data)
    server = socketserver.ThreadingTCPServer(("127.0.0.1", int(sys.argv[1])), Tunnel)
    print("listening", flush=True)
    server.serve_forever()
    """

  /// An S3 listing of the keys in its arguments, with an empty page before each.
  private static let sparseListing: String = """
    import http.server, sys, urllib.parse
    class Bucket(http.server.BaseHTTPRequestHandler):
        def do_DELETE(self): self.respond("")
        def do_GET(self):
            query = dict(urllib.parse.parse_qsl(self.path.partition("?")[2]))
            keys = sorted(key for key in sys.argv[2:] if key.startswith(query["prefix"])
                          and key > query.get("start-after", ""))
            page = int(query.get("continuation-token", 0))
            text = "".join(f"<Contents><Key>{key}</Key><Size>1</Size></Contents>"
                           for key in keys[page // 2:][:page % 2])
            if page + 1 < 2 * len(keys):
                text += "<IsTruncated>true</IsTruncated>"
                text += f"<NextContinuationToken>{page + 1}</NextContinuationToken>"
            self.respond(f"<ListBucketResult>{text}</ListBucketResult>")
        def respond(self, text):
            self.send_response(200)
            self.send_header("Content-Length", len(text))
            self.end_headers()
            self.wfile.write(text.encode())
    server = http.server.HTTPServer(("127.0.0.1", int(sys.argv[1])), Bucket)
    print("listening", flush=True)
    server.serve_forever()
    """

  private func start(_ script: String, _ arguments: [String] = []) async throws -> (
    process: ServerProcess, port: Int
  ) {
    let port = try FreePorts.find(1)[0]
    let process = try ServerProcess(command: ["python3", "-c", script, String(port)] + arguments)
    try await process.printed("listening")
    return (process, port)
  }

  @Test(.needsS3Server) func aVirtualHostIsReachedThroughTheProxy() async throws {
    let folder = try TemporaryDirectory()
    let keys = try StandalonePKI.ensure(
      directory: folder.path + "/pki", hosts: ["backups.s3.test"], lifetimeSeconds: 3_600)
    let port = try FreePorts.find(1)[0]
    let server = try await S3Server(arguments: [
      "-s3.port.https=\(port)", "-s3.cert.file=\(keys.api.certificate)",
      "-s3.key.file=\(keys.api.key)", "-s3.domainName=s3.test",
    ])
    let proxy = try await start(Self.proxy)
    defer { proxy.process.signal(SIGKILL) }
    var settings = S3Settings()
    settings.location = S3Settings.Location("s3://backups/virtual")
    settings.endpoint = S3Settings.Endpoint("https://s3.test:\(port)")
    (settings.credentialsFile, settings.caFile) = (server.credentialsFile, keys.authority)
    settings.addressing = .virtual
    let bucket = try S3Bucket(settings, environment: ["HTTPS_PROXY": "127.0.0.1:\(proxy.port)"])
    try await bucket.put("a", [1, 2])
    #expect(try await bucket.list("").objects.map(\.key) == ["a"])
    try await proxy.process.printed("backups.s3.test:\(port)")

    settings.endpoint = S3Settings.Endpoint(server.endpoint)
    let error = #expect(throws: (any Error).self) { try S3Bucket(settings) }
    #expect(String(describing: error).contains("use path addressing"))
    settings.addressing = .path
    #expect(try await S3Bucket(settings).get("a", range: 0..<2) == [1, 2])
    try await server.stop()
    withExtendedLifetime(folder) {}
  }

  @Test func anEmptyPageEndsNoListing() async throws {
    let id = StreamID(parent: nil)
    let fulls = [5, 9].map { StreamObject(revision: $0, timeMilliseconds: $0 * 10_000) }
    let batches = [3, 7, 12].map {
      StreamObject(since: $0 - 2, revision: $0, timeMilliseconds: $0 * 10_000)
    }
    let server = try await start(Self.sparseListing, (fulls + batches).map { "\(id)/\($0.name)" })
    defer { server.process.signal(SIGKILL) }
    let credentials = try S3Credentials(
      variables: ["AWS_ACCESS_KEY_ID": "a", "AWS_SECRET_ACCESS_KEY": "b"], source: "")
    let connection = try S3Connection(
      host: "127.0.0.1", port: server.port, usesTLS: false, caFile: nil, region: "r",
      credentials: credentials)
    let stream = BackupStream(
      bucket: S3Bucket(connection: connection, name: "b", prefix: ""), id: id)
    #expect(try await stream.fullBackups().map(\.revision) == [5, 9])
    #expect(try await stream.newestBatch()?.revision == 12)
    #expect(try await stream.batches(after: 5).map(\.revision) == [12, 7])
    _ = try await stream.expire(retentionSeconds: 3_600)
    try await server.process.printed("DELETE /b/\(id)/\(batches[0].name)")
  }
}
