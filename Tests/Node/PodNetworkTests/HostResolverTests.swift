import Testing

@testable import PodNetwork

@Suite struct HostResolverTests {
  private static let resolved = "/run/systemd/resolve/resolv.conf"
  private static let networkManager = "/run/NetworkManager/no-stub-resolv.conf"

  private func resolver(_ own: String, _ others: [String: String] = [:]) -> HostResolver {
    HostResolver { path in
      (path == "/etc/resolv.conf" ? own : others[path]).map(ResolverConfiguration.init(parsing:))
    }
  }

  @Test(arguments: ["nameserver 192.0.2.1", "nameserver 127.0.0.1\nnameserver 192.0.2.1", ""])
  func keepsFileThatIsNotOnlyLoopback(text: String) {
    let found = resolver(text, [Self.resolved: "nameserver 192.0.2.9"])
    #expect(found.path == "/etc/resolv.conf" && found.replacedServers == [] && found.warning == nil)
  }

  @Test(arguments: [("127.0.0.53", resolved), ("127.0.1.1", networkManager)])
  func replacesStubWithItsUpstreamFile(stub: String, path: String) {
    let found = resolver("nameserver \(stub)\nnameserver ::1", [path: "nameserver 192.0.2.9"])
    #expect(found.path == path && found.replacedServers == [stub] && found.warning == nil)
  }

  @Test func prefersFileWithRoutableServer() {
    let files = [
      Self.resolved: "nameserver 127.0.0.1", Self.networkManager: "nameserver 192.0.2.9",
    ]
    #expect(resolver("nameserver 127.0.0.53", files).path == Self.networkManager)
  }

  @Test func warnsIfNoUpstreamServerIsKnown() {
    #expect(resolver("nameserver 127.0.0.11").warning?.contains("(127.0.0.11)") == true)
    let offline = resolver("nameserver 127.0.0.53", [Self.resolved: ""])
    #expect(offline.path == Self.resolved && offline.warning != nil)
  }

  @Test func dropsRootSearchDomain() {
    #expect(ResolverConfiguration(parsing: "search .").searchDomains == [])
  }
}
