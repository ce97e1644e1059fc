import Foundation
import JSONDocument
import TestSupport
import Testing

@testable import ClusterHarness

/// `log why` and `log changes` after real runs of kubectl and helm, with controllers and a node.
@Suite(.needsRunner, .enabled(if: Command.exists("kubectl"), "needs kubectl"))
struct CausesInWordsTests {
  private struct Shell {
    let directory: TemporaryDirectory
    let server: Standalone
    var kubeconfig: String { server.data + "/kubeconfig" }

    /// Runs a script that must succeed, in which `log` is `taffrail log`; returns its output.
    @discardableResult
    func run(_ script: String) async throws -> String {
      let prelude = "cd \(directory.path); log() { '\(try TaffrailBinary.path())' log \"$@\"; }"
      let end = try await ServerProcess(
        command: ["bash", "-ec", "\(prelude)\n\(script)"],
        environment: [
          "KUBECONFIG": kubeconfig, "HOME": directory.path,
          "PATH": ProcessInfo.processInfo.environment["PATH"] ?? "",
        ]
      ).ended()
      try #require(end.status == 0, "\(end)")
      return end.output
    }

    func expect(
      _ script: String, _ texts: String..., sourceLocation: SourceLocation = #_sourceLocation
    ) async throws {
      let output = try await run(script)
      for text in texts {
        #expect(output.contains(text), "\(script):\n\(output)", sourceLocation: sourceLocation)
      }
    }

    /// Each entry of `log changes` as its user, command and sorted objects.
    func entries(_ arguments: String) async throws -> [String] {
      try await run("log changes -o json \(arguments) 2>/dev/null").split(separator: "\n").map {
        let entry = try JSONValue(parsing: String($0))
        let objects = (entry["changes"]?.arrayValue ?? []).compactMap { $0["object"]?.stringValue }
        let names = Set(objects.compactMap { $0.split(separator: "/").last }).sorted()
        return "\(entry["user"]?.stringValue ?? ""), \(entry["command"]?.stringValue ?? ""): "
          + names.joined(separator: " ")
      }
    }
  }

  @Test func explainsFailuresAndListsRuns() async throws {
    let directory = try TemporaryDirectory()
    let server = try await Standalone.start(
      directory.path + "/data", options: ["--controllers", "all"])
    defer { server.process.signal(SIGKILL) }
    let shell = Shell(directory: directory, server: server)
    let node = try ServerProcess(["kubelet", "--hollow", "1", "--kubeconfig", shell.kubeconfig])
    defer { node.signal(SIGKILL) }
    try await node.printed("registered 1 hollow node")

    try await kubectlRuns(shell)
    if Command.exists("helm") { try await helmRuns(shell) }
    try await reasons(shell)
    try await evictions(shell)

    try await node.stop()
    let query = "log changes -A -o wide $source; log why cm/settings -n why $source"
    let remote = try await shell.run(query)
    #expect(!remote.contains("-controller") && !remote.contains("leases/"), "\(remote)")
    try await server.process.stop()
    // A data directory names no kubeconfig, so its command has a placeholder.
    let local = try await shell.run("source='--data \(server.store)'; \(query)")
    #expect(local.contains(" --context CONTEXT\n"), "\(local)")
    #expect(
      local.replacing(#/ --context CONTEXT\n *Replace CONTEXT [^\n]*/#, with: "")
        == remote.replacing(#/ --kubeconfig \S+ --context \S+/#, with: ""))
    try await shell.expect(
      "log why deploy/app -n why --data \(server.store)", "exceeded quota: pods", "deleted by")
  }

  private func kubectlRuns(_ shell: Shell) async throws {
    try await shell.run(
      """
      maps() { for name; do
        echo "{\\"apiVersion\\":\\"v1\\",\\"kind\\":\\"ConfigMap\\",\\"metadata\\":{\\"name\\":\\"$name\\"}}"
      done; }
      as() { kubectl -n runs --as $1 --as-group system:masters apply -f -; }
      kubectl create ns runs
      maps a b | as alice
      maps c d | as alice
      maps e f g | as bob & maps h i j | as system:serviceaccount:kube-system:ci
      wait $!
      """)
    let entries = try await shell.entries("-n runs")
    #expect(
      entries.prefix(3) == [
        "kubernetes-admin, kubectl create namespace: runs", "alice, kubectl apply: a b",
        "alice, kubectl apply: c d",
      ])
    #expect(
      entries.dropFirst(3).sorted() == [
        "bob, kubectl apply: e f g", "system:serviceaccount:kube-system:ci, kubectl apply: h i j",
      ])
    #expect(try await shell.entries("cm/d -n runs") == ["alice, kubectl apply: c d"])
    #expect(try await shell.entries("--user alice --tail 1") == ["alice, kubectl apply: c d"])
    #expect(try await shell.entries("--until 1h").isEmpty)
  }

