import Foundation
import TestSupport
import Testing

@testable import ContainerRuntime

@Suite struct HostCNITests {
  @Test func containerdUsesTheStandardDirectories() {
    var runtime = NodeRuntime.host(node: "n", home: "/var/lib/taffrail")
    runtime.hostCNI = HostCNI()
    for line in [
      #"bin_dir = "/opt/cni/bin""#, #"conf_dir = "/etc/cni/net.d""#,
      "netns_mounts_under_state_dir = false",
    ] {
      #expect(runtime.containerdConfiguration.contains(line))
    }
  }

  @Test(
    arguments: [
      (before: nil, after: nil, remains: nil), (before: "own", after: nil, remains: "own"),
      (before: nil, after: "add-on", remains: "add-on"),
    ] as [(before: String?, after: String?, remains: String?)])
  func onlyItsOwnCopyOfLoopbackIsRemoved(before: String?, after: String?, remains: String?) throws {
    let files = FileManager.default
    let directory = try TemporaryDirectory()
    defer { withExtendedLifetime(directory) {} }
    let root = directory.path
    try files.createDirectory(atPath: "\(root)/bin", withIntermediateDirectories: true)
    var cni = HostCNI()
    (cni.configurationDirectory, cni.pluginDirectory) = ("\(root)/net.d", "\(root)/bin")
    cni.packagedDirectory = root
    let (plugin, record) = ("\(root)/bin/loopback", "\(root)/record")
    try "packaged".write(toFile: "\(root)/loopback", atomically: false, encoding: .utf8)
    try before?.write(toFile: plugin, atomically: false, encoding: .utf8)
    for _ in 0..<2 { try cni.prepare(record: record) }
    #expect(try String(contentsOfFile: plugin, encoding: .utf8) == before ?? "packaged")
    #expect(before != nil || files.isExecutableFile(atPath: plugin))
    #expect(try files.contentsOfDirectory(atPath: cni.configurationDirectory) == [])
    try after?.write(toFile: plugin, atomically: false, encoding: .utf8)
    HostCNI.removeCopiedPlugin(record: record)
    #expect((try? String(contentsOfFile: plugin, encoding: .utf8)) == remains)
  }

  @Test func namespacesComeOnlyFromContainerdsOwnFields() {
    let paths = (1...3).map { "/var/run/netns/cni-0000000\($0)-0000-0000-0000-000000000000" }
    let records = #"""
      {"NetNSPath":"\#(paths[0])","IP":""} {"type":"network","path":"\#(paths[1])"}
      {"annotations":{"NetNSPath":"\#(paths[2])"}} {"env":["\"NetNSPath\":\"\#(paths[2])"]}
      {"NetNSPath":"/var/run/netns/cni-../../../../../../../../../../../../etc"}
      {"NetNSPath":"/var/run/netns/cni-
      """#
    #expect(SandboxNamespaces.paths(in: Data(records.utf8)) == Array(paths.prefix(2)))
  }

  @Test func aMissingPluginIsReportedInUpstreamsWords() {
    var status = Runtime_V1_RuntimeStatus()
    status.conditions = ["ContainerdHasNoDeprecationWarnings", "NetworkReady"].map { type in
      var condition = Runtime_V1_RuntimeCondition()
      (condition.type, condition.reason, condition.message) = (type, "NetworkPluginNotReady", "m")
      return condition
    }
    #expect(
      status.failure
        == "container runtime network not ready: NetworkReady=false reason:NetworkPluginNotReady "
        + "message:m")
    status.conditions[1].status = true
    #expect(status.failure == nil)
  }
}
