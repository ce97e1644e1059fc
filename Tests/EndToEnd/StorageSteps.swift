import Foundation
import TestSupport
import Testing

@testable import ClusterHarness

/// A StatefulSet keeps names and data; a volume follows its sources.
enum Storage {
  static let manifest = """
    apiVersion: v1
    kind: Namespace
    metadata: {name: storage}
    ---
    apiVersion: v1
    kind: ConfigMap
    metadata: {name: words, namespace: storage}
    data: {greeting: moin}
    ---
    apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: db, namespace: storage}
    spec:
      replicas: 1
      serviceName: db
      selector: {matchLabels: {app: db}}
      template:
        metadata: {labels: {app: db}}
        spec:
          terminationGracePeriodSeconds: 0
          securityContext: {runAsUser: 1000, fsGroup: 1001}
          containers:
          - name: db
            image: taffrail/busybox:1
            command: [sh, -c, "echo $HOSTNAME >> /data/starts; exec sleep 1000000"]
            env:
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            volumeMounts:
            - {name: data, mountPath: /data}
            - {name: words, mountPath: /words}
            - {name: words, mountPath: /greeting, subPath: greeting}
            - {name: scratch, mountPath: /own, subPathExpr: $(POD)}
            - {name: scratch, mountPath: /scratch}
          volumes:
          - {name: words, configMap: {name: words, defaultMode: 0440}}
          - {name: scratch, emptyDir: {medium: Memory, sizeLimit: 1Mi}}
      volumeClaimTemplates:
      - metadata: {name: data}
        spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}
    """

  static func run(_ cluster: TestCluster) throws {
    cluster.kubectl("apply", "-f", "-", input: manifest).expect("statefulset.apps/db created")
    cluster.kubectl("get", "storageclass").expect("local-path (default)", "WaitForFirstConsumer")
    ready(cluster)
    cluster.kubectl("get", "pvc", "-n", "storage").expect("data-db-0", "Bound", "local-path")
    func inside(_ command: String) -> CommandResult {
      cluster.kubectl("exec", "db-0", "-n", "storage", "--", "sh", "-c", command)
    }
    inside("cat /greeting; stat -c ' %a %g' -L /words/greeting; touch /own/x; ls /scratch/db-0")
      .expect("moin 440 1001", "x")
    let before = place(cluster)
    cluster.kubectl("delete", "pod", "db-0", "-n", "storage").expect("deleted")
    ready(cluster)
    #expect(place(cluster) == before, "the pod is where its data is")
    #expect(inside("cat /data/starts").output == "db-0\ndb-0\n")

    cluster.kubectl(
      "patch", "configmap", "words", "-n", "storage", "-p", #"{"data":{"greeting":"tach"}}"#
    ).expect("patched")
    cluster.kubectlUntil("exec", "db-0", "-n", "storage", "--", "cat", "/words/greeting") {
      $0.output == "tach"
    }.expect("tach")

    cluster.kubectl(
      "patch", "pvc", "data-db-0", "-n", "storage", "-p",
      #"{"spec":{"resources":{"requests":{"storage":"2Mi"}}}}"#
    ).expect("patched")
    cluster.kubectlUntil(
      "get", "pvc", "data-db-0", "-n", "storage", "-o", "jsonpath={.status.capacity.storage}"
    ) { $0.output == "2Mi" }.expect("2Mi")

    // The folder goes with its claim.
    let volume = cluster.kubectl(
      "get", "pvc", "data-db-0", "-n", "storage", "-o", "jsonpath={.spec.volumeName}"
    ).output
    let path = cluster.kubectl("get", "pv", volume, "-o", "jsonpath={.spec.local.path}").output
    #expect(FileManager.default.fileExists(atPath: path + "/starts"))
    let kubelet = URL(fileURLWithPath: path).deletingLastPathComponent().deletingLastPathComponent()
    volumesEndWithTheirPod(cluster, node: before, kubelet: kubelet.path)
    cluster.kubectl("delete", "namespace", "storage").expect("deleted")
    cluster.kubectlUntil("get", "pv", volume) { $0.status != 0 }.expect("NotFound", status: 1)
    _ = cluster.shell.until(["ls", path]) { $0.status != 0 }
    #expect(!FileManager.default.fileExists(atPath: path))
  }

  /// Of a pod that has ended only records stay.
  private static func volumesEndWithTheirPod(
    _ cluster: TestCluster, node: String, kubelet: String
  ) {
    let manifest = """
      apiVersion: v1
      kind: Pod
      metadata: {name: once, namespace: storage}
      spec:
        nodeName: \(node)
        restartPolicy: Never
        containers: [{name: c, image: "taffrail/busybox:1", command: ["true"]}]
      """
    cluster.kubectl("apply", "-f", "-", input: manifest).expect("pod/once created")
    let pod = cluster.kubectlUntil(
      "get", "pod", "once", "-n", "storage", "-o", "jsonpath={.status.phase} {.metadata.uid}"
    ) { $0.output.hasPrefix("Succeeded ") }.output
    let folder = "\(kubelet)/pods/\(pod.split(separator: " ").last ?? "")"
    _ = cluster.shell.until(["ls", "\(folder)/volumes"]) { $0.status != 0 }
    #expect(!FileManager.default.fileExists(atPath: "\(folder)/volumes"))
    #expect(FileManager.default.fileExists(atPath: folder))
    let running = cluster.kubectl(
      "get", "pod", "db-0", "-n", "storage", "-o", "jsonpath={.metadata.uid}"
    ).output
    #expect(FileManager.default.fileExists(atPath: "\(kubelet)/pods/\(running)/volumes"))
  }

  private static func ready(_ cluster: TestCluster) {
    cluster.kubectl(
      "rollout", "status", "statefulset/db", "-n", "storage", Wait.flag
    ).expect("partitioned roll out complete")
    cluster.kubectl(
      "wait", "--for=condition=Ready", "pod/db-0", "-n", "storage", Wait.flag
    ).expect("condition met")
  }

  private static func place(_ cluster: TestCluster) -> String {
    cluster.kubectl("get", "pod", "db-0", "-n", "storage", "-o", "jsonpath={.spec.nodeName}").output
  }
}
