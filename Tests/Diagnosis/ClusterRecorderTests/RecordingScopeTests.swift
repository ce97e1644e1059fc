import ClusterChecks
import ClusterReader
import JSONDocument
import KubernetesCore
import RecordedLog
import Testing

@testable import ClusterRecorder

struct RecordingScopeTests {
  private static let prefix: String =
    #"{"authority":"","gitVersion":"","minor":0,"namespace":"a","served":[],"server":"","withheld":"#

  @Test func oneNamespaceIsStoredAsInTheFirstRelease() throws {
    let stored = Array((Self.prefix + #"{"secrets":""}}"#).utf8)
    var cluster = try RecordedCluster(stored: stored)
    #expect(cluster.namespaces == ["a"])
    #expect(cluster.error(of: "secrets", in: "a") == "")
    cluster.namespaces = ["a"]
    #expect(try cluster.stored() == stored)
  }

  @Test func severalNamespacesHaveErrorsOfTheirOwn() throws {
    var cluster = RecordedCluster()
    cluster.namespaces = ["b", "a"]
    cluster.setError("", of: "secrets", in: nil)
    cluster.setError(nil, of: "secrets", in: "a")
    let stored = Self.prefix + #"{"secrets":""},"withheldByNamespace":{"a":{},"b":{"secrets":""}}}"#
    #expect(try RecordedCluster(stored: stored.utf8) == cluster)
    let errors = ["a", "b", nil].map { cluster.error(of: "secrets", in: $0) }
    #expect(errors == [nil, "", ""])
    cluster.setError(nil, of: "secrets", in: "b")
    #expect(cluster.withheld.isEmpty)
  }

  @Test func theChecksKnowOnlyTheRecordedNamespaces() {
    let coverage = Coverage(withheld: ["secrets"], namespaces: ["a", "b"])
    let known = ["a", "b", nil, "c", ""].map { coverage.includes("pods", throughout: $0) }
    #expect(known == [true, true, true, false, false])
    #expect(!coverage.includesSome(of: "secrets"))
  }

  @Test(arguments: [
    ("services", "services"), ("Deployment", "deployments.apps"),
    ("services.example.com", "services.example.com"), ("deployments.batch", ""),
  ])
  func anExclusionNamesOneResource(exclusion: String, name: String) {
    var custom = ListRequest.builtIn(.init(group: "example.com", resource: "services"))
    custom.isCustom = true
    let found = RecordingScope(namespaces: [], exclusions: [exclusion])
      .excluded(among: [custom, .builtIn(.services), .builtIn(.deployments)])
    #expect(found.names.joined() == name)
    #expect(found.unmatched.isEmpty != name.isEmpty)
  }

  @Test(arguments: [
    ("v1beta2", "assuredConcurrencyShares"), ("v1beta3", "nominalConcurrencyShares"),
  ])
  func aRecordedObjectReturnsToItsServedVersion(version: String, field: String) throws {
    var request = ListRequest.builtIn(
      .init(group: "flowcontrol.apiserver.k8s.io", resource: "prioritylevelconfigurations"))
    request.source.version = version
    var converter = ObjectConverter(request, minor: 26, keepsUnknownFields: true)
    var object: JSONValue = ["metadata": ["name": "a"]]
    object.set(7, at: "spec", "limited", field)
    let stored = converter.convert(object)
    let sent = converter.sourceForm(of: try #require(stored))
    #expect(sent["apiVersion"]?.stringValue == request.source.apiVersion)
    #expect(sent.at("spec", "limited", field) == 7)
  }
}
