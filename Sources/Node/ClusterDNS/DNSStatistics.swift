import MetricFamilies

/// The measurements behind CoreDNS's `coredns_dns_*` metrics. Pure.
///
/// The labels are those of a Corefile with one server block, `.:53`. Clients cannot add series:
/// each label has a fixed set of values.
struct DNSStatistics: Sendable {
  /// The CoreDNS plugin that would have written a response.
  enum Plugin: String, Sendable { case kubernetes, forward }

  private struct Request: Hashable {
    var transport: DNSResponder.Transport
    /// 0 for the types that are reported as `other`.
    var type: UInt16
  }

  private struct Response: Hashable {
    var code: UInt16
    var plugin: Plugin
  }

  private struct Sizes {
    var requests: LatencyHistogram = LatencyHistogram(bounds: DNSStatistics.sizeBounds)
    var responses: LatencyHistogram = LatencyHistogram(bounds: DNSStatistics.sizeBounds)
  }

  private static let serverLabels: [(name: String, value: String)] = [
    ("server", "dns://:53"), ("view", ""), ("zone", "."),
  ]
  private static let sizeBounds: [Double] = [
    0, 100, 200, 300, 400, 511, 1023, 2047, 4095, 8291, 16e3, 32e3, 48e3, 64e3,
  ]
  private static let typeNames: [UInt16: String] = [
    1: "A", 2: "NS", 5: "CNAME", 6: "SOA", 12: "PTR", 15: "MX", 16: "TXT", 28: "AAAA", 33: "SRV",
    43: "DS", 46: "RRSIG", 47: "NSEC", 48: "DNSKEY", 50: "NSEC3", 64: "SVCB", 65: "HTTPS",
    251: "IXFR", 252: "AXFR", 255: "ANY",
  ]
  private static let codeNames: [UInt16: String] = [
    0: "NOERROR", 1: "FORMERR", 2: "SERVFAIL", 3: "NXDOMAIN", 4: "NOTIMP", 5: "REFUSED",
    16: "BADVERS",
  ]

  /// The usual series exist from the start, so that `rate` sees the first queries.
  private var requests: [Request: Int] = [Request(transport: .udp, type: 1): 0]
  private var responses: [Response: Int] = [Response(code: 0, plugin: .kubernetes): 0]
  private var sizes: [DNSResponder.Transport: Sizes] = [.udp: Sizes(), .tcp: Sizes()]
  private var signatureRequests: Int = 0
  private var duration: LatencyHistogram = LatencyHistogram(
    bounds: LatencyHistogram.exponentialBounds(from: 0.00025, factor: 2, count: 16))

  /// - Parameter response: The message that was sent.
  mutating func record(
    _ query: DNSQuery, bytes: Int, over transport: DNSResponder.Transport, response: [UInt8],
    plugin: Plugin, nanoseconds: Int64
  ) {
    let type = query.question?.type.rawValue ?? 0
    requests[
      Request(transport: transport, type: Self.typeNames[type] == nil ? 0 : type), default: 0] += 1
    // BADVERS does not fit into the header's four bits.
    let headerCode = UInt16(response.dropFirst(3).first ?? 0) & 0xF
    let isBadVersion = query.problem == .badVersion && headerCode == 0
    let code = isBadVersion ? DNSResponseCode.badVersion.rawValue : headerCode
    responses[Response(code: code, plugin: plugin), default: 0] += 1
    if query.edns?.wantsSignatures == true { signatureRequests += 1 }
    sizes[transport]?.requests.record(Double(bytes))
    sizes[transport]?.responses.record(Double(response.count))
    duration.record(nanoseconds: UInt64(clamping: nanoseconds))
  }

  var families: [MetricFamily] {
    var requestCounts = MetricFamily(
      "coredns_dns_requests_total", .counter, "DNS queries, by protocol and type.")
    for (request, count) in requests {
      let type = Self.typeNames[request.type] ?? "other"
      requestCounts.add(count, ["family": "1", "proto": "\(request.transport)", "type": type])
    }
    var responseCounts = MetricFamily(
      "coredns_dns_responses_total", .counter, "DNS responses, by response code.")
    for (response, count) in responses {
      let code = Self.codeNames[response.code] ?? "\(response.code)"
      responseCounts.add(count, ["plugin": response.plugin.rawValue, "rcode": code])
    }
    var requestSizes = MetricFamily("coredns_dns_request_size_bytes", .histogram, "Query size.")
    var responseSizes = MetricFamily(
      "coredns_dns_response_size_bytes", .histogram, "Response size.")
    for (transport, sizes) in sizes {
      requestSizes.add(sizes.requests, ["proto": "\(transport)"])
      responseSizes.add(sizes.responses, ["proto": "\(transport)"])
    }
    return [
      requestCounts, responseCounts, requestSizes, responseSizes,
      MetricFamily(
        "coredns_dns_do_requests_total", .counter, "DNS queries with the DO bit.",
        value: signatureRequests),
      MetricFamily(
        "coredns_dns_request_duration_seconds", "Time to respond to a query.", histogram: duration),
    ].map(Self.addingServerLabels)
  }

  private static func addingServerLabels(to family: MetricFamily) -> MetricFamily {
    let samples = family.samples.map { sample in
      var sample = sample
      sample.labels = serverLabels + sample.labels
      return sample
    }
    return MetricFamily(family.name, family.kind, family.help, samples)
  }
}
