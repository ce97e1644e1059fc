import ClusterTools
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
        workers: workers, count: max(8, pods * 20), seconds: options.seconds, status: 200,
        request: request)
      report.add(part, name, result.latency.perSecond, "requests/s")
      meter.add(name, count: result.latency.count, to: &report, part: part)
    }
    let (json, protobuf, path) = ("application/json", LoadRequest.protobufType, objects.podsPath)
    let gzip = options.encoding.acceptsGzip
    let metadata = ";as=PartialObjectMetadataList;g=meta.k8s.io;v=v1"
    try await measure("get, protobuf", workers: workers) { [pods] in
      ClientEncoding(acceptsGzip: gzip).accepting(.get("\(path)/pod-\($0 % pods)"))
    }
    for (name, query, accept, acceptsGzip) in [
      ("full list, protobuf", "", protobuf, gzip),
      ("list at resourceVersion=0, protobuf", "?resourceVersion=0", protobuf, gzip),
      ("list at resourceVersion=0, JSON", "?resourceVersion=0", json, gzip),
      ("list by label, protobuf", "?labelSelector=shard%3D7", protobuf, gzip),
      ("full list with gzip, protobuf", "", protobuf, true),
      ("full list with gzip, JSON", "", json, true),
      ("metadata list, protobuf", "", protobuf + metadata, gzip),
      ("metadata list, JSON", "", json + metadata, gzip),
      ("Table, JSON", "", json + ";as=Table;g=meta.k8s.io;v=v1", gzip),
    ] {
      try await measure(name, workers: 4) { _ in
        LoadRequest(method: "GET", path: path + query, accept: accept, acceptsGzip: acceptsGzip)
      }
    }
    try await listsAfterUpdates(objects, connections, into: &report)
  }

  /// Times a list with empty caches. It must precede all other lists.
  func firstList(
    _ objects: BenchObjects, _ connections: LoadGenerator.Connections,
    into report: inout BenchReport
  ) async throws {
    report.add(part, "first full list, protobuf", try await timeList(objects, connections), "ms")
  }

  /// Times lists that each follow updates of 1% of the pods, spread over the list.
  private func listsAfterUpdates(
    _ objects: BenchObjects, _ connections: LoadGenerator.Connections,
    into report: inout BenchReport
  ) async throws {
    var (times, cpu): ([Double], [Double]) = ([], [])
    for round in 0..<9 {
      _ = try await connections.run(workers: 4, count: max(1, pods / 100), status: 200) {
        objects.patch($0 * 100 + round, of: pods)
      }
      let meter = CPUMeter(processes.joined())
      times.append(try await timeList(objects, connections))
      cpu.append(meter.serverSeconds * 1e6)
    }
    let name = "full list after 1% changed, protobuf"
    report.add(part, name, LatencySummary.median(times), "ms")
    report.add(part, "\(name): CPU of the servers", LatencySummary.median(cpu), "µs each")
  }

  /// Returns the milliseconds of one full list in protobuf.
  private func timeList(_ objects: BenchObjects, _ connections: LoadGenerator.Connections)
    async throws -> Double
  {
    try await connections.run(workers: 1, count: 1, status: 200) { _ in
      ClientEncoding(acceptsGzip: options.encoding.acceptsGzip).accepting(.get(objects.podsPath))
    }.latency.p50Milliseconds
  }

  /// Returns one server's rates relative to kube-apiserver's, if both ran.
  public static func targets(in report: BenchReport) -> [BenchTarget] {
    let minimums: [String: Double] = [
      "create, 32 clients": 4, "full list, protobuf": 5, "list at resourceVersion=0, protobuf": 3,
    ]
    return report.rows.compactMap { row in
      guard row.part == BenchReport.serverPart, let minimum = minimums[row.name],
        let peer = report.peer(for: row), peer > 0
      else { return nil }
      return BenchTarget(
        name: "\(row.name) / upstream", value: row.value / peer, bound: .atLeast(minimum))
    }
  }
}

extension LoadRequest {
  static let protobufType: String = "application/vnd.kubernetes.protobuf"
  static let protobufOrJSON: String = protobufType + ",application/json"

  /// Returns this JSON request with its body and its response in protobuf.
  func inProtobuf() throws -> LoadRequest {
    let bytes = try ProtobufEncoder().encode(JSONValue(parsing: body.readableBytesView))
    return LoadRequest(
      method: method, path: path, contentType: Self.protobufType, accept: Self.protobufType,
      body: ByteBuffer(bytes: bytes ?? []))
  }
}
