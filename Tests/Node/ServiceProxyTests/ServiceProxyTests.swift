import ChildProcesses
import Foundation
import JSONDocument
import KubernetesCore
import TestSupport
import Testing

@testable import ServiceProxy

struct ServiceProxyTests {
  static func service(_ extra: String = "") throws -> JSONValue {
    try JSONValue(
      parsing: """
        {"metadata":{"name":"web","namespace":"demo"},
         "spec":{"clusterIP":"10.96.0.9","clusterIPs":["10.96.0.9"],\(extra)
                 "ports":[{"name":"http","port":80,"protocol":"TCP","nodePort":30080}]}}
        """)
  }

  static func slice(_ endpoints: String) throws -> JSONValue {
    try JSONValue(
      parsing: """
        {"addressType":"IPv4","metadata":{"namespace":"demo","name":"web-1",
          "labels":{"kubernetes.io/service-name":"web"}},
         "ports":[{"name":"http","port":8080,"protocol":"TCP"}],"endpoints":[\(endpoints)]}
        """)
  }

  static let two = """
    {"addresses":["10.244.2.3"],"nodeName":"worker-2","conditions":{"ready":true}},
    {"addresses":["10.244.1.2"],"nodeName":"worker-1","conditions":{"ready":true}}
    """

  func table(_ service: JSONValue, _ slices: [JSONValue]) -> ServiceTable {
    ServiceTable(services: [service], slices: slices, nodeName: "worker-1", family: .ipv4)
  }

