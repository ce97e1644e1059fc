import Foundation
import JSONDocument
import KubernetesClient
import KubernetesCore
import LogTools
import TestSupport
import Testing

@testable import ClusterHarness

/// `taffrail plan` with the real kubectl and helm. Each test has a namespace of its own.
@Suite(
  .needsRunner,
  .enabled(if: Command.exists("kubectl"), "needs kubectl"), SharedCluster<PlanCluster>())
struct PlanTests {
  private let cluster: PlanCluster

  init() throws { cluster = try #require(PlanCluster.current) }

  private func plan(_ arguments: String) async throws -> ProcessEnd {
    try await cluster.run("taffrail plan \(arguments)")
  }

  @Test func eachConsequenceIsReportedAndTheClusterStaysUntouched() async throws {
    try await cluster.createShop("shop", replicas: 2, minAvailable: 1)
    try await cluster.prepare(
      """
      kubectl -n shop create configmap settings --from-literal a=b
      kubectl -n shop run tool --image tool --overrides \
        '{"spec":{"volumes":[{"name":"v","configMap":{"name":"settings"}}]}}'
      kubectl -n shop wait pod/tool --for condition=Ready \(Wait.flag)
      """)
    let revision = try await cluster.history.moment(.latest).revision
    func plan(_ script: String) async throws -> ProcessEnd {
      try await self.plan("-n shop -- bash -ec '\(script)'")
    }
    try await plan("kubectl set image deploy/web app=app:2; kubectl rollout status deploy/web")
      .expect(
        "image app:1→app:2", "deployments/shop/web: rolled, 2 pods started", "Not simulated:",
        "Plan: harmless", status: 0)
    try await plan("kubectl set resources deploy/web --requests cpu=99").expect(
      "deployments/shop/web: 1 pod stays Pending: 0/3 nodes are available: 3 Insufficient cpu.\n",
      "the rollout does not complete", status: 2)
    try await plan("kubectl scale deploy/web --replicas 0").expect(
      "services/shop/web: left without endpoints", "scaled from 2 to 0 pods", status: 2)
    try await self.plan(
      "-n shop -o markdown --accept services/shop/web --accept denied --fail-on harm -- "
        + "kubectl delete service web"
    ).expect("**Accepted**\n\n- `services/shop/web: deleted", "`--accept denied`", status: 0)
    try await plan("kubectl delete configmap settings").expect(
      "pods/shop/tool: 1 pod cannot start again", status: 2)
    try await plan(
      """
      kubectl create quota q --hard pods=4
      kubectl wait quota/q --for jsonpath={.status.used.pods}=4 \(Wait.flag)
      kubectl scale deploy/web --replicas 5
      kubectl run extra --image a
      """
    ).expect(
      "deployments/shop/web: cannot create pods: exceeded quota",
      "pods/shop/extra: create is denied: exceeded quota", status: 2)
    try await plan("kubectl delete namespace shop").expect(
      "persistentvolumeclaims/shop/data-db-0: deleted; the data of volume", "is lost",
      "pods/shop/tool: deleted, and no controller replaces it", "services/shop/web: deleted",
      "configmaps/shop: 1 object deleted as well: settings", status: 2)

    var filter = LogFilter()
    filter.namespace = "shop"
    let page = try await cluster.history.changes(ChangeQuery(filter, after: revision))
    // The Events of the setup are written in the background.
    #expect(page.changes.map(\.event.objectName).filter { !$0.hasPrefix("events/") } == [])
  }

  @Test func aBlockedDrainIsStoppedAndReportedAsJSON() async throws {
    try await cluster.createShop("drain", replicas: 2, minAvailable: 2)
    let pods = try await cluster.client.list(
      .pods, namespace: "drain", options: .init(labelSelector: "app=web"))
    let node = CoreV1.Pod(try #require(pods.items.first)).spec.nodeName
    try await cluster.prepare("kubectl -n drain label pods -l app=web drained=yes")
    let end = try await plan(
      "-o json -- kubectl drain \(node) --ignore-daemonsets --pod-selector drained 2>drain.log")
    end.expect(status: 2)
    let report = try JSONValue(parsing: end.output)
    #expect(report["verdict"] == "harmful" && report["commandStopped"] == true)
    let finding = try #require(report["findings"]?[0])
    #expect(finding["type"] == "evictionBlocked" && finding["resource"] == "deployments.apps")
    #expect(finding["message"]?.stringValue?.contains("disruption budget web") == true)
    let real = try await cluster.client.get(.nodes, namespace: nil, name: node)
    #expect(CoreV1.Node(real).spec.unschedulable != true)
  }

  @Test func filesAreAppliedAsKubectlAppliesThem() async throws {
    try await cluster.prepare(
      """
      mkdir files
      manifest() {
        echo '# YAML
        {apiVersion: v1, kind: Namespace, metadata: {name: '$1'}}' > files/a.yaml
        echo '# YAML
        {apiVersion: apps/v1, kind: Deployment, metadata: {name: api}, spec: {selector:
          {matchLabels: {a: b}}, template: {metadata: {labels: {a: b}}, spec: {containers:
          [{name: app, image: app, env: [{name: KEPT, value: a}'"$2"']}]}}}}' > files/b.yml
      }
      manifest files ', {name: DROPPED, value: b}'
      echo 'not a manifest' > files/README.md
      taffrail plan -n files -f files > created.txt
      kubectl apply -n files -f files
      kubectl rollout status -n files deploy/api
      taffrail plan -nfiles -f files/a.yaml -f files/b.yml > same.txt
      manifest files
      """)
    try await cluster.run("cat created.txt same.txt").expect(
      "+ namespaces/files", "deployments/files/api: 1 pod started", "harmless (0 writes", status: 0)
    let removal = "~ deployments/files/api: -containers[app].env[DROPPED]\n"
    try await plan("-n files -- kubectl apply -f files").expect(removal, status: 0)
    try await cluster.run("iconv -t UTF-16 files/b.yml | taffrail plan -n files -f -")
      .expect(removal, "rolled", status: 0)
    try await cluster.run("sed s/image:/imag:/ files/b.yml | taffrail plan -n files -f -")
      .expect("unknown field", "Plan incomplete", status: 1)
    let typo = try await cluster.run(
      """
      kubectl -n files create secret generic key
      echo '{apiVersion: v1, kind: Secret, metadata: {name: key}, date: {a: c2VjcmV0}}' |
        taffrail plan -n files -f -
      """)
    typo.expect(#"invalid patch: unknown field "date""#, status: 1)
    #expect(!typo.output.contains("c2VjcmV0"))
  }

  @Test(.enabled(if: Command.exists("helm"), "needs helm"))
  func aHelmUpgradeThatWouldWaitForeverIsStopped() async throws {
    try await cluster.prepare(
      """
      mkdir -p chart/templates
      echo '{apiVersion: v2, name: chart, version: 1.0.0}' > chart/Chart.yaml
      kubectl create deployment app --image app --dry-run=client -o yaml |
        sed 's/resources: {}/resources: {requests: {cpu: "{{ .Values.cpu }}"}}/' \
        > chart/templates/app.yaml
      kubectl create secret generic app --from-literal password=PASSWORD --dry-run=client -o yaml |
        sed 's/password: .*/password: {{ .Values.password }}/' > chart/templates/secret.yaml
      helm install app chart -n helm --create-namespace --set cpu=1m,password=b2xkLW9sZA== --wait
      """)
    let end = try await cluster.run(
      """
      HELM_KUBECONTEXT=other taffrail plan -- \
        helm upgrade app chart -n helm --set cpu=99,password=bmV3LW5ldw== --wait
      """)
    end.expect(
      "deployments/helm/app: 1 pod stays Pending", "~ secrets/helm/app: data.password",
      "The command was stopped", status: 2)
    #expect(!end.output.contains("b2xkLW9sZA") && !end.output.contains("bmV3LW5ldw"))
    let secrets = try await cluster.client.list(.secrets, namespace: "helm", options: .init())
    #expect(secrets.items.map(\.meta.name) == ["app", "sh.helm.release.v1.app.v1"])
  }

  @Test func aWebhookIsNamedAndNotCalled() async throws {
    let webhook = try HeldPort(FreePorts.find(1)[0])
    try await cluster.prepare(
      """
      kubectl create namespace hooked
      kubectl create -f - <<E
      ---
      {apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingWebhookConfiguration,
       metadata: {name: mock}, webhooks: [{name: mock.example.com, sideEffects: None,
         admissionReviewVersions: [v1], timeoutSeconds: 1, objectSelector: {matchLabels: {a: hook}},
         clientConfig: {url: "https://127.0.0.1:\(webhook.port)/"},
         rules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [configmaps]}]}]}
      E
      echo '{apiVersion: v1, kind: ConfigMap, metadata: {name: a, labels: {a: hook}}}' > hooked.yaml
      """)
    try await plan("-n hooked -f hooked.yaml").expect("127.0.0.1:\(webhook.port)", status: 0)
    #expect(!webhook.hasPendingConnection)
    try await eventually("the cluster's own call") {
      _ = try await cluster.client.raw(
        method: "POST", path: "/api/v1/namespaces/hooked/configmaps?dryRun=All",
        body: Array(#"{"metadata":{"name":"a","labels":{"a":"hook"}}}"#.utf8))
      return webhook.hasPendingConnection
    }
  }

  @Test func aChangeIsNotHarmlessIfTheCallerCannotReadItsVolume() async throws {
    try await cluster.createShop("limited", replicas: 1, minAvailable: 0)
    try await cluster.prepare(
      """
      kubectl -n limited create serviceaccount user
      for role in edit taffrail:history-reader; do
        kubectl -n limited create rolebinding $role --clusterrole $role --serviceaccount limited:user
      done
      kubectl -n limited scale statefulset/db --replicas 0
      kubectl -n limited wait pod/db-0 --for delete \(Wait.flag)
      token=$(kubectl -n limited create token user)
      cp $KUBECONFIG limited.conf
      kubectl --kubeconfig limited.conf config set-credentials user --token $token
      kubectl --kubeconfig limited.conf config set-context --current --user user
      """)
    let limited = "--kubeconfig limited.conf -n limited -- kubectl"
    try await plan("\(limited) delete pvc data-db-0").expect(
      "its data may be lost", "Not readable with your permissions:", "cannot be ruled out",
      status: 2)
    try await plan("\(limited) create configmap a").expect("Plan: harmless", status: 0)
  }

  @Test(arguments: [
    ("", "either with -f FILE or with -- COMMAND"), ("--no-such-flag -- true", "Unknown option"),
    ("-o yaml -- true", "yaml"), ("--timeout soon -- true", "positive duration"),
    ("-f missing.yaml", "missing.yaml"), ("-f /dev/null", "no objects"),
    ("-- kubectl --context other get pods", "--context would point the command at a real cluster"),
    ("-- no-such-program", "command not found"), ("-- false", "false exited with status 1"),
    ("-- true", "true never contacted the fork"),
    ("--no-isolation -- true", "Warning: the command is not isolated"),
    ("--timeout 200ms -- sleep 600", "did not finish within 200ms"),
  ])
  func anErrorExitsWithOne(arguments: String, message: String) async throws {
    try await plan(arguments).expect(message, status: 1)
  }

  @Test func aScriptCannotReachTheClusterAndFindsItsContextInTheFork() async throws {
    try await cluster.prepare(
      """
      kubectl create namespace guarded
      kubectl -n guarded create configmap settings
      delete='kubectl -n guarded delete configmap settings'
      echo "KUBECONFIG=$KUBECONFIG $delete || true" > own.sh
      # No kubeconfig names this address, so only the probe can identify the server.
      server=$(kubectl config view -o jsonpath={..server} | sed s/127.0.0.1/localhost/)
      echo "$delete -s $server --insecure-skip-tls-verify" > other.sh
      echo "$delete --context $(kubectl config current-context)" > context.sh
      """)
    for script in ["own.sh", "other.sh"] {
      try await plan("-- sh \(script)").expect("tried to reach a real cluster", status: 1)
    }
    try await plan("-- sh context.sh").expect("- configmaps/guarded/settings", status: 0)
    _ = try await cluster.client.get(.configMaps, namespace: "guarded", name: "settings")
  }

  @Test func aSignalStopsTheCommandAndRemovesTheCredentials() async throws {
    let process = try cluster.start(
      "exec taffrail plan -- sh -c 'echo \"running $$ $KUBECONFIG .\"; exec sleep 600'")
    try await process.printed(" .\n")
    let line = try #require(process.output.split(separator: "\n").last).split(separator: " ")
    try await process.stop().expect("interrupted", status: 1)
    #expect(!FileManager.default.fileExists(atPath: "/proc/\(line[1])"))
    #expect(!FileManager.default.fileExists(atPath: String(line[2])))
  }

  @Test func aForkServesAWritablePastState() async throws {
    try await cluster.createShop("past", replicas: 2, minAvailable: 1)
    let revision = try await cluster.history.moment(.latest).revision
    try await cluster.prepare("kubectl -n past delete deploy/web")
    let fork = try cluster.start("exec taffrail fork --at \(revision) -n past")
    try await fork.printed("/kubeconfig\n")
    let export = try #require(fork.output.split(separator: "\n").last)
    try await cluster.run(
      """
      \(export)
      kubectl get --raw /api/v1/namespaces/past/services
      kubectl scale deploy/web --replicas 3
      kubectl wait deploy/web --for jsonpath={.status.readyReplicas}=3 \(Wait.flag)
      ! kubectl logs db-0
      """
    ).expect(#""metadata":{"resourceVersion":"\#(revision)"}"#, "needs a running node", status: 0)
    try await fork.stop().expect("Not simulated:", status: 0)
    #expect(!FileManager.default.fileExists(atPath: String(export.drop { $0 != "/" })))
    try await cluster.run("kubectl -n past get deploy/web").expect("NotFound", status: 1)
  }

  @Test func theBenchmarkReportsItsRatios() async throws {
    try await cluster.run("TMPDIR=$PWD taffrail bench plan --nodes 2 --workload 2x2 --rounds 1")
      .expect("list every resource once", "(plan of a rollout - rollout) / list", status: 0)
  }
}
