import Foundation
import TestSupport
import Testing

@testable import ClusterHarness

/// Incidents that `log revert` recovers from, each in its own namespace of one server.
@Suite(.needsRunner, .enabled(if: Command.exists("kubectl"), "needs kubectl"))
struct RevertRecoveryTests {
  private struct Cluster {
    let directory: String
    let kubeconfig: String

    /// Runs a script with `namespace` as the default of its context.
    func run(in namespace: String, _ script: String) async throws -> ProcessEnd {
      let setUp = """
        mkdir -p \(directory)/\(namespace); cd \(directory)/\(namespace)
        export KUBECONFIG=$PWD/config
        if ! test -f config; then
          cp \(kubeconfig) config
          kubectl config set-context --current --namespace \(namespace) >/dev/null
          kubectl create ns \(namespace) >/dev/null
          until kubectl get sa/default storageclass/local-path &>/dev/null; do sleep 0.1; done
        fi
        now() {
          kubectl get --raw /apis/history.taffrail.dev/v1alpha1/moments/latest |
            grep -o '"revision": *"\\?[0-9]*' | head -n 1 | tr -dc 0-9
        }
        get() { kubectl get "$1" -o jsonpath="{$2}"; }
        gone() { while kubectl get "$1" &>/dev/null; do sleep 0.1; done; }
        revert() { "$TAFFRAIL" log revert --yes "$@"; }
        deletion() {
          "$TAFFRAIL" log list "$1" --verb delete -o json | grep -o '"revision":[0-9]*' |
            head -n 1 | tr -dc 0-9
        }

        """
      return try await ServerProcess(
        command: ["bash", "-ec", setUp + script],
        environment: [
          "HOME": directory, "TAFFRAIL": try TaffrailBinary.path(),
          "PATH": ProcessInfo.processInfo.environment["PATH"] ?? "",
        ]
      ).ended()
    }
  }

  private static let claimSpec: String =
    "{accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}"

  @Test func recoversFromIncidents() async throws {
    let directory = try TemporaryDirectory()
    let server = try await Standalone.start(
      directory.path + "/data", options: ["--controllers", "all"])
    let cluster = Cluster(directory: directory.path, kubeconfig: server.data + "/kubeconfig")
    let node = try ServerProcess(["kubelet", "--hollow", "1", "--kubeconfig", cluster.kubeconfig])
    try await node.printed("registered 1 hollow node")
    try await restoresGeneratedDataAndLeavesFinishedWork(cluster)
    try await savesClaims(cluster)
    try await predictsTheLossesOfARollout(cluster)
    try await selectsObjectsAndReplacesImmutableOnes(cluster)
    try await undoesAnUninstallAndRestartsStalePods(cluster)
    if Command.exists("helm") { try await undoesHelmRuns(cluster) }
    try await node.stop()
    try await server.process.stop()
  }

