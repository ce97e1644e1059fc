import Foundation
import TestSupport
import Testing

@testable import ClusterHarness

/// Kubeconfigs, flags and redaction as a kubectl user meets them, against one real server.
@Suite(.needsRunner, .enabled(if: Command.exists("kubectl"), "needs kubectl"))
struct KubectlHabitsTests {
  private let home: ServerHome

  init() throws {
    home = try ServerHome(ids: [1])
    let text = try String(contentsOfFile: home.configuration, encoding: .utf8)
    try (text + "controllers: none\n").replacingOccurrences(of: "\n", with: "\r\n")
      .write(toFile: home.configuration, atomically: true, encoding: .utf16)
  }

  /// Runs a script beside `cluster.conf`, with the cluster's own kubeconfig in `KUBECONFIG`.
  private func run(_ script: String) async throws -> ProcessEnd {
    let prelude = """
      cd \(home.folder.path)
      taffrail() { '\(try TaffrailBinary.path())' "$@"; }
      """
    let variables = ["KUBECONFIG": home.home + "/kubeconfig", "HOME": home.folder.path]
    return try await ServerProcess(
      command: ["bash", "-ec", "\(prelude)\n\(script)"],
      environment: home.environment.merging(variables) { $1 }
    ).ended()
  }

  @Test func commandsBehaveAsKubectlDoes() async throws {
    let server = try home.start(1)
    defer { server.signal(SIGKILL) }
    try await server.printed("serving")
    try await home.client(1).untilReady(server)
    try await run(
      """
      kubectl config set-cluster test --server https://127.0.0.1:\(home.server(1).apiPort)
      kubectl create namespace hello
      kubectl create -n hello -o 'jsonpath={.metadata.resourceVersion}' -f - > revision <<'END'
      apiVersion: v1
      kind: Secret
      metadata:
        name: db
        annotations: {kapp.k14s.io/original: hunter2-old, meta.helm.sh/release-name: shop}
      stringData: {password: hunter2}
      END
      kubectl annotate -n hello secret db --overwrite kapp.k14s.io/original=hunter2-new
      """
    ).expect(status: 0)

    try await annotationsAreRedacted()
    try await run("taffrail log at now get secrets -nhello -oyaml").expect("name: db", status: 0)
    try await run("taffrail log list -Aojson --since yesterday").expect(
      "secrets/hello/db", status: 0)
    try await run("taffrail log list --since '9pm CST'").expect("CST is ambiguous", status: 64)
    try await aPluginAuthenticates()
    try await impersonationAppliesToTheLocalCluster()
  }

  private func annotationsAreRedacted() async throws {
    let end = try await run(
      """
      api=/apis/history.taffrail.dev/v1alpha1/namespaces/hello
      for source in --config=cluster.conf --kubeconfig=$KUBECONFIG; do
        taffrail log list secrets -n hello -o json $source
        taffrail log show $(cat revision) -o wide $source
        taffrail log diff $(cat revision) -n hello -o wide $source
        taffrail log blame secret/db -n hello $source
      done
      kubectl get --raw "$api/objects?resource=secrets&fields=metadata.annotations"
      """)
    end.expect("kapp.k14s.io/original", "release-name: shop", "(redacted old value)", status: 0)
    #expect(!end.output.contains("hunter2"))
    try await run("taffrail log blame secret/db -n hello --show-secrets").expect(
      "hunter2-new", status: 0)
  }

  private func aPluginAuthenticates() async throws {
    let end = try await run(
      """
      kubectl create serviceaccount sso
      kubectl create clusterrolebinding sso --clusterrole cluster-admin --serviceaccount default:sso
      version=client.authentication.k8s.io/v1
      token=$(kubectl create token sso)
      mkdir bin
      cat > bin/plugin <<END
      #!/bin/sh
      echo logging in >&2
      echo '{"kind": "ExecCredential", "apiVersion": "$version", "status": {"token": "$token"}}'
      END
      chmod +x bin/plugin
      cp $KUBECONFIG sso
      kubectl --kubeconfig sso config set-credentials sso --exec-command $PWD/bin/plugin \
        --exec-api-version $version --exec-interactive-mode IfAvailable
      kubectl --kubeconfig sso config set-context --current --user sso
      until kubectl auth can-i '*' '*' --as system:serviceaccount:default:sso; do sleep 0.1; done
      revision=$(kubectl create configmap undone -o 'jsonpath={.metadata.resourceVersion}')
      taffrail log revert $revision --yes --kubeconfig sso 2> errors
      echo "logins: $(grep -c 'logging in' errors)"
      taffrail log list configmap undone --verb delete
      """)
    end.expect("default:sso", "logins: 1\n", status: 0)
  }

  private func impersonationAppliesToTheLocalCluster() async throws {
    try await run("kubectl config set users.kubernetes-admin.act-as nobody").expect(status: 0)
    for command in [
      "log blame secret/db -n hello --show-secrets", "log revert $(cat revision) --yes",
      "backup stolen", "secrets status", "cluster status", "kubeconfig create --user a",
    ] {
      try await run("taffrail \(command)").expect("nobody", status: 1)
    }
    try await run("taffrail log list secrets -A --config cluster.conf").expect("db", status: 0)
  }
}
