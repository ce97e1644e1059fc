import ClusterConfiguration
import KubernetesCore
import NIOCore
import Testing

@testable import ClusterDNS

/// Host entries, stub domains, upstream resolvers and IPv6 records.
struct DNSSettingsTests {
  private static func reverse(_ text: String) -> String {
    let nibbles = (IPAddress(text)?.bytes ?? []).flatMap { [$0 >> 4, $0 & 0xF] }
    return nibbles.reversed().map { String($0, radix: 16) }.joined(separator: ".") + ".ip6.arpa"
  }

  @Test(
    arguments: [
      ("six.demo.svc.cluster.local", .aaaa, "fd00:10:96::20"),
      ("six.demo.svc.cluster.local", .a, "10.96.0.20"),
      ("db.demo.svc.cluster.local", .aaaa, "fd00:10:244::5"),
      ("fd00-10-244--5.db.demo.svc.cluster.local", .aaaa, "fd00:10:244::5"),
      ("fd00-10-244--9.demo.pod.cluster.local", .aaaa, "fd00:10:244::9"),
      (reverse("fd00:10:96::20"), .ptr, "PTR six.demo.svc.cluster.local."),
      (reverse("fd00:10:244::5"), .ptr, "PTR fd00-10-244--5.db.demo.svc.cluster.local."),
      (reverse("fd00:10:244::6"), .ptr, "noSuchName"),
      (reverse("2001:db8::1"), .ptr, "elsewhere"),
      ("0.0.d.f.ip6.arpa", .ptr, "elsewhere"),
      ("Registry.example", .a, "192.0.2.9"),
      ("registry.example", .aaaa, "2001:db8::9"),
      ("registry.example", .txt, ""),
      ("a.registry.example", .a, "elsewhere"),
      ("9.2.0.192.in-addr.arpa", .ptr, "PTR registry.example."),
      (reverse("2001:db8::9"), .ptr, "PTR registry.example."),
    ] as [(String, DNSRecordType, String)])
  func theZoneHasBothFamiliesAndTheHostEntries(name: String, type: DNSRecordType, expected: String)
    throws
  {
    let addresses = #"{"clusterIP":"fd00:10:96::20","clusterIPs":["fd00:10:96::20","10.96.0.20"]}"#
    let known = KnownServices(
      services: [
        try KnownServices.service("six", addresses),
        try KnownServices.service("db", #"{"clusterIP":"None"}"#),
      ], slices: [try KnownServices.slice(of: "db", #"{"addresses":["fd00:10:244::5"]}"#)])
    let hosts = DNSSettings.hosts(
      parsing: "registry.example=192.0.2.9,registry.example=2001:db8::9")
    let zone = ClusterZone(
      domain: try #require(DNSName("cluster.local")), directory: known, serverAddress: "",
      podRange: "10.244.0.0/16,fd00:10:244::/56", hosts: try #require(hosts))
    let finding = zone.find(DNSQuestion(name: try #require(DNSName(name)), type: type))
    guard case .records(let records, _) = finding else {
      #expect("\(finding)" == expected)
      return
    }
    let shown = records.map { record in
      guard case .address(let bytes) = record.value else { return record.shown }
      return IPAddress(bytes: bytes)?.description ?? ""
    }
    #expect(shown.joined(separator: " ") == expected)
  }

  @Test(arguments: [
    ("example.com", "192.0.2.1 53"), ("corp.example", "192.0.2.2 53"),
    ("a.CORP.example", "192.0.2.2 53"), ("a.lab.corp.example", "2001:db8::3 5353"),
    ("notcorp.example", "192.0.2.1 53"), ("a.loop.example", ""),
  ])
  func theLongestStubDomainChoosesTheResolvers(name: String, expected: String) throws {
    var settings = ServerSettings()
    try settings.set("dns.upstreams", to: "10.96.0.10, 192.0.2.1")
    try settings.set(
      "dns.stubDomains",
      to: "corp.example=192.0.2.2,lab.corp.example.=[2001:db8::3]:5353,loop.example=192.0.2.11")
    let upstream = UpstreamResolvers(
      ClusterDNS.Configuration(
        address: "192.0.2.11", domain: "cluster.local", clusterIP: "10.96.0.10", podRange: "",
        settings: settings.network.dns))
    let chosen = upstream.resolvers(for: try #require(DNSName(name)))
    #expect(chosen.map { "\($0.ipAddress ?? "") \($0.port ?? 0)" }.joined() == expected)
  }
}