  private func restoresGeneratedDataAndLeavesFinishedWork(_ cluster: Cluster) async throws {
    try await cluster.run(
      in: "generated",
      """
      uid=$(kubectl create deployment app --image i -o jsonpath={.metadata.uid})
      kubectl create -f - <<EOF
      apiVersion: v1
      kind: Secret
      metadata:
        name: password
        ownerReferences: [{apiVersion: apps/v1, kind: Deployment, name: app, uid: $uid, controller: true}]
      stringData: {word: sesame}
      EOF
      kubectl delete deployment app; gone secret/password
      revert $(deletion deploy/app)
      test $(get secret/password .metadata.ownerReferences[0].uid) = $(get deploy/app .metadata.uid)
      kubectl run once --image i --restart Never -o jsonpath={.metadata.resourceVersion} >running
      kubectl wait pod/once --for jsonpath={.status.phase}=Succeeded \(Wait.flag)
      kubectl create clusterrolebinding generated --clusterrole view --serviceaccount generated:default
      now >finished
      kubectl delete ns generated
      revert --to $(cat running) -n generated; get secret/password .data.word
      kubectl get pod/once 2>&1 || true
      """
    ).expect(
      "pods/generated/once: had finished", "Everything else is restored.\nc2VzYW1l",
      #"pods "once" not found"#, status: 0)
    try await cluster.run(
      in: "generated",
      "kubectl delete clusterrolebinding generated; revert --to $(cat finished) -n generated"
    ).expect("clusterrolebindings/generated: was deleted", "could not be restored", status: 1)
    try await cluster.run(
      in: "generated", "revert clusterrolebinding/generated --to $(cat finished)"
    ).expect("clusterrolebindings/generated created", "Restored.", status: 0)
  }

  private func savesClaims(_ cluster: Cluster) async throws {
    try await cluster.run(
      in: "claims",
      """
      kubectl create -f - <<EOF
      apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: db}
      spec:
        persistentVolumeClaimRetentionPolicy: {whenDeleted: Delete}
        selector: {matchLabels: {app: db}}
        template: {metadata: {labels: {app: db}}, spec: {containers: [{name: c, image: i}]}}
        volumeClaimTemplates: [{metadata: {name: data}, spec: \(Self.claimSpec)}]
      EOF
      kubectl wait sts/db --for jsonpath={.status.readyReplicas}=1 \(Wait.flag)
      kubectl wait pvc/data-db-0 --for 'jsonpath={.metadata.ownerReferences[0].kind}=StatefulSet'
      volume=$(get pvc/data-db-0 .spec.volumeName) pod=$(get pod/db-0 .metadata.uid)
      state() {
        test $(get pvc/data-db-0 .spec.volumeName) = $volume
        echo $1 $(get pvc/data-db-0 .status.phase}{.metadata.deletionTimestamp) \
          $(get pv/$volume .spec.persistentVolumeReclaimPolicy)
      }
      kubectl delete pvc data-db-0 --wait=false
      revert $(deletion pvc/data-db-0); state saved:
      test $(get pod/db-0 .metadata.uid) = $pod
      kubectl patch pv/$volume -p 'spec: {persistentVolumeReclaimPolicy: Retain}'
      test $(get pvc/data-db-0 .metadata.ownerReferences[0].kind) = StatefulSet
      kubectl delete sts db; gone pvc/data-db-0
      revert $(deletion sts/db); state collected:
      """
    ).expect("saved: Bound Delete", "collected: Bound Retain", status: 0)
  }

  private func predictsTheLossesOfARollout(_ cluster: Cluster) async throws {
    try await cluster.run(
      in: "rollout",
      """
      kubectl create -f - <<EOF
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: web}
      spec:
        selector: {matchLabels: {app: web}}
        template:
          metadata: {labels: {app: web}}
          spec:
            containers: [{name: c, image: one}]
            volumes: [{name: cache, ephemeral: {volumeClaimTemplate: {spec: \(Self.claimSpec)}}}]
      EOF
      now >start
      kubectl set image deploy/web c=two; kubectl rollout status deploy/web \(Wait.flag)
      revert deploy/web --to $(cat start)
      """
    ).expect(
      "Volume data that will be lost:\n  persistentvolumeclaims/rollout/web-",
      "replicaset-controller deletes it", "--allow-data-loss", status: 1)
  }

  private func selectsObjectsAndReplacesImmutableOnes(_ cluster: Cluster) async throws {
    let modes = "echo modes: $(kubectl get cm a b -o jsonpath={..mode})"
    try await cluster.run(
      in: "select",
      """
      make() {
        for name in a b; do
          printf -- '---\\n{apiVersion: v1, kind: ConfigMap, immutable: true, data: {mode: %s},
            metadata: {name: %s, labels: {app: %s}}}\\n' $1 $name $name
        done
      }
      make good | kubectl create -f -; now >start
      make bad | kubectl replace --force -f -; get cm/b .metadata.resourceVersion >replaced
      revert --change $(cat replaced)
      """
    ).expect(
      "configmaps/select/a: data cannot change; --overwrite", "nothing was written", status: 1)
    try await cluster.run(in: "select", "revert --to $(cat start) -l app=a --overwrite; \(modes)")
      .expect("modes: good bad", status: 0)
    try await cluster.run(in: "select", "revert --change $(cat replaced) --overwrite; \(modes)")
      .expect("modes: good good", status: 0)
    for (arguments, message) in [
      ("--to 2999-01-01 -n select", "is in the future"), ("--to now -l ''", "--selector is empty"),
      ("--to now -l app=none", "no object in namespace select matches"),
      ("cm/none --to now", "is not in the history"), ("cm/a", "needs a time"),
    ] {
      try await cluster.run(in: "select", "! revert \(arguments)").expect(message, status: 0)
    }
  }

  private func undoesAnUninstallAndRestartsStalePods(_ cluster: Cluster) async throws {
    let last = #"$("$TAFFRAIL" log changes --tail 1 | awk 'END { print $1 }')"#
    try await cluster.run(
      in: "stale",
      """
      kubectl create configmap settings --from-literal MODE=good
      kubectl create deployment web --image i --dry-run=client -o yaml |
        sed 's/resources: {}/envFrom: [{configMapRef: {name: settings}}]/' | kubectl create -f -
      kubectl expose deploy/web --port 80
      until test -n "$(get endpoints/web ..addresses)"; do sleep 0.1; done
      kubectl delete service/web deploy/web; change=\(last)
      while test -n "$(kubectl get pods -o name)"; do sleep 0.1; done
      revert $change --dry-run; revert --change $change; kubectl rollout status deploy/web
      kubectl label nodes --all stale=yes; kubectl create priorityclass unused --value 1
      "$TAFFRAIL" log changes 2>&1 >/dev/null | tail -n 1
      """
    ).expect(
      "This is only part of change", "deployments/stale/web created", "\nRestored.\n",
      "kubectl label", status: 0)
    try await cluster.run(
      in: "stale",
      """
      kubectl patch configmap settings -p '{"data":{"MODE":"bad"}}'; change=\(last)
      kubectl delete pods --all --now
      until kubectl wait pods --all --for condition=Ready; do sleep 0.1; done
      revert --change $change; revert --change $change --restart; kubectl rollout status deploy/web
      echo again: $(revert --change $change --restart | tail -n 1)
      """
    ).expect(
      "holds a reverted value of configmaps/stale/settings in the environment",
      "The objects are restored, but the pods above need a restart.",
      "deployments/stale/web restarted",
      "again: Nothing to write.", status: 0)
    try await cluster.run(
      in: "stale",
      """
      kubectl label service/web note=1; change=\(last)
      kubectl annotate deploy/web note=1; related=\(last)
      kubectl delete configmap settings
      echo unrelated: $(revert --change $change --timeout 1s | tail -n 1)
      revert --change $related --timeout 1s
      """
    ).expect(
      "unrelated: Restored.", "cannot start again",
      "\nThe objects are restored, but the checks above fail", status: 0)
  }

  private func undoesHelmRuns(_ cluster: Cluster) async throws {
    try await cluster.run(
      in: "release",
      """
      mkdir -p chart/templates
      printf 'apiVersion: v2\\nname: web\\nversion: 1.0.0\\n' >chart/Chart.yaml
      cat >chart/templates/all.yaml <<'EOF'
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: settings}
      data: {mode: "{{ .Values.mode }}"}
      ---
      apiVersion: v1
      kind: Service
      metadata: {name: "web-{{ .Values.mode }}"}
      spec: {ports: [{port: 80}]}
      ---
      apiVersion: rbac.authorization.k8s.io/v1
      kind: ClusterRole
      metadata: {name: release}
      EOF
      state() { echo $1 $(get cm/settings .data.mode) $(kubectl get svc -o name) end; }
      helm install web chart --set mode=one; helm upgrade web chart --set mode=two
      revert --change $(get cm/settings .metadata.resourceVersion); state undone:
      helm get values web; helm upgrade web chart --set mode=three; state upgraded:
      before=$(now); helm uninstall web
      revert --to $before -n release; kubectl get clusterrole/release -o name
      helm upgrade web chart --set mode=four; state reinstalled:
      """
    ).expect(
      "undone: one service/web-one end", "mode: one", "upgraded: three service/web-three end",
      "clusterrole.rbac.authorization.k8s.io/release", "reinstalled: four service/web-four end",
      status: 0)
  }
}