  private func helmRuns(_ shell: Shell) async throws {
    try await shell.run(
      """
      mkdir -p chart/templates
      printf 'apiVersion: v2\\nname: web\\nversion: 1.0.0\\n' >chart/Chart.yaml
      kubectl create deployment web --image 'web:{{ .Values.tag }}' --dry-run=client -o yaml \
        >chart/templates/web.yaml
      printf 'apiVersion: v1\\nkind: ConfigMap\\nmetadata:\\n  name: hook\\n  annotations:
          helm.sh/hook: post-upgrade,pre-delete\\n' >chart/templates/hook.yaml
      helm install web chart -n charts --create-namespace --set tag=1
      helm upgrade web chart -n charts --set tag=2 --wait
      helm uninstall web -n charts
      """)
    let record = "sh.helm.release.v1.web"
    #expect(
      try await shell.entries("-n charts") == [
        "kubernetes-admin, helm install web: charts \(record).v1 web",
        "kubernetes-admin, helm upgrade web: hook \(record).v1 \(record).v2 web",
        "kubernetes-admin, helm uninstall web: hook \(record).v1 \(record).v2 web",
      ])
    try await shell.expect("log changes deploy -n charts", "containers[web].image web:1→web:2")
  }

  private func reasons(_ shell: Shell) async throws {
    let before = try await shell.run(
      """
      {
        kubectl create ns why
        k="kubectl -n why"
        until $k get sa default; do sleep 0.1; done
        $k run big --image app --overrides '{"spec":{"nodeSelector":{"disk":"none"}}}'
        $k wait pod/big --for condition=PodScheduled=false \(Wait.flag)
        $k create cm settings
        $k create quota pods --hard pods=1
        $k wait quota/pods --for jsonpath={.status.used.pods}=1 \(Wait.flag)
        $k create deployment app --image app --dry-run=client -o yaml |
          kubectl set env --local -f - -o json A=b |
          sed 's/"env":/"envFrom":[{"configMapRef":{"name":"settings"}}],"env":/' | $k create -f -
        $k wait deployment/app --for condition=ReplicaFailure \(Wait.flag)
        $k create sa reader
        $k create role reader --verb list --resource deployments
        $k create rolebinding reader --role reader --serviceaccount why:reader
        $k create rolebinding history --clusterrole taffrail:history-reader --serviceaccount why:reader
        cp $KUBECONFIG reader.conf
        kubectl --kubeconfig reader.conf config set-credentials reader --token $($k create token reader)
        kubectl --kubeconfig reader.conf config set-context --current --user reader --namespace why
      } >setup.log 2>&1 || { cat setup.log; false; }
      $k get rolebinding history -o jsonpath={.metadata.resourceVersion}
      $k --as bob --as-group system:masters delete cm settings >/dev/null
      """)
    try await shell.expect("log why pod/big -n why", "Unschedulable", "0/1 nodes are available")
    try await shell.expect(
      "log why deploy/app -n why", "exceeded quota: pods",
      "resourcequotas/why/pods: Quota: pods 1 of 1",
      "configmaps/why/settings: Missing: deleted by kubernetes-admin as bob")
    #expect(try await !shell.run("log why deploy/app -n why --at \(before)").contains("Missing"))
    let limited = try await shell.run("log why deploy/app --kubeconfig reader.conf")
    #expect(limited.contains("exceeded quota") && limited.contains("may not list configmaps"))
    #expect(!limited.contains("bob") && !limited.contains("Missing"), "\(limited)")
    let links = try await shell.run("log why deploy/app -n why -o json").split(separator: "\n")
      .map { try JSONValue(parsing: String($0)) }
    #expect(links.allSatisfy { $0["revision"] != nil && $0["user"] != nil })
    let missing = links.first?["reasons"]?.arrayValue?.first { $0["reason"] == "Missing" }
    #expect(missing?["origin"]?.arrayValue?.first?["user"] == "bob")
  }

  private func evictions(_ shell: Shell) async throws {
    try await shell.run(
      """
      kubectl -n runs run victim --image app
      kubectl -n runs wait pod/victim --for condition=Ready \(Wait.flag)
      kubectl drain hollow-1 --force --pod-selector run=victim
      """)
    let eviction = "evicted from hollow-1 through the Eviction API"
    try await shell.expect("log why pod/victim -n runs", "evict  pods/runs/victim: \(eviction)")
    try await shell.expect("log list -n runs --verb evict", eviction)
    try await shell.expect("log changes --tail 1", "kubectl drain", eviction, "unschedulable=true")
  }
}
