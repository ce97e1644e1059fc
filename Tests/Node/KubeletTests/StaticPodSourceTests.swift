import Foundation
import KubernetesCore
import Testing

@testable import Kubelet
@testable import NodeSettings

final class StaticPodSourceTests {
  private let directory: String = TestFolder.folder()
  private let key: ObjectKey = ObjectKey(namespace: "default", name: "web-n1")
  private var source: StaticPodSource

  init() throws {
    source = StaticPodSource(path: directory, nodeName: "n1")
    try FileManager.default.createDirectory(
      atPath: "\(directory)/sub", withIntermediateDirectories: true)
  }

  deinit { TestFolder.remove(directory) }

  private func write(_ file: String = "web.yaml", container: String = "", spec: String = "") throws
  {
    let yaml = """
      apiVersion: v1
      kind: Pod
      metadata: {name: web, uid: ../x}
      spec:
        containers: [{name: c, image: i, \(container)}]
        \(spec)
      """
    try yaml.write(toFile: "\(directory)/\(file)", atomically: false, encoding: .utf8)
  }

  @Test(arguments: [
    ("hostname: a\n---\n", ""), ("<<: {hostname: b}\n  hostname: a", ""),
    ("hostname: b\n  hostname: a", "duplicate key"), ("hostname: !b a", "tag is ignored"),
    ("hostname: a\n---\nkind: Pod", "after the first YAML document"),
  ])
  func ignoredYAMLIsReportedAndThePodRuns(spec: String, warning: String) throws {
    try write(spec: spec)
    let (pods, errors) = source.read()
    #expect(pods[key]?.spec.hostname == "a")
    #expect(errors.map { $0.contains(warning) } == (warning.isEmpty ? [] : [true]))
  }

  @Test func bindsAndDefaultsAPod() throws {
    try write()
    try write(".web.yaml.swp")
    let (pods, errors) = source.read()
    let pod = try #require(pods[key], "\(errors)")
    #expect(errors.isEmpty)
    #expect(pod.metadata.uid.wholeMatch(of: /[0-9a-f]{32}/) != nil)
    #expect(pod.metadata.annotations["kubernetes.io/config.hash"] == pod.metadata.uid)
    #expect(pod.metadata.annotations["kubernetes.io/config.source"] == "file")
    #expect(
      [pod.spec.nodeName, pod.spec.restartPolicy, pod.status.phase] == ["n1", "Always", "Pending"])
    #expect(pod.spec.tolerations.map(\.effect) == ["NoExecute"])
    var single = StaticPodSource(path: "\(directory)/web.yaml", nodeName: "n1")
    #expect(single.read().pods == pods)
  }

  @Test(arguments: [
    ("", "", "BestEffort"), ("resources: {limits: {cpu: 1}}", "", "Burstable"),
    ("resources: {limits: {cpu: 1, memory: 1Gi}}", "", "Guaranteed"),
    ("", "resources: {limits: {cpu: 1, memory: 1Gi}}", "Guaranteed"),
  ])
  func computesTheQOSClass(container: String, spec: String, expected: String) throws {
    try write(container: container, spec: spec)
    #expect(source.read().pods[key]?.status.qosClass == expected)
  }

  @Test(arguments: [
    ("", "serviceAccount: a", "serviceaccounts"), ("", "imagePullSecrets: [{name: a}]", "secrets"),
    ("envFrom: [{configMapRef: {name: a}}]", "", "configmaps"),
    ("env: [{name: A, valueFrom: {secretKeyRef: {name: a, key: k}}}]", "", "secrets"),
    ("", "volumes: [{name: v, persistentVolumeClaim: {claimName: a}}]", "persistentvolumeclaims"),
    ("", "volumes: [{name: v, projected: {sources: [{configMap: {name: a}}]}}]", "configmaps"),
    ("", "restartPolicy: Often", "spec.restartPolicy"), ("", "hostNetwork: 3", "hostNetwork"),
    ("[", "", "yaml: "),
  ])
  func rejectsAManifest(container: String, spec: String, expected: String) throws {
    try write(container: container, spec: spec)
    let (pods, errors) = source.read()
    #expect(pods.isEmpty)
    #expect(errors.map { $0.contains(expected) } == [true], "\(errors)")
  }

  @Test func onlyAValidChangeReplacesAPod() throws {
    try write()
    let first = source.read().pods
    try write(spec: "unknown: 1 # comment")
    #expect(source.read().errors.count == 1)
    #expect(source.read().pods == first)
    try write(spec: "restartPolicy: Often")
    #expect(source.read().errors.count == 1)
    #expect(source.read().pods == first)
    try Data(count: DocumentFile.maximumBytes + 1).write(
      to: URL(fileURLWithPath: "\(directory)/web.yaml"))
    #expect(source.read().pods == first)
    try write(spec: "restartPolicy: Never")
    #expect(try #require(source.read().pods[key]).metadata.uid != first[key]?.metadata.uid)
    TestFolder.remove(directory)
    let (pods, errors) = source.read()
    #expect(pods.isEmpty && errors.isEmpty)
  }

  @Test func aDuplicateDoesNotReplaceAPod() throws {
    try write()
    let first = source.read().pods
    try write("copy.yaml")
    let (pods, errors) = source.read()
    #expect(pods == first)
    #expect(errors.map { $0.hasPrefix("\(directory)/copy.yaml: ") } == [true])
  }
}
