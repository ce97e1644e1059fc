import Foundation
import TestSupport
import Testing

@testable import ClusterHarness

/// `log revert` and `log serve` against a real server, as a user with a kubeconfig runs them.
@Suite(.needsRunner, .enabled(if: Command.exists("kubectl"), "needs kubectl"))
struct PastStateTests {
  /// A standalone server with the objects of `manifest`, and a shell with its kubeconfig.
  private struct Session {
    let folder: TemporaryDirectory
    let server: Standalone
    /// The revision after `manifest` was applied.
    private(set) var applied: String = ""

    init() async throws {
      folder = try TemporaryDirectory()
      server = try await Standalone.start(folder.path + "/data", options: ["--controllers", "all"])
      try manifest.write(toFile: folder.path + "/shop.yaml", atomically: true, encoding: .utf8)
      applied = try await value(
        """
        ln -s '\(try TaffrailBinary.path())' kubectl-taffrail
        kubectl apply --server-side -f shop.yaml >&2 || {
          kubectl wait crd --all --for condition=Established && kubectl apply --server-side -f shop.yaml
        } >&2
        kubectl wait -n shop pvc/data --for jsonpath={.status.phase}=Bound >&2
        kubectl wait -n shop deploy/web --for jsonpath={.status.replicas}=1 >&2
        uid=$(kubectl get -n shop wg w -o jsonpath={.metadata.uid})
        kubectl patch -n shop cm owned --type merge -o jsonpath={.metadata.resourceVersion} -p \
          '{"metadata":{"ownerReferences":[{"apiVersion":"example.com/v1","kind":"Widget",
            "name":"w","uid":"'$uid'"}]}}'
        """)
    }

    func start(_ script: String) throws -> ServerProcess {
      let path = ProcessInfo.processInfo.environment["PATH"] ?? ""
      return try ServerProcess(
        command: ["bash", "-ec", "cd \(folder.path)\n\(script)"],
        environment: [
          "KUBECONFIG": server.data + "/kubeconfig", "HOME": folder.path,
          "PATH": "\(folder.path):\(path)",
        ])
    }

    func run(_ script: String) async throws -> ProcessEnd { try await start(script).ended() }

    /// The last line that a successful script printed.
    func value(_ script: String) async throws -> String {
      let end = try await run(script)
      try #require(end.status == 0, "\(end)")
      return String(end.output.split(separator: "\n").last ?? "")
    }

    /// Writes `limited.conf` for a user who may edit namespace `shop` and read its history.
    func addLimitedUser() async throws {
      _ = try await value(
        """
        kubectl create sa limited
        for role in edit taffrail:history-reader; do
          kubectl create rolebinding -n shop $role --clusterrole $role --serviceaccount default:limited
        done
        cp $KUBECONFIG limited.conf
        token=$(kubectl create token limited)
        kubectl --kubeconfig limited.conf config set-credentials limited --token $token
        kubectl --kubeconfig limited.conf config set-context --current --user limited --namespace shop
        """)
    }

    /// Runs `log serve`, and `body` with the prefix that points a script at it.
    func serving(_ arguments: String, _ body: (_ prefix: String) async throws -> Void) async throws
    {
      let process = try start("exec kubectl taffrail log serve \(arguments)")
      try await process.printed("/kubeconfig\n")
      let line = try #require(process.output.split(separator: "\n").last)
      try await body("\(line)\n")
      try await process.stop().expect(status: 0)
      #expect(!FileManager.default.fileExists(atPath: String(line.drop { $0 != "/" })))
    }
  }

  @Test func revertRestoresADeletedNamespace() async throws {
    let session = try await Session()
    let revert = "kubectl taffrail log revert --to \(session.applied) -n shop"
    _ = try await session.value(
      """
      kubectl delete ns shop
      kubectl create service clusterip thief --clusterip 10.96.0.77 --tcp 80
      """)
    try await session.run("\(revert) --dry-run; kubectl get ns shop").expect(
      "create namespaces/shop", "create widgets/shop/w", "now belongs to services/default/thief",
      "retained volume disk", "replicasets (1)", "nothing was written", "NotFound")
    try await session.run("echo n | \(revert)").expect("[y/N]", "cancelled")
    try await session.run("\(revert) </dev/null").expect("pass --yes")
    try await session.run("echo y | \(revert)").expect(
      "deployments/shop/web created", "could not get cluster IP 10.96.0.77", status: 0)
    try await session.run(
      """
      kubectl wait -n shop pvc/data --for jsonpath={.status.phase}=Bound
      get() { kubectl get -n shop "$1" -o jsonpath="$2"; }
      echo $(get secret/token {.data.word}) $(get svc/web {.spec.ports[0].nodePort}) \
        $(get pvc/data {.spec.volumeName}) $(get sa/default {.imagePullSecrets[0].name})
      test $(get cm/owned {.metadata.ownerReferences[0].uid}) = $(get wg/w {.metadata.uid})
      \(revert) --yes
      sed 's/color: red/color: green/; /clusterIP/d' shop.yaml | kubectl apply --server-side -f -
      """
    ).expect("c2VzYW1l 30077 disk token", "Nothing to write", status: 0)

    // Undoing the deletion of a CRD or of a namespace that is still terminating.
    try await session.run(
      """
      undo() {
        revision=$(kubectl taffrail log list --object $1 --verb delete -o json | tail -n 1 |
          grep -o '"revision":[0-9]*' | head -n 1)
        kubectl taffrail log revert --yes ${revision#*:}
      }
      kubectl delete crd widgets.example.com
      undo crd/widgets.example.com
      kubectl patch -n shop cm settings -p '{"metadata":{"finalizers":["example.com/hold"]}}'
      kubectl delete ns shop --wait=false
      { undo ns/shop || echo failed; } | while read -r line; do
        echo "$line"
        if [[ $line == *waiting* ]]; then
          kubectl patch -n shop cm settings --type merge -p '{"metadata":{"finalizers":null}}'
        fi
      done
      kubectl get -n shop wg/w cm/settings -o name
      """
    ).expect(
      "widgets.example.com created\nwidgets/shop/w created", "namespaces/shop is terminating",
      "widget.example.com/w\nconfigmap/settings", status: 0)
  }

