import ClusterDNS
import JSONDocument
import KubernetesCore
import PodNetwork
import Testing

@testable import Kubelet

/// What a pod is called, and whom it asks for the names of others.
struct PodNamesTests {
  static func configuration() -> KubeletConfiguration {
    KubeletConfiguration(
      nodeName: "worker-1", address: "172.29.66.11", kubeconfig: "", rootDirectory: "/",
      runtimeEndpoint: "", podRange: "10.244.1.0/24", clusterPodRange: "10.244.0.0/16",
      servingCertificate: "", servingKey: "", clientAuthority: "", clusterDNS: "10.96.0.10")
  }

  static let host = ResolverConfiguration(
    parsing: "nameserver 127.0.0.1\nnameserver 192.0.2.1\nsearch example.com .\noptions edns0")

  func pod(_ spec: String, name: String = "web-0") throws -> CoreV1.Pod {
    CoreV1.Pod(
      try JSONValue(
        parsing: #"{"metadata":{"name":"\#(name)","namespace":"demo"},"spec":{\#(spec)}}"#))
  }

  @Test(arguments: [
    ("", "web-0", "web-0"),
    (#""hostname":"a","subdomain":"db""#, "a", "a.db.demo.svc.cluster.local"),
    (
      #""subdomain":"db","setHostnameAsFQDN":true"#, "web-0.db.demo.svc.cluster.local",
      "web-0.db.demo.svc.cluster.local"
    ),
    (#""setHostnameAsFQDN":true"#, "web-0", "web-0"),
    (#""hostnameOverride":"x.example.com","subdomain":"db""#, "x.example.com", "x.example.com"),
    (#""hostNetwork":true,"subdomain":"db""#, "worker-1", "worker-1"),
  ])
  func namesAPod(spec: String, kernel: String, full: String) throws {
    let names = PodHostname(try pod(spec), configuration: Self.configuration())
    #expect(names.ofKernel == kernel && names.full == full)
    try names.check()
  }

  /// runc starts no sandbox that shares the node's names and wants another one.
  @Test func aPodInTheNodesNetworkNamesNothing() throws {
    func name(_ spec: JSONValue) -> String {
      ContainerSettings.sandbox(
        Sample.pod(spec), attempt: 0, configuration: Self.configuration()
      ).hostname
    }
    #expect(name(["hostNetwork": true]) == "")
    #expect(name([:]) == "web")
  }

  @Test func refusesAFullNameThatTheKernelCantHold() throws {
    let long = String(repeating: "a", count: 63) + "-b"
    let short = PodHostname(try pod("", name: long), configuration: Self.configuration())
    #expect(short.ofKernel == String(repeating: "a", count: 63))
    let full = PodHostname(
      try pod(#""subdomain":"db","setHostnameAsFQDN":true"#, name: long),
      configuration: Self.configuration())
    #expect(throws: PodError.self) { try full.check() }
  }

  @Test func writesHosts() throws {
    func text(_ spec: String) throws -> String {
      let pod = try pod(spec)
      return HostsFile.text(
        pod, names: PodHostname(pod, configuration: Self.configuration()), addresses: ["10.244.1.2"],
        machine: "127.0.0.1 localhost\n")
    }
    let aliases = #""hostAliases":[{"ip":"123.45.67.89","hostnames":["foo","bar"]}]"#
    let own = try text(#""subdomain":"db",\#(aliases)"#)
    #expect(own.hasPrefix("# Kubernetes-managed hosts file.\n127.0.0.1\tlocalhost\n"))
    #expect(own.contains("\n10.244.1.2\tweb-0.db.demo.svc.cluster.local\tweb-0\n"))
    #expect(own.hasSuffix("\n123.45.67.89\tfoo\tbar\n"))
    // A pod in the node's network has the node's file, to which its aliases may be added.
    let machine = "# Kubernetes-managed hosts file (host network).\n127.0.0.1 localhost\n"
    #expect(try text(#""hostNetwork":true"#) == machine)
    let added = try text(#""hostNetwork":true,\#(aliases)"#)
    #expect(added == machine + "\n# Entries added by HostAliases.\n123.45.67.89\tfoo\tbar\n")
  }

  @Test(arguments: [
    (
      "", "10.96.0.10",
      "demo.svc.cluster.local svc.cluster.local cluster.local example.com", "ndots:5"
    ),
    (
      #""dnsConfig":{"nameservers":["1.1.1.1","10.96.0.10"],"options":[{"name":"ndots","value":"2"},{"name":"edns0"}]}"#,
      "10.96.0.10 1.1.1.1",
      "demo.svc.cluster.local svc.cluster.local cluster.local example.com", "ndots:2 edns0"
    ),
    (
      #""dnsPolicy":"None","dnsConfig":{"nameservers":["1.1.1.1"],"searches":["a.b"]}"#, "1.1.1.1",
      "a.b", ""
    ),
    (
      #""dnsPolicy":"Default","dnsConfig":{"searches":["a.b"]}"#, "192.0.2.1", "example.com a.b",
      "edns0"
    ),
    (
      #""hostNetwork":true,"dnsPolicy":"ClusterFirstWithHostNet""#, "10.96.0.10",
      "demo.svc.cluster.local svc.cluster.local cluster.local example.com", "ndots:5"
    ),
  ])
  func choosesTheResolver(spec: String, servers: String, domains: String, options: String) throws {
    let found = PodResolver.configuration(try pod(spec), Self.configuration(), host: Self.host)
    #expect(found.nameServers.joined(separator: " ") == servers)
    #expect(found.searchDomains.joined(separator: " ") == domains)
    #expect(found.options.joined(separator: " ") == options)
  }

  @Test(arguments: [#""dnsPolicy":"Default""#, #""hostNetwork":true"#])
  func usesRoutableHostResolvers(spec: String) throws {
    let found = PodResolver.configuration(try pod(spec), Self.configuration(), host: Self.host)
    #expect(found.nameServers == ["192.0.2.1"] && found.searchDomains == ["example.com"])
  }
}
