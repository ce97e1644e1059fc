import JSONDocument
import KubernetesSchema
import NIOCore

extension APIBench {
  /// Measures reads in the representations that client-go and kubectl ask for.
  ///
  /// Rates are in requests, because the servers' encodings of one object differ in size.
  func encodings(
    _ objects: BenchObjects, _ connections: LoadGenerator.Connections,
    into report: inout BenchReport, progress: @escaping @Sendable (String) -> Void
  ) async throws {
    func measure(_ name: String, workers: Int, _ request: @escaping @Sendable (Int) -> LoadRequest)
      async throws
    {
      progress("\(part): \(name)")
      let meter = CPUMeter(processes.joined())
      let result = try await connections.run(
        workers: workers, count: max(8, pods * 20), seconds: 5, status: 200, request: request)
      report.add(part, name, result.latency.perSecond, "requests/s")
      meter.add(name, count: result.latency.count, to: &report, part: part)
    }
    let (json, protobuf, path) = ("application/json", LoadRequest.protobufType, objects.podsPath)
    let metadata = ";as=PartialObjectMetadataList;g=meta.k8s.io;v=v1"
    try await measure("get, protobuf", workers: workers) { [pods] in
      LoadRequest(method: "GET", path: "\(path)/pod-\($0 % pods)", accept: "\(protobuf),\(json)")
    }
    let first = try await connections.run(workers: 1, count: 1, status: 200) { _ in
      LoadRequest(method: "GET", path: path, accept: protobuf)
    }
    report.add(part, "first full list, protobuf", first.latency.p50Milliseconds, "ms")
    for (name, query, accept, acceptsGzip) in [
      ("full list, protobuf", "", protobuf, false),
      ("list at resourceVersion=0, protobuf", "?resourceVersion=0", protobuf, false),
      ("list at resourceVersion=0, JSON", "?resourceVersion=0", json, false),
      ("list by label, protobuf", "?labelSelector=shard%3D7", protobuf, false),
      ("full list with gzip, protobuf", "", protobuf, true),
      ("full list with gzip, JSON", "", json, true),
      ("metadata list, protobuf", "", protobuf + metadata, false),
      ("metadata list, JSON", "", json + metadata, false),
      ("Table, JSON", "", json + ";as=Table;g=meta.k8s.io;v=v1", false),
    ] {
      try await measure(name, workers: 4) { _ in
        LoadRequest(method: "GET", path: path + query, accept: accept, acceptsGzip: acceptsGzip)
      }
    }
  }
}

extension LoadRequest {
  static let protobufType: String = "application/vnd.kubernetes.protobuf"

  /// Returns this JSON request with its body and its response in protobuf.
  func inProtobuf() throws -> LoadRequest {
    let bytes = try ProtobufEncoder().encode(JSONValue(parsing: body.readableBytesView))
    return LoadRequest(
      method: method, path: path, contentType: Self.protobufType, accept: Self.protobufType,
      body: ByteBuffer(bytes: bytes ?? []))
  }
}
