import Testing

@testable import ClusterConfiguration

/// The forms of YAML in `cluster.conf` and in the settings of a cluster of hosts.
struct YAMLShapeTests {
  private static func parse(_ yaml: String) throws -> ClusterConfiguration {
    try ClusterConfiguration.parse(yaml: yaml, path: "c")
  }

  @Test(arguments: [
    ("---\n", ""), ("", "\n---"), ("---\n---\n", "\n---\n# end\n---\n"), ("", "\n...\n"),
    ("%YAML 1.2\n---\n", ""), ("--- !!map\n", ""),
  ])
  func separatorsChangeNothing(before: String, after: String) throws {
    #expect(try Self.parse(before + validConfiguration + after) == Self.parse(validConfiguration))
    #expect(
      try ClusterSettings.parse(settings: before + "drills: true" + after, path: "")
        == ClusterSettings.parse(settings: "drills: true", path: ""))
  }

  @Test(arguments: [
    ("drills: yes", "drills: true"), ("allowPrivileged: Off", "allowPrivileged: false"),
    ("hollowNodes: 0x1F", "hollowNodes: 31"), ("hollowNodes: !!int '7'", "hollowNodes: 7"),
    ("quota: {objects: 1e4}", "quota: {objects: 10000}"),
    ("quota: {objects: 10_000}", "quota: {objects: 10000}"),
    (
      "<<: [{drills: true, hollowNodes: 1}, {drills: false}]\nhollowNodes: 2",
      "drills: true\nhollowNodes: 2"
    ),
    (#"dataFolder: "/it\'s""#, "dataFolder: /it's"), ("dataFolder: !!str ~", "dataFolder: '~'"),
    ("dataFolder: !!binary L2E=", "dataFolder: /a"), ("dataFolder: 1.10", "dataFolder: '1.10'"),
    ("dns: {hosts: {a.example: [fd00::]}}", "dns: {hosts: {a.example: ['fd00::']}}"),
    ("    labels: {on: 010, a: no}", "    labels: {'on': '010', a: 'no'}"),
  ])
  func equivalentSpellings(written: String, plain: String) throws {
    let expected = try Self.parse("\(validConfiguration)\n\(plain)")
    #expect(try Self.parse("\(validConfiguration)\n\(written)") == expected)
    #expect(try expected != Self.parse(validConfiguration))
  }

  @Test(arguments: [
    ("vxlanPort: 04000", "is read as 4000, but is 2048 in YAML"),
    ("clusterDomain: !env a", "a YAML tag is ignored"),
    ("podSecurity: {exemptUsers: ['a,b']}", "is read as several items"),
  ])
  func anAmbiguousValueIsAWarning(line: String, expected: String) throws {
    var warnings = try Self.parse("\(validConfiguration)\n\(line)").warnings
    _ = try ClusterSettings.parse(settings: line, path: "") { warnings.append($0) }
    #expect(warnings.map { $0.contains(expected) } == [true, true], "\(warnings)")
  }

  @Test(arguments: [
    ("---\ndrills: true", "c:20: found a second YAML document"),
    ("...\ndrills: true", "c:20: invalid YAML"), ("<<: {name: b}", "c:1: duplicate key name"),
    ("<<: 1", "c:19: invalid YAML: map merge"), ("drills: ~", "c:19: drills: has no value"),
    ("hollowNodes: 1.5", "c:19: hollowNodes"), ("dataFolder: *a", "c:19: invalid YAML"),
  ])
  func aLostValueIsAnError(line: String, expected: String) {
    let error = #expect(throws: ConfigurationError.self) {
      try Self.parse("\(validConfiguration)\n\(line)")
    }
    #expect(error?.description.hasPrefix(expected) == true, "\(error?.description ?? "")")
  }
}
