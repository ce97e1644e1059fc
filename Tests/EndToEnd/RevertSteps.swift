import ChildProcesses
import Foundation
import Testing

@testable import ClusterHarness

/// Recovers from the deletion of a namespace with nothing but a kubeconfig and kubectl.
enum NamespaceRevert {
  private static let definition: String = """
    apiVersion: apiextensions.k8s.io/v1
    kind: CustomResourceDefinition
    metadata: {name: gadgets.example.com}
    spec:
      group: example.com
      scope: Namespaced
      names: {plural: gadgets, kind: Gadget}
      versions:
      - name: v1
        served: true
        storage: true
        schema: {openAPIV3Schema: {type: object, properties: {teeth: {type: integer}}}}
    """
  private static let objects: String = """
    apiVersion: v1
    kind: List
    items:
    - {apiVersion: v1, kind: Namespace, metadata: {name: shop}}
    - {apiVersion: v1, kind: ConfigMap, metadata: {name: settings}, data: {COLOR: red}}
    - {apiVersion: example.com/v1, kind: Gadget, metadata: {name: gear}, teeth: 12}
    - apiVersion: apps/v1
      kind: Deployment
      metadata: {name: till}
      spec:
        replicas: 2
        selector: {matchLabels: {app: till}}
        template:
          metadata: {labels: {app: till}}
          spec:
            terminationGracePeriodSeconds: 1
            containers:
            - name: till
              image: taffrail/busybox:1
              command: [sleep, "3600"]
              envFrom: [{configMapRef: {name: settings}}]
    """

  static func run(_ cluster: TestCluster) throws {
    // Another machine: no cluster.conf and no data directory, only a kubeconfig and the plugin.
    let laptop = cluster.root + "/laptop"
    let files = FileManager.default
    try files.createDirectory(atPath: laptop, withIntermediateDirectories: true)
    try files.copyItem(atPath: cluster.home + "/kubeconfig", toPath: laptop + "/config")
    try files.createSymbolicLink(
      atPath: laptop + "/kubectl-taffrail", withDestinationPath: cluster.binary)
    let shell = Shell(
      environment: [
        "HOME": laptop, "TAFFRAIL_HOME": laptop + "/none", "KUBECONFIG": laptop + "/config",
        "PATH": laptop + ":" + (ProcessInfo.processInfo.environment["PATH"] ?? ""),
      ], directory: laptop)
    func kubectl(_ words: String, input: String? = nil) -> CommandResult {
      shell.run(
        ["kubectl"] + words.components(separatedBy: " "), input: input)
    }

    kubectl("apply -f -", input: definition).expect("created")
    kubectl("wait crd/gadgets.example.com --for condition=Established").expect()
    kubectl("apply -n shop -f -", input: objects).expect("gadget.example.com/gear created")
    kubectl("rollout status deployment/till -n shop").expect("successfully rolled out")
    let before = Date().formatted(Date.ISO8601FormatStyle(includingFractionalSeconds: true))
    kubectl("delete namespace shop --as mallory --as-group system:masters").expect("deleted")

    kubectl("taffrail log why namespace/shop").expect("kubernetes-admin as mallory", "delete")
    kubectl("taffrail log why deployment/till -n shop").expect("namespace-controller", "mallory")

    let printed = laptop + "/serve.txt"
    let server = try ChildProcess.start(
      ["kubectl", "taffrail", "log", "serve", "--at", before],
      .init(output: .appended(toFile: printed), environment: shell.environment, directory: laptop))
    defer { server.terminateAndWait() }
    let output = shell.until(["cat", printed]) { $0.output.hasSuffix("/kubeconfig\n") }.output
    let path = try #require(output.components(separatedBy: "export KUBECONFIG=").dropFirst().first)
    let past = "--kubeconfig \(path.dropLast()) -n shop"
    kubectl("describe deployment till \(past)").expect("2 available", "ScalingReplicaSet")
    kubectl("get pods \(past)").expect("till-", "Running")
    kubectl("get gadget gear -o jsonpath={.teeth} \(past)").expect("12")
    kubectl("scale deployment till --replicas 0 \(past)").expect("read-only", status: 1)

    kubectl("taffrail log revert --to \(before) -n shop", input: "y\n").expect(
      "create deployments/shop/till", "pods (2)", "gadgets/shop/gear created")
    kubectl("rollout status deployment/till -n shop").expect("successfully rolled out")
    kubectl("exec deployment/till -n shop -- env").expect("COLOR=red")
    kubectl("get gadget gear -n shop -o jsonpath={.teeth}").expect("12")
    kubectl("delete namespace/shop crd/gadgets.example.com").expect("deleted")
  }
}
