import JSONDocument

@testable import ClusterDNS

/// Some services and endpoints, and what a client is told about them.
struct KnownServices: ServiceDirectory {
  var services: [JSONValue] = []
  var slices: [JSONValue] = []

  func service(namespace: String, name: String) -> JSONValue? {
    services.first { $0.meta.namespace == namespace && $0.meta.name == name }
  }

  func hasServices(namespace: String) -> Bool {
    services.contains { $0.meta.namespace == namespace }
  }

  func services(clusterIP: String) -> [JSONValue] {
    services.filter { $0.at("spec", "clusterIP")?.stringValue == clusterIP }
  }

  func endpointSlices(namespace: String, service: String) -> [JSONValue] {
    slices.filter {
      $0.meta.namespace == namespace
        && $0.at("metadata", "labels", "kubernetes.io/service-name")?.stringValue == service
    }
  }

  func endpointSlices(address: String) -> [JSONValue] {
    slices.filter { slice in
      (slice["endpoints"]?.arrayValue ?? []).contains {
        $0["addresses"]?.arrayValue?.contains(.string(address)) ?? false
      }
    }
  }

  static func service(_ name: String, _ spec: String) throws -> JSONValue {
    try JSONValue(
      parsing: #"{"metadata":{"name":"\#(name)","namespace":"demo"},"spec":\#(spec)}"#)
  }

  static func slice(of service: String, _ endpoints: String) throws -> JSONValue {
    try JSONValue(
      parsing: """
        {"metadata":{"name":"\(service)-1","namespace":"demo",
                     "labels":{"kubernetes.io/service-name":"\(service)"}},
         "addressType":"IPv4","ports":[{"name":"http","port":8080,"protocol":"TCP"}],
         "endpoints":[\(endpoints)]}
        """)
  }

  static func example() throws -> KnownServices {
    KnownServices(
      services: [
        try service(
          "web",
          """
          {"type":"ClusterIP","clusterIP":"10.96.0.20","clusterIPs":["10.96.0.20"],
           "ports":[{"name":"http","port":80,"protocol":"TCP"},{"name":"dns","port":53,"protocol":"UDP"}]}
          """),
        try service("db", #"{"clusterIP":"None","ports":[{"name":"http","port":80}]}"#),
        try service("empty", #"{"clusterIP":"None"}"#),
        try service("shop", #"{"type":"ExternalName","externalName":"shop.example.com"}"#),
        try service(
          "inner", #"{"type":"ExternalName","externalName":"web.demo.svc.cluster.local"}"#),
        try service(
          "loop", #"{"type":"ExternalName","externalName":"loop.demo.svc.cluster.local"}"#),
        try service("number", #"{"type":"ExternalName","externalName":"192.0.2.1"}"#),
      ],
      slices: [
        try slice(
          of: "db",
          """
          {"addresses":["10.244.1.2"],"hostname":"db-0","conditions":{"ready":true}},
          {"addresses":["10.244.2.3"]},
          {"addresses":["10.244.2.4"],"hostname":"db-2","conditions":{"ready":false}}
          """)
      ])
  }

  static func zone() throws -> ClusterZone {
    guard let domain = DNSName("cluster.local") else { throw DNSReader.Malformed() }
    return ClusterZone(
      domain: domain, directory: try example(), serverAddress: "10.96.0.10",
      podRange: "10.244.0.0/16", searchDomains: ["corp.example", "."])
  }
}

extension DNSRecord {
  /// As `dig` shows it, without the name.
  var shown: String {
    switch value {
    case .address(let bytes): "A " + bytes.map { "\($0)" }.joined(separator: ".")
    case .canonicalName(let name): "CNAME \(name)"
    case .nameServer(let name): "NS \(name)"
    case .pointer(let name): "PTR \(name)"
    case .text(let texts): "TXT " + texts.joined(separator: " ")
    case .service(let priority, let weight, let port, let target):
      "SRV \(priority) \(weight) \(port) \(target)"
    case .authority(let authority): "SOA \(authority.primary) \(authority.minimumSeconds)"
    }
  }
}
