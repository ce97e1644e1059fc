import Foundation
import TestSupport
import Testing

@testable import ClusterHarness

/// `log revert` against the real controllers, with a hollow node.
@Suite(.needsRunner, .enabled(if: Command.exists("kubectl"), "needs kubectl"))
struct RevertDataLossTests {
  private static let functions: String = """
    now() {
      kubectl get --raw /apis/history.taffrail.dev/v1alpha1/moments/latest |
        grep -o '"revision": *"\\?[0-9]*' | head -n 1 | tr -dc 0-9
    }
    scale() {
      kubectl patch sts/db -p "spec: {replicas: $1}" -o jsonpath={.metadata.resourceVersion}
      kubectl wait sts/db --for jsonpath={.status.readyReplicas}=$1 \(Wait.flag) >&2
    }
    gone() { while kubectl get "$1" >/dev/null 2>&1; do sleep 0.1; done; }
    claims() { echo claims: $(kubectl get pvc -o jsonpath={..metadata.name}) end; }
    revert() { "$TAFFRAIL" log revert --yes "$@"; }

    """
  private static let claim: String = """
    apiVersion: v1
    kind: PersistentVolumeClaim
    metadata: {name: data-db-1}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
    """
  private static let statefulSet: String = """
    apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: db}
    spec:
      podManagementPolicy: Parallel
      persistentVolumeClaimRetentionPolicy: {whenDeleted: Delete, whenScaled: Delete}
      selector: {matchLabels: {app: db}}
      template: {metadata: {labels: {app: db}}, spec: {containers: [{name: c, image: i}]}}
      volumeClaimTemplates:
      - metadata: {name: data}
        spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
    """

  @Test func keepsTheClaimsOfTheTargetAndAsksForTheOthers() async throws {
    let folder = try TemporaryDirectory()
    let server = try await Standalone.start(
      folder.path + "/data", options: ["--controllers", "all"])
    let kubeconfig = server.data + "/kubeconfig"
    let node = try ServerProcess(["kubelet", "--hollow", "1", "--kubeconfig", kubeconfig])
    func run(_ script: String) async throws -> ProcessEnd {
      try await ServerProcess(
        command: ["bash", "-ec", "cd \(folder.path)\n\(Self.functions)\(script)"],
        environment: [
          "KUBECONFIG": kubeconfig, "HOME": folder.path, "TAFFRAIL": try TaffrailBinary.path(),
          "PATH": ProcessInfo.processInfo.environment["PATH"] ?? "",
        ]
      ).ended()
    }
    try await node.printed("registered 1 hollow node")
    try await run(
      """
      until kubectl get sa/default storageclass/local-path >/dev/null 2>&1; do sleep 0.1; done
      kubectl create -f - <<<'\(Self.claim)'
      now >start
      kubectl create -f - <<<'\(Self.statefulSet)'
      scale 2 >two; scale 3 >three
      """
    ).expect(status: 0)

    try await run("revert $(cat three)").expect(
      "Volume data that will be lost:\n  persistentvolumeclaims/default/data-db-2",
      "pods/default/db-2: statefulsets/default/db scales down to 2", "persistentvolumes/pvc-",
      "nothing was written", "--allow-data-loss", status: 1)
    try await run("revert $(cat three) --allow-data-loss; gone pvc/data-db-2; claims").expect(
      "claims: data-db-0 data-db-1 end", status: 0)
    try await run(
      """
      revert $(cat two); kubectl get sts/db -o jsonpath={..whenScaled}; claims
      scale 2 >two
      kubectl wait pvc/data-db-1 --for 'jsonpath={.metadata.ownerReferences[0].kind}=StatefulSet'
      """
    ).expect(
      "data-db-1: existed at the target and is kept", "Deleteclaims: data-db-0 data-db-1 end",
      status: 0)

    let restore = "revert --to $(cat start) -n default"
    try await run(restore).expect(
      "lost:\n  persistentvolumeclaims/default/data-db-0", "nothing was written", status: 1)
    try await run(
      """
      \(restore) --allow-data-loss; gone pvc/data-db-0; gone pod/db-1; claims
      kubectl get pvc/data-db-1 -o jsonpath='{.metadata.ownerReferences}{.metadata.deletionTimestamp}'
      kubectl get pvc/data-db-1 -o jsonpath={.status.phase}
      """
    ).expect("orphaning its dependents", "claims: data-db-1 end\nBound", status: 0)
    try await node.stop()
    try await server.process.stop()
  }
}
