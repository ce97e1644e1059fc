import ClusterChecks
import ClusterReader
import ControllerManager
import JSONDocument
import KubernetesCore
import Testing

@testable import ClusterImport

@Suite struct HostAndChartTests {
  @Test func onlyServersGetTheServersToken() throws {
    var source = Source.k3s
    source.add(.nodes, "agent")
    source.addK3sServer(["--https-listen-port", "7443", "--tls-san", "*.example"])
    source.add(.nodes, "third", ["metadata": ["labels": ["node-role.kubernetes.io/etcd": "true"]]])
    let imported = try source.imported()
    let hosts = imported.hosts
    #expect(hosts.map(\.name) == ["server", "third", "agent"])
    #expect(
      hosts.map { $0.tokens(first: hosts[0]) } == [
        ["token", "worker-token"], ["token"], ["worker-token"],
      ])
    #expect(hosts[2].options(first: hosts[0]).contains("https://server:7443"))
    #expect(
      imported.reported("flags") == ["Node server, Node third: the certificate name *.example"])
    source.add(.nodes, "..")
    #expect(source.failure.contains("invalid name"))
  }

  @Test(arguments: [
    ("/static/charts/traefik-37.1.1+up37.tgz", true), ("/static/../api/v1/secrets", false),
    ("/api/v1/secrets", false), ("/static/%2e%2e/api", false),
  ])
  func onlyStaticChartsAreEmbedded(path: String, isEmbedded: Bool) throws {
    var source = Source.k3s
    source.add(
      .helmCharts, "kube-system/a",
      [
        "metadata": ["annotations": ["helmcharts.cattle.io/managed-by": "k3s"]],
        "spec": ["chart": .string("https://%{KUBERNETES_API}%" + path)],
      ])
    source.options.charts[path] = [1, 2, 3]
    let imported = try source.imported()
    #expect(
      HelmChart(imported["helmcharts/kube-system/a"] ?? [:]).content == (isEmbedded ? "AQID" : ""))
    #expect((imported.reported("missing-charts") == nil) == isEmbedded)
    #expect(
      imported.manifests["helm-controller.yaml"]?.contains(#"--controller-name, "k3s""#) == true)
  }

  @Test func aSourceWithoutAClassGetsNoProvisioner() throws {
    var source = Source()
    #expect(try source.imported().setting("controllers") == "-local-path")
    source.add(.storageClasses, "nfs")
    #expect(try source.imported().setting("controllers") == nil)
  }

  @Test func aRemovedVersionAndARuntimeClassAreFindings() throws {
    var source = Source()
    for version in ["v1", "v1beta1"] {
      source.cluster.served.insert(
        GroupVersionResource(group: "batch", version: version, resource: "cronjobs"))
      let entry: JSONValue = ["manager": "helm", "apiVersion": .string("batch/\(version)")]
      source.add(.cronJobs, "a/\(version)", ["metadata": ["managedFields": [entry]]])
      let applied: JSONValue = [
        "kubectl.kubernetes.io/last-applied-configuration": #"{"apiVersion": "batch/v1"}"#
      ]
      source.add(
        .cronJobs, "b/\(version)", ["metadata": ["managedFields": [entry], "annotations": applied]])
    }
    source.add(.pods, "a/gpu", ["spec": ["runtimeClassName": "nvidia"]])
    #expect(
      try source.imported().knownFindings.map(\.subject.description) == [
        "cronjobs/a/v1beta1", "runtimeclasses",
      ])
  }

  @Test func podSecurityPoliciesNeedNoFlag() throws {
    var source = Source()
    source.cluster.omissions = [
      Omission(
        resource: "podsecuritypolicies.policy", cause: .unsupported(version: "v1beta1", count: 1))
    ]
    #expect(try source.imported().reported("pod-security-policies") == [])
  }

  @Test(
    arguments: [
      ([], true), (["--provisioner-name", "cluster.local/own"], false),
      (["--provisioner-name=rancher.io/local-path"], true),
    ] as [(JSONValue, Bool)])
  func ranchersProvisionerCountsOnlyUnderItsName(arguments: JSONValue, isRun: Bool) {
    let containers: JSONValue = [["image": "rancher/local-path-provisioner:v1", "args": arguments]]
    #expect(
      RancherLocalPath.isRun(by: ["spec": ["template": ["spec": ["containers": containers]]]])
        == isRun)
  }
}
