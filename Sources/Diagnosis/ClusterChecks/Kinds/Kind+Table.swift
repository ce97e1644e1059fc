extension Finding.Kind {
  /// The entry of each type, from which `Docs/reference/findings.md` is generated.
  package var definition: Definition {
    switch self {
    case .claimDeleted:
      Definition(
        scope: .change, severities: [.harm, .unknown, .warning, .info],
        meaning: """
          A claim is deleted. Its data is lost or retained, depending on the reclaim policy.
          """,
        remedy: "Keep the claim, or set its volume's reclaim policy to `Retain` first.",
        traits: [.blocksCompletionIfHarm, .restatedByRevert, .destroysData])
    case .volumeDeleted:
      Definition(
        scope: .change, severities: [.harm, .warning],
        meaning: "A PersistentVolume is deleted.",
        remedy: "Keep the volume, or back up its data first.",
        traits: [.blocksCompletionIfHarm, .restatedByRevert, .destroysData])
    case .dataLeftBehind:
      Definition(
        scope: .change, severities: [.harm, .warning],
        meaning: "A mount path moves to an empty claim, or loses its claim.",
        remedy: "Mount the former claim at that path, or copy the data first.",
        traits: [.impairsRunningPods])
    case .fieldsPruned:
      Definition(
        scope: .change, severities: [.harm],
        meaning: "A CRD's schema drops fields of stored objects.",
        remedy: "Keep the fields in the schema until the objects are migrated.",
        traits: [.destroysData])
    case .serviceWithoutEndpoints:
      Definition(
        scope: .state, severities: [.harm, .warning],
        meaning: "A Service has no ready endpoint.",
        remedy: "Match the selector and the target ports to the pods, and make a pod ready.",
        traits: [.outage, .endsWithRollout, .expectedDuringStartup, .blocksCompletionIfHarm])
    case .serviceDeleted:
      Definition(
        scope: .change, severities: [.harm, .unknown, .warning],
        meaning: """
          A Service with endpoints is deleted. It is a warning if nothing names or uses it and it is \
          not exposed.
          """,
        remedy: "Restore the Service, or move its clients first.",
        traits: [.refutedByReadiness, .restatedByRevert])
    case .serviceInterrupted:
      Definition(
        scope: .change, severities: [.harm, .warning],
        meaning: """
          A Service has no ready pod during the change. It is a warning if the workload always \
          has that gap: a single pod, or `Recreate` with a claim.
          """,
        remedy: "Keep the old pods serving until the new ones are ready.",
        traits: [.refutedByReadiness])
    case .siteLost:
      Definition(
        scope: .change, severities: [.harm],
        meaning: """
          A site's Ingress or route is removed, or a person scales its last workload to zero. Only \
          the [alerts](../operate/alerts.md) and the page report it.
          """,
        remedy: "Undo the change, unless it is intended.", traits: [])
    case .objectsDeleted:
      Definition(
        scope: .change, severities: [.harm, .warning],
        meaning: "Objects are deleted with their namespace, CRD or owner.",
        remedy: "Move or back up the objects that you still need.",
        traits: [.restatedByRevert])
    case .podsNotReplaced:
      Definition(
        scope: .change, severities: [.harm, .unknown, .warning],
        meaning: "Pods are deleted, and nothing replaces them.",
        remedy: "Keep their workload, or start its replacement first.",
        traits: [.observedPodFailure])
    case .denied:
      Definition(
        scope: .change, severities: [.harm, .warning],
        meaning: "Quota or admission denies your write or a controller's.",
        remedy: "Satisfy the policy, or raise the quota.",
        traits: [.observedPodFailure, .blocksCompletionIfHarm, .stallsFork])
    case .invalid:
      Definition(
        scope: .change, severities: [.harm, .unknown],
        meaning: "Validation rejects a write, or the cluster does not serve its API version.",
        remedy: "Correct the manifest.",
        traits: [])
    case .evictionBlocked:
      Definition(
        scope: .change, severities: [.harm],
        meaning: "A disruption budget keeps denying an eviction.",
        remedy: "Add a ready replica, or relax the budget.",
        traits: [.blocksCompletion])
    case .podsPending:
      Definition(
        scope: .change, severities: [.harm, .warning],
        meaning: "New pods stay Pending.",
        remedy: "Provide the capacity, volume or configuration that they wait for.",
        traits: [.observedPodFailure, .blocksCompletion, .stallsFork])
    case .podsNotReady:
      Definition(
        scope: .state, severities: [.harm, .warning],
        meaning: """
          A pod fails, as in a crash loop or with repeated OOM kills, or is not ready after five \
          minutes. Until then, waiting for a node is a warning if other pods serve or nodes autoscale.
          """,
        remedy: "Read the pods' Events and logs.",
        traits: [.symptom, .endsWithRollout, .blocksCompletion, .stallsFork])
    case .rolloutIncomplete:
      Definition(
        scope: .change, severities: [.harm, .unknown, .warning],
        meaning: "A rollout does not complete.",
        remedy: "Resolve the workload's other findings, or change its update strategy.",
        traits: [.blocksCompletion, .stallsFork])
    case .jobFailed:
      Definition(
        scope: .state, severities: [.harm, .warning],
        meaning: """
          A Job has failed. It is harm for a CronJob that is stuck, fails twice in a row or has \
          never succeeded.
          """,
        remedy: "Read the logs of its pods, and run it again.",
        traits: [.symptom])
    case .scheduleStalled:
      Definition(
        scope: .state, severities: [.harm, .warning],
        meaning: """
          A CronJob starts no Jobs: a clock jump has left its last schedule time or its creation \
          in the future, or a run is ten minutes overdue. With `startingDeadlineSeconds`, two \
          missed runs are a warning.
          """,
        remedy: """
          After a clock jump, correct the clock, run the `kubectl patch` that `check` prints, and \
          delete the Jobs with a future creation time. Otherwise read the CronJob's Events.
          """,
        traits: [.impairsRunningPods, .repeatsStatus, .causedByTime])
    case .referenceMissing:
      Definition(
        scope: .state, severities: [.harm, .unknown, .warning, .info],
        meaning: """
          A pod needs a ConfigMap, Secret, key, claim or class that does not exist. In an \
          import, also a chart or an object that is left out. Also a policy without an enforcer.
          """,
        remedy: "Create the object or key, or correct the reference.",
        traits: [], aliases: ["Missing", "MissingKey"])
    case .podRejected:
      Definition(
        scope: .state, severities: [.harm, .unknown, .warning],
        meaning: "Admission would reject a workload's next pod, or a claim that it needs.",
        remedy: "Change the template, or the policy or quota that rejects it.",
        traits: [.endsWithRollout, .expectedDuringStartup, .predictedPodFailure])
    case .podUnschedulable:
      Definition(
        scope: .state, severities: [.harm, .warning],
        meaning: """
          No node would take a workload's next pod. With Cluster Autoscaler or Karpenter, `check` \
          only warns until a pod has waited five minutes.
          """,
        remedy: "Relax its requests or placement rules, or add a matching node.",
        traits: [.predictedPodFailure, .importCause, .importEffect])
    case .volumeUnavailable:
      Definition(
        scope: .state, severities: [.harm, .unknown],
        meaning: """
          A volume has a type that Taffrail does not mount. In an import, also a host path of \
          the old cluster.
          """,
        remedy: "Move the data to a claim or a CSI volume.",
        traits: [])
    case .containerInvalid:
      Definition(
        scope: .state, severities: [.harm, .unknown, .warning],
        meaning: """
          A container's image name is malformed, its mounted program is absent or not \
          executable, it uses `$(VAR)` before the definition, or its user, ports or `subPath` \
          are inconsistent. In an import, also a RuntimeClass to set up.
          """,
        remedy: "Correct the container or its volume in the pod template.",
        traits: [.refutedByReadiness])
    case .endpointsLost:
      Definition(
        scope: .change, severities: [.harm],
        meaning: "A new selector keeps fewer than half of a Service's endpoints.",
        remedy: "Scale up the selected workload before the switch.",
        traits: [])
    case .nameUnresolved:
      Definition(
        scope: .state, severities: [.harm, .unknown, .warning],
        meaning: """
          A workload names or uses a Service that does not exist, or an ExternalName alias that leads \
          nowhere. A missing Service is harm if the name once resolved, or resembles that of a \
          workload or Service. Otherwise it is a warning. An import also reports a custom \
          Corefile.
          """,
        remedy: "Correct the name, or create the Service.",
        traits: [.impairsRunningPods])
    case .portWithoutEndpoints:
      Definition(
        scope: .state, severities: [.harm, .warning],
        meaning: "One port of a Service has no ready endpoint.",
        remedy: "Match its `targetPort` to a port name of the pods.",
        traits: [.outage, .endsWithRollout, .expectedDuringStartup])
    case .portNotDeclared:
      Definition(
        scope: .state, severities: [.harm, .warning],
        meaning: """
          A Service or probe uses a port that the pod does not declare. A probe's numeric port \
          is a warning, unless the change withdraws its declaration.
          """,
        remedy: "Use a declared port, or declare this one.",
        traits: [])
    case .portRemoved:
      Definition(
        scope: .change, severities: [.harm, .unknown, .warning],
        meaning: """
          A Service loses a port, node port or load balancer. In an import, also a pod's port on \
          its host.
          """,
        remedy: "Keep the port until its clients have moved.",
        traits: [.refutedByReadiness, .importCause])
    case .portExposed:
      Definition(
        scope: .change, severities: [.harm, .unknown],
        meaning: "An import exposes a Service on more addresses or to more clients.",
        remedy: "Limit it with a pool, source ranges or a firewall.", traits: [])
    case .hostUnreachable:
      Definition(
        scope: .change, severities: [.unknown],
        meaning: "An imported host may reach the others only through NAT or k3s's VPN.",
        remedy: "Join the hosts over a VPN.", traits: [])
    case .foreignPods:
      Definition(
        scope: .state, severities: [.harm, .warning],
        meaning: "A Service also selects pods that may not serve it, such as those of a Job.",
        remedy: "Narrow the selector, or relabel those pods.",
        traits: [])
    case .routeBroken:
      Definition(
        scope: .state, severities: [.harm, .warning],
        meaning: """
          An Ingress, Gateway API route, APIService or webhook lacks its backend, class or \
          listener.
          """,
        remedy: "Restore the target, or correct the reference.",
        traits: [.outage, .endsWithRollout, .expectedDuringStartup])
    case .certificateInvalid:
      Definition(
        scope: .state, severities: [.harm, .warning],
        meaning: """
          The TLS Secret of an Ingress or Gateway is missing, expired, not valid yet or for \
          another host, or a CA bundle is missing.
          """,
        remedy: "Store a valid certificate for the host in the Secret.",
        traits: [.outage])
    case .certificateExpiring:
      Definition(
        scope: .state, severities: [.harm, .warning],
        meaning: """
          The certificate of an Ingress or Gateway, or an issuer in its chain, expires within a \
          quarter of the certificate's lifetime, at most 21 days. It is harm within a twelfth, at \
          most 7 days. A renewal that cert-manager has scheduled is awaited.
          """,
        remedy: "Renew the certificate, or repair its automatic renewal.",
        traits: [.causedByTime])
    case .connectionDenied:
      Definition(
        scope: .state, severities: [.harm, .unknown, .warning],
        meaning: """
          A NetworkPolicy denies a connection to a Service, to DNS or to the API server.
          """,
        remedy: "Allow the peer and the target port in a NetworkPolicy.",
        traits: [.impairsRunningPods])
    case .connectionBroken:
      Definition(
        scope: .state, severities: [.harm, .unknown, .warning],
        meaning: """
          A workload cannot reach a Service that it names or uses, because of the port, the `dnsPolicy` \
          or the `internalTrafficPolicy`. A headless Service does not map `port` to \
          `targetPort`. The type also covers a shared Secret that changes while only the client \
          or only the server restarts.
          """,
        remedy: "Correct the port or policy. For a shared Secret, restart both sides.",
        traits: [.impairsRunningPods, .endsWithRollout, .expectedDuringStartup])
    case .connectionFailing:
      Definition(
        scope: .state, severities: [.harm, .warning],
        meaning: """
          A node [observes](../operate/traffic.md) that a workload's connections to a Service are \
          refused or unanswered, or that its name no longer resolves. It is a warning if they have \
          never worked, if only some fail while the Service's pods are being replaced, or if one of \
          those has just become ready.
          """,
        remedy: """
          Check that the Service's pods listen on its target port, and the network between the nodes.
          """,
        traits: [.outage, .impairsRunningPods, .expectedDuringStartup])
    case .permissionLost:
      Definition(
        scope: .change, severities: [.harm, .unknown],
        meaning: """
          Pods lose a permission or a valid token. In an import, also an API server flag that is \
          not carried over.
          """,
        remedy: "Restore the role or binding. For a new token, restart the pods.",
        traits: [.refutedByReadiness, .endsWithRollout])
    case .valueUnintended:
      Definition(
        scope: .state, severities: [.harm, .warning],
        meaning: """
          A value is valid, but probably a mistake: a quantity with the wrong unit, a variable \
          that has two values or ends in a line feed, or an annotation that accepts an unknown \
          type. The type also covers a change that overrides an autoscaler's replicas, and a \
          `kubectl apply` that resets replicas to the default.
          """,
        remedy: "Correct the value.",
        traits: [.refutedByReadiness])
    case .autoscalerBroken:
      Definition(
        scope: .state, severities: [.harm, .warning],
        meaning: "An autoscaler lacks its target, or the resource requests that it needs.",
        remedy: "Correct `scaleTargetRef`, or set the requests.",
        traits: [])
    case .statusFailed:
      Definition(
        scope: .state, severities: [.harm, .warning],
        meaning: """
          The status of an object, also of a custom resource, reports a failure. A wait is a \
          warning for five minutes. A Helm release that stays pending is harm after 15, if you \
          may list its Secrets, and a running sync of Argo CD after 30.
          """,
        remedy: "Read the object's conditions and its controller's log.",
        traits: [.repeatsStatus, .endsWithRollout, .importEffect])
    case .budgetBlocksDrain:
      Definition(
        scope: .state, severities: [.warning],
        meaning: "A disruption budget allows no eviction even when all pods are healthy.",
        remedy: "Add a replica, or relax the budget.",
        traits: [])
    case .deletionBlocked:
      Definition(
        scope: .state, severities: [.unknown, .warning],
        meaning: "An object stays terminating.",
        remedy: "Make sure that the controllers of its finalizers run.",
        traits: [.blocksCompletion])
    case .claimPending:
      Definition(
        scope: .state, severities: [.warning],
        meaning: "A claim names a StorageClass that does not exist, or gets no volume.",
        remedy: "Create the StorageClass or a matching volume.",
        traits: [])
    case .nodeDegraded:
      Definition(
        scope: .state, severities: [.harm, .warning],
        meaning: """
          A node is not ready, is under pressure, or has a failed component. Not being ready is a \
          warning while it joins or is drained.
          """,
        remedy: "Read the node's conditions and its kubelet's log.",
        traits: [.repeatsStatus])
    case .serverDegraded:
      Definition(
        scope: .state, severities: [.harm, .warning],
        meaning: "A server has recorded a [lasting failure](../operate/monitoring.md#failures). "
          + "A [slow server](../operate/troubleshooting.md#a-server-is-slow) is a warning.",
        remedy: "Follow the message, and read that server's log.",
        traits: [.repeatsStatus])
    case .notReconciled:
      Definition(
        scope: .change, severities: [.unknown],
        meaning: "A controller does not run in the fork.",
        remedy: "Plan as a user who may list its resources, or verify the result yourself.",
        traits: [.stallsFork])
    case .unreadable:
      Definition(
        scope: .state, severities: [.unknown, .warning],
        meaning: "The verdict depends on objects that you may not list, or whose list failed.",
        remedy: "Run the command again as a user who may list them.",
        traits: [.stallsFork, .restatedByRevert])
    case .rolled:
      Definition(
        scope: .change, severities: [.info],
        meaning: "A workload rolls out a new template.",
        remedy: "No action is needed.",
        traits: [])
    case .scaled:
      Definition(
        scope: .change, severities: [.info],
        meaning: "A workload changes its number of pods.",
        remedy: "No action is needed.",
        traits: [])
    case .podsReplaced:
      Definition(
        scope: .change, severities: [.info],
        meaning: "A controller replaces deleted pods.",
        remedy: "No action is needed.",
        traits: [])
    case .podsStarted:
      Definition(
        scope: .change, severities: [.info],
        meaning: "New pods start.",
        remedy: "No action is needed.",
        traits: [])
    }
  }
}