  @Test func revertStopsOnConflictsAndKeepsSecretsIntact() async throws {
    let session = try await Session()
    let patch = { (data: String) in
      "kubectl patch -n shop cm settings -p '{\"data\":{\(data)}}' "
        + "-o jsonpath='{.metadata.resourceVersion}{\"\\n\"}'"
    }
    let data = "kubectl get -n shop cm settings -o jsonpath={.data}"
    let revert = "kubectl taffrail log revert \(try await session.value(patch(#""color":"blue""#)))"
    try await session.run("\(patch(#""color":"pink","size":"9""#)); \(revert) --yes").expect(
      "a later write changed data.color", "nothing was written")
    // The object changes while the prompt is open.
    try await session.run(
      """
      { until test -s asked; do sleep 0.05; done; \(patch(#""color":"teal""#)) >&2; echo y; } |
        \(revert) --overwrite 2>asked
      """
    ).expect("data.color: pink → red", "data.color changed after the plan was made")
    // The field returns to its manager, whose next apply does not conflict.
    try await session.run(
      """
      \(revert) --overwrite --yes; \(data)
      sed 's/color: red/color: green/' shop.yaml | kubectl apply --server-side -f -
      """
    ).expect(#"{"color":"red","size":"9"}"#, status: 0)

    try await session.addLimitedUser()
    let before = try await session.value(
      "\(patch(#""size":"1""#)) >last; kubectl delete -n shop cm/settings secret/token; cat last")
    let limited = "kubectl taffrail log revert --kubeconfig limited.conf --to \(before) --yes -n"
    try await session.run("\(limited) shop").expect(
      "configmaps/shop/settings created", "secrets/shop/token: you may not read its past values",
      "1 object could not be restored")
    try await session.run("kubectl get -n shop secret token").expect("NotFound")
    try await session.run("\(limited) default").expect("forbidden")
    // A second run with more permissions does only the rest.
    try await session.run("kubectl taffrail log revert --to \(before) -n shop --yes").expect(
      "Writes:\n  create secrets/shop/token\n\n", status: 0)
  }

  @Test func serveShowsThePastToKubectl() async throws {
    let session = try await Session()
    try await session.addLimitedUser()
    _ = try await session.value(
      """
      kubectl delete -n shop cm/settings deploy/web secret/token crd/widgets.example.com
      echo sesame >passphrase
      kubectl taffrail backup past.backup --passphrase-file passphrase
      kubectl create -f - <<<'\(activeObjects)'
      kubectl wait crd/gears.example.com --for condition=Established
      kubectl create --raw /apis/example.com/v1/gears -f - \
        <<<'{"apiVersion":"example.com/v1","kind":"Gear","metadata":{"name":"g"}}'
      kubectl auth whoami --kubeconfig /dev/null --insecure-skip-tls-verify \
        --token abcdef.0123456789abcdef -s $(kubectl config view -o jsonpath={..server})
      """)
    let at = "--at \(session.applied)"
    let color = "kubectl get -n shop cm settings -o jsonpath={.data.color}"
    let word = "kubectl get -n shop secret token -o jsonpath={.data.word}"
    try await session.serving(at) { past in
      try await session.run(
        past + "\(color); stat -c %a $KUBECONFIG; kubectl describe -n shop deploy web\n"
          + "kubectl get -n shop wg,secrets; kubectl api-resources"
      ).expect("red600", "NewReplicaSet:   web-", "widget.example.com/w", "Opaque", status: 0)
      for (command, message) in [
        ("kubectl create configmap new", "read-only view of revision \(session.applied)"),
        ("kubectl delete -n shop deploy web", "read-only view"),
        ("kubectl get --raw /api/v1/namespaces/shop/pods/p/log", "needs a running node"),
        (word, "--show-secrets"),
        // The live cluster's administrator is a stranger here.
        (
          "kubectl get cm --kubeconfig data/kubeconfig --insecure-skip-tls-verify -s "
            + "$(kubectl config view -o jsonpath={..server})", "logged in"
        ),
      ] {
        try await session.run(past + command).expect(message)
      }
    }
    try await session.serving(at + " --kubeconfig limited.conf --show-secrets") { past in
      try await session.run(past + "\(color); kubectl get cm -A -o name | wc -l; \(word)").expect(
        "red3", "taffrail:history-secret-reader")
    }
    try await session.server.process.stop()
    for source in ["--data data/store", "--backup past.backup --passphrase-file passphrase"] {
      try await session.serving("\(at) \(source) --show-secrets") { past in
        try await session.run(past + "\(color); \(word)").expect("redc2VzYW1l", status: 0)
      }
    }
    // Nothing in the state makes the server call out or admit a client.
    try await session.serving("--data data/store --show-secrets") { past in
      try await session.run(
        past + """
          kubectl api-resources >/dev/null
          kubectl get gears.v1.example.com -o name
          kubectl get gears.v2.example.com || kubectl auth whoami --kubeconfig /dev/null \
            --insecure-skip-tls-verify --token abcdef.0123456789abcdef \
            -s $(kubectl config view -o jsonpath={..server})
          """
      ).expect("gear.example.com/g", "calls no webhook", "logged in")
    }
    try await session.run("kubectl taffrail log serve --backup past.backup --show-secrets").expect(
      "--passphrase-file")
  }

  @Test(.enabled(if: Command.exists("helm"), "needs helm"))
  func serveShowsThePastToHelm() async throws {
    let session = try await Session()
    let installed = try await session.value(
      """
      mkdir chart; printf 'apiVersion: v2\\nname: notes\\nversion: 1.2.3\\n' >chart/Chart.yaml
      helm install diary ./chart -n shop
      kubectl get -n shop secret -l owner=helm -o jsonpath={..resourceVersion} >last
      helm uninstall diary -n shop; cat last
      """)
    try await session.serving("--at \(installed) --show-secrets") { past in
      try await session.run(past + "helm list -A").expect("notes-1.2.3", "deployed", status: 0)
    }
  }
}

private let manifest: String = """
  ---
  {apiVersion: v1, kind: Namespace, metadata: {name: shop, labels: {team: a}}}
  ---
  apiVersion: apiextensions.k8s.io/v1
  kind: CustomResourceDefinition
  metadata: {name: widgets.example.com}
  spec:
    group: example.com
    scope: Namespaced
    names: {plural: widgets, kind: Widget, shortNames: [wg]}
    versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]
  ---
  apiVersion: v1
  kind: PersistentVolume
  metadata: {name: disk}
  spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], hostPath: {path: /none}}
  ---
  apiVersion: v1
  kind: List
  items:
  - {apiVersion: v1, kind: ConfigMap, metadata: {name: settings, namespace: shop}, data: {color: red}}
  - {apiVersion: v1, kind: ConfigMap, metadata: {name: owned, namespace: shop}}
  - {apiVersion: v1, kind: Secret, metadata: {name: token, namespace: shop}, data: {word: c2VzYW1l}}
  - apiVersion: v1
    kind: ServiceAccount
    metadata: {name: default, namespace: shop}
    imagePullSecrets: [{name: token}]
  - apiVersion: v1
    kind: Service
    metadata: {name: web, namespace: shop}
    spec:
      type: NodePort
      clusterIP: 10.96.0.77
      ports: [{port: 80, nodePort: 30077}]
      selector: {app: web}
  - apiVersion: v1
    kind: PersistentVolumeClaim
    metadata: {name: data, namespace: shop}
    spec: {storageClassName: "", accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web, namespace: shop}
    spec:
      selector: {matchLabels: {app: web}}
      template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, image: i}]}}
  - apiVersion: batch/v1
    kind: Job
    metadata: {name: import, namespace: shop}
    spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: i}]}}}
  ---
  {apiVersion: example.com/v1, kind: Widget, metadata: {name: w, namespace: shop}}
  """

/// An APIService and a conversion webhook whose Service does not exist, and a bootstrap token.
private let activeObjects: String = """
  apiVersion: apiextensions.k8s.io/v1
  kind: CustomResourceDefinition
  metadata: {name: gears.example.com}
  spec:
    group: example.com
    scope: Cluster
    names: {plural: gears, kind: Gear}
    versions:
    - {name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}
    - {name: v2, served: true, storage: false, schema: {openAPIV3Schema: {type: object}}}
    conversion:
      strategy: Webhook
      webhook: {conversionReviewVersions: [v1], clientConfig: {service: {namespace: shop, name: none}}}
  ---
  apiVersion: v1
  kind: Secret
  metadata: {name: bootstrap-token-abcdef, namespace: kube-system}
  type: bootstrap.kubernetes.io/token
  stringData: {token-id: abcdef, token-secret: 0123456789abcdef, usage-bootstrap-authentication: "true"}
  ---
  apiVersion: apiregistration.k8s.io/v1
  kind: APIService
  metadata: {name: v1.other.example.com}
  spec:
    {group: other.example.com, version: v1, groupPriorityMinimum: 1, versionPriority: 1,
     service: {namespace: shop, name: none}}
  """
