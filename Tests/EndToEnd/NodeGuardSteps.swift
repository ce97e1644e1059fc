import Foundation
import Testing

@testable import ClusterHarness

/// A kubelet serves resumed TLS sessions, and its errors hold no value of a Secret.
enum NodeGuards {
  private static let objects: String = """
    apiVersion: v1
    kind: Secret
    metadata: {name: guarded, namespace: demo}
    stringData: {WORD: /unmentionable}
    ---
    apiVersion: v1
    kind: Pod
    metadata: {name: guarded, namespace: demo}
    spec:
      restartPolicy: Never
      volumes: [{name: scratch, emptyDir: {}}]
      containers:
      - name: command
        image: taffrail/busybox:1
        envFrom: [secretRef: {name: guarded}]
        command: [$(WORD)]
      - name: path
        image: taffrail/busybox:1
        envFrom: [secretRef: {name: guarded}]
        volumeMounts: [{name: scratch, mountPath: /s, subPathExpr: $(WORD)}]
    """

  /// The kubelet closes each connection, so curl resumes its session for the second request.
  private static let twoRequests: String = """
    credential() {
      kubectl config view --raw --flatten -o jsonpath="{.users[0].user.client-$1-data}" | base64 -d
      echo
    }
    url=$(kubectl get node worker-1 -o jsonpath='https://{.status.addresses[0].address}:\
    {.status.daemonEndpoints.kubeletEndpoint.Port}/healthz')
    { credential certificate; credential key; } >"$0"
    curl -sk --noproxy '*' --cert "$0" -o /dev/null -o /dev/null -w '%{http_code} ' "$url" "$url"
    """

  static func run(_ cluster: TestCluster) throws {
    cluster.createDemoNamespace()
    cluster.shell.run(["bash", "-c", twoRequests, cluster.root + "/client.pem"]).expect("200 200")

    cluster.kubectl("apply", "-f", "-", input: objects).expect("pod/guarded created")
    let states = "jsonpath={.status.containerStatuses[*].state.*.message}"
    cluster.kubectlUntil("get", "pod", "guarded", "-n", "demo", "-o", states) {
      $0.output.contains("exec") && $0.output.contains("SubPath")
    }.expect("exec: \"[redacted]\"", "SubPath `[redacted]`")
    let described = cluster.kubectlUntil("describe", "pod", "guarded", "-n", "demo") {
      $0.output.components(separatedBy: "Warning").count > 2
    }
    // The control: the Events quote both errors.
    let events = described.output.components(separatedBy: "\nEvents:").dropFirst().joined()
    #expect(events.contains("exec: \"[redacted]\"") && events.contains("`[redacted]`"), "\(events)")
    #expect(!described.output.contains("unmentionable"), "\(described)")
    cluster.kubectl("delete", "pod,secret", "guarded", "-n", "demo").expect("deleted")
  }
}
