import ArgumentParser
import ClusterConfiguration
import NodeSettings
import TestSupport
import Testing

@testable import Commands

/// Parses command lines in process, and checks the values that they give.
struct CommandLineTests {
  private func parse<Command: ParsableCommand>(_ line: String, as: Command.Type) throws -> Command {
    let words = Taffrail.separatingShortOptions(line.split(separator: " ").map(String.init))
    return try #require(try Taffrail.parseAsRoot(words) as? Command)
  }

  @Test(
    arguments: [
      ("server", "--id is required"), ("server --standalone", "requires --data"),
      ("server --standalone --data d --api 6443", "--api must be HOST:PORT"),
      ("server --id 1 --set drils=true", "did you mean drills?"),
      ("kubelet --hollow 1", "--kubeconfig is required"),
      ("kubelet --kubeconfig k --name n", "--root is required"),
      ("kubelet --kubeconfig k --hollow 1 --cluster-cidr x", "--cluster-cidr must be a range"),
      ("kubelet --kubeconfig k --hollow 1 --name-prefix Bad_", "gives invalid node names"),
      ("kubelet --kubeconfig k --hollow 1 --address foo", "--address must be"),
      ("init --trial", "require --restore"), ("init --disable dhcp", "--disable must be"),
      ("init --restore f --revision-margin 1", "--revision-margin must be"),
      ("backup restore", "./restore"), ("plan", "name the change"),
    ])
  func aUsageErrorNamesItsCause(line: String, cause: String) {
    let error = #expect(throws: (any Error).self) {
      try Taffrail.parseAsRoot(line.split(separator: " ").map(String.init))
    }
    #expect(error.map(Taffrail.exitCode) == .validationFailure)
    #expect(
      error.map(Taffrail.message)?.contains(cause) == true, "\(error.map(Taffrail.message) ?? "")")
  }

  @Test func kubeletFlagsOverrideTheSpecAndLeaveTheRest() throws {
    var spec = NodeSpec()
    (spec.name, spec.address, spec.kubeconfig, spec.port) = ("n", "192.0.2.1", "/k", 1)
    (spec.rootDirectory, spec.runtimeEndpoint, spec.servesDNS) = ("/r", "unix:///s", true)
    (spec.servingCertificate, spec.servingKey, spec.clientAuthority) = ("/c", "/key", "/ca")
    spec.network = NodeSpec.Network(cniDirectory: "/cni")
    spec.cluster.settings.clusterDomain = "corp.example"
    let directory = try TemporaryDirectory()
    let file = directory.path + "/node.json"
    try JSONFile.write(spec, to: file)
    #expect(try parse("kubelet --spec \(file)", as: KubeletCommand.self).node() == spec)
    let flags = "--port 10250 --max-pods 7 --cni-network other --cloud-provider external"
    (spec.port, spec.overrides.maximumPods) = (10_250, 7)
    spec.network?.name = "other"
    spec.cluster.settings.network.externalCloudProvider = true
    #expect(try parse("kubelet --spec \(file) \(flags)", as: KubeletCommand.self).node() == spec)
  }

  @Test func everySourceGivesAServerSpecThatFlagsOverride() throws {
    let directory = try TemporaryDirectory()
    let home = TaffrailHome(path: directory.path)
    let host = HostConfiguration(name: "one", address: "192.0.2.1", serverID: 1, runsNode: false)
    try JSONFile.write(host, to: home.hostFile)
    try JSONFile.write(
      ClusterView(settings: "leaseReads: true", servers: [host.server].compactMap { $0 }),
      to: home.clusterViewFile)
    let sources = [
      "--standalone --data \(home.path) --api 127.0.0.1:7", "--id 1 --config \(home.hostFile)",
      "--id 1 --config \(Repository.path("cluster.conf"))",
    ]
    let specs = try sources.map {
      try parse("server --set drills=true \($0)", as: ServerCommand.self).spec()
    }
    #expect(specs.allSatisfy { $0.cluster.settings.drills })
    #expect(specs.map(\.servers.count) == [0, 1, 3])
    #expect(specs.map(\.cluster.settings.leaseReads) == [false, true, false])
    #expect(specs.map(\.allowsAnonymousRequests) == [true, false, false])
    #expect(specs.map(\.tunnelsToPods) == [false, true, false])
    #expect(specs.map { $0.enrollment != nil } == [false, true, false])
    #expect(specs.prefix(2).map(\.apiAddress.description) == ["127.0.0.1:7", "192.0.2.1:6443"])
  }
}