  @Test func joinsServicesWithTheirEndpoints() throws {
    let port = try #require(table(try Self.service(), [try Self.slice(Self.two)]).ports.first)
    #expect(port.description == "demo/web:http")
    #expect(
      port.endpoints == [
        .init(address: "10.244.1.2", port: 8080, isLocal: true),
        .init(address: "10.244.2.3", port: 8080, isLocal: false),
      ])
    #expect(port.nodePort == 30080 && port.clusterIPs == ["10.96.0.9"])
  }

  @Test func prefersReadyEndpointsToTerminatingOnes() throws {
    let terminating =
      #"{"addresses":["10.244.1.7"],"conditions":{"ready":false,"serving":true,"terminating":true}}"#
    let dead = #"{"addresses":["10.244.1.8"],"conditions":{"ready":false,"serving":false}}"#
    func addresses(_ endpoints: String) throws -> [String] {
      table(try Self.service(), [try Self.slice(endpoints)]).ports[0].endpoints.map(\.address)
    }
    #expect(try addresses("\(terminating),\(dead)") == ["10.244.1.7"])
    #expect(try addresses("\(terminating),\(Self.two)") == ["10.244.1.2", "10.244.2.3"])
  }

  @Test func passesOverHeadlessExternalAndMalformedOnes() throws {
    for spec in [
      #"{"clusterIP":"None","ports":[{"port":80}]}"#,
      #"{"type":"ExternalName","externalName":"x","clusterIP":"10.96.0.9","ports":[{"port":80}]}"#,
      #"{"clusterIP":"10.96.0.9","ports":[{"port":0}]}"#,
      #"{"clusterIP":"10.96.0.9","ports":[{"port":80,"protocol":"TCP; flush ruleset"}]}"#,
    ] {
      let service = try JSONValue(parsing: #"{"metadata":{"name":"a"},"spec":\#(spec)}"#)
      #expect(table(service, []).ports.isEmpty)
    }
    let evil = try JSONValue(
      parsing: #"{"metadata":{"name":"a"},"spec":{"clusterIP":"1.2.3.4; x","ports":[{"port":1}]}}"#)
    #expect(table(evil, []).ports.isEmpty)
  }

  static func ruleset(_ ports: [ServiceTable.Port], family: IPFamily = .ipv4) -> Ruleset {
    // Both literals are valid ranges.
    let ranges = ["10.244.0.0/16", "10.244.1.0/24"].map { IPRange(family.fixture($0))! }
    var ruleset = Ruleset(.init(podRange: ranges[0], nodePodRange: ranges[1]))
    let services = Dictionary(grouping: ports) {
      ObjectKey(namespace: $0.namespace, name: $0.service)
    }
    for (service, ports) in services { ruleset.set(ports, of: service) }
    return ruleset
  }

  static var canRunRules: Bool {
    Privileges.canRoute && FileManager.default.isExecutableFile(atPath: "/usr/sbin/nft")
      && FileManager.default.isExecutableFile(atPath: "/usr/bin/unshare")
  }

  /// The output of `command` after these rules, with spaces between its lines.
  static func lines(_ rules: [String], then command: String) throws -> String {
    try print(rules, then: command).split(separator: "\n").joined(separator: " ")
  }

  /// What `nft` prints after it has taken these rules one after the other.
  static func print(_ rules: [String], options: String = "", then command: String? = nil)
    throws -> String
  {
    let folder = FileManager.default.temporaryDirectory.appendingPathComponent(
      "rules-\(UUID().uuidString)")
    try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: false)
    defer { try? FileManager.default.removeItem(at: folder) }
    var script = "set -e; "
    for (index, text) in rules.enumerated() {
      let file = folder.appendingPathComponent("\(index)")
      try text.write(to: file, atomically: true, encoding: .utf8)
      script += "/usr/sbin/nft -f \(file.path); "
    }
    let result = try ChildProcess.run(
      ["unshare", "-n", "sh", "-c", script + (command ?? "/usr/sbin/nft \(options) list ruleset")],
      joinsErrors: true)
    #expect(result.exit == .exited(0), "\(result.outputText)\n\(rules)")
    return result.outputText
  }

  @Test(.enabled(if: canRunRules, "needs root, /usr/sbin/nft and unshare: run tools/test as root"))
  func keepsClientsWhenOtherEndpointsChange() throws {
    func ports(_ endpoints: String) throws -> [ServiceTable.Port] {
      table(try Self.service(#""sessionAffinity":"ClientIP","#), [try Self.slice(endpoints)]).ports
    }
    var ruleset = Self.ruleset(try ports(Self.two))
    let before = ruleset.takeReplacement()
    ruleset.set(
      try ports(#"{"addresses":["10.244.1.2"]}"#), of: ObjectKey(namespace: "demo", name: "web"))
    let printed = try Self.print([
      before,
      "add element ip taffrail clients-10800/demo/web/http/tcp/10.244.1.2/8080 { 192.0.2.1 }",
      ruleset.takeUpdate(),
    ])
    #expect(printed.contains("192.0.2.1 expires") && !printed.contains("10.244.2.3"))
  }

  @Test func prefersEndpointsThatAreMeantForTheNode() throws {
    func endpoint(_ number: Int, _ hint: String) -> String {
      let hints = hint.isEmpty ? "" : #","hints":{"forNodes":[{"name":"\#(hint)"}]}"#
      return #"{"addresses":["10.244.1.\#(number)"]\#(hints)}"#
    }
    func count(_ hints: String...) throws -> Int {
      let endpoints = hints.enumerated().map { endpoint($0.offset, $0.element) }
      let slice = try Self.slice(endpoints.joined(separator: ","))
      return table(try Self.service(), [slice]).ports[0].endpoints.count
    }
    #expect(try count("worker-1", "worker-2") == 1)
    #expect(try count("worker-2", "worker-3") == 2, "none is for this node")
    #expect(try count("worker-1", "") == 2, "one is for nobody in particular")
  }

  @Test func prefersEndpointsThatAreMeantForTheZone() throws {
    func count(_ hints: String..., zone: String? = "a") throws -> Int {
      let endpoints = hints.enumerated().map {
        #"{"addresses":["10.244.1.\#($0.offset)"],"hints":{\#($0.element)}}"#
      }
      return ServiceTable(
        services: [try Self.service()], slices: [try Self.slice(endpoints.joined(separator: ","))],
        nodeName: "worker-1", zone: zone, family: .ipv4
      ).ports[0].endpoints.count
    }
    let (a, b) = (#""forZones":[{"name":"a"}]"#, #""forZones":[{"name":"b"}]"#)
    #expect(try count(a, a, b) == 2)
    #expect(try count(b, b) == 2, "none is for this zone")
    #expect(try count(a, "") == 2, "one is for nobody in particular")
    #expect(try count(a, b, zone: nil) == 2, "the node has no zone")
    let mine = #""forNodes":[{"name":"worker-1"}],"#
    let other = #""forNodes":[{"name":"worker-2"}],"#
    #expect(try count(mine + a, other + a, other + b) == 1, "the node comes first")
    #expect(try count(other + a, other + a, other + b) == 2, "then the zone")
  }

  @Test func theHeadlessLabelCountsOnlyOnEndpointSlices() throws {
    var (service, slice) = (try Self.service(), try Self.slice(Self.two))
    service.set("", at: "metadata", "labels", "service.kubernetes.io/headless")
    #expect(table(service, [slice]).ports.map(\.endpoints.count) == [2])
    slice.set("", at: "metadata", "labels", "service.kubernetes.io/headless")
    #expect(table(service, [slice]).ports.map(\.endpoints.count) == [0])
  }

  @Test(arguments: ["service-proxy-name"])
  func leavesServicesToOthers(label: String) throws {
    var service = try Self.service()
    service.set("other", at: "metadata", "labels", "service.kubernetes.io/" + label)
    #expect(table(service, [try Self.slice(Self.two)]).ports.isEmpty)
  }
}
