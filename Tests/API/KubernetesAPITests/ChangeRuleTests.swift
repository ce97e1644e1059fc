import JSONDocument
import KubernetesRules
import Testing

/// Objects and what is changed of them, and what a kube-apiserver refuses of that: reasons and fields.
@Suite struct ChangeRuleTests {
  struct Change: Sendable, CustomTestStringConvertible {
    /// With its subresource: `Pod/status`.
    var kind: String
    var old: String
    var new: String
    var causes: [String]

    var testDescription: String { "\(kind) \(old) ~ \(new)" }

    /// A table of objects, each followed by the changes that are made to it as it was.
    static func parse(_ table: String) -> [Change] {
      table.split(separator: "\n\n").flatMap { block in
        let lines = block.split(separator: "\n")
        let object = lines[0].split(separator: " ", maxSplits: 1).map(String.init)
        return lines.dropFirst().map { line in
          let parts = line.dropFirst(2).split(separator: " → ").map(String.init)
          return Change(
            kind: object[0], old: object[1], new: parts[0],
            causes: parts[1] == "valid"
              ? [] : parts[1].split(separator: ";").map { String($0.drop { $0 == " " }) })
        }
      }
    }
  }

  @Test(arguments: Change.parse(pods) + Change.parse(others))
  func change(_ test: Change) throws {
    let parts = test.kind.split(separator: "/").map(String.init)
    let subresource = parts.count > 1 ? parts[1] : ""
    let before = try JSONValue(parsing: test.old)
    let old = try WorkloadRuleTests.object(parts[0], before)
    let new = MergePatch.apply(try JSONValue(parsing: test.new), to: old)
    let errors = Validation.update(
      new: try kept(new.text, parts[0]), old: old, resource: try info(parts[0]),
      subresource: subresource, allowsPrivileged: false)
    #expect(WorkloadRuleTests.causes(errors) == test.causes.sorted())
  }

  static let others = #"""
    Job {"spec":{"suspend":false,"completions":5,"parallelism":2}}
    ~ {"spec":{"parallelism":3}} → valid
    ~ {"spec":{"completions":6}} → Invalid spec.completions
    ~ {"spec":{"completionMode":"Indexed"}} → Invalid spec.completionMode
    ~ {"spec":{"backoffLimit":3}} → valid
    ~ {"spec":{"suspend":true}} → valid
    ~ {"spec":{"selector":{"matchLabels":{"x":"y"}}}} → Invalid spec.selector; Invalid spec.template.metadata.labels
    ~ {"spec":{"template":{"spec":{"hostname":"a"}}}} → Invalid spec.template
    ~ {"spec":{"template":{"metadata":{"labels":{"z":"y"}}}}} → Invalid spec.template
    ~ {"spec":{"template":{"spec":{"nodeSelector":{"a":"b"}}}}} → Invalid spec.template
    ~ {"spec":{"manualSelector":true}} → valid
    ~ {"spec":{"ttlSecondsAfterFinished":5}} → valid
    ~ {"spec":{"activeDeadlineSeconds":5}} → valid
    ~ {"spec":{"podFailurePolicy":{"rules":[]}}} → Invalid spec.podFailurePolicy; NotSupported spec.podReplacementPolicy
    ~ {"spec":{"podReplacementPolicy":"Failed"}} → valid
    ~ {"spec":{"managedBy":"a.b/c"}} → Invalid spec.managedBy
    ~ {"spec":{"successPolicy":{"rules":[]}}} → Invalid spec.successPolicy
    ~ {"spec":{"backoffLimitPerIndex":1}} → Invalid spec.backoffLimitPerIndex
    ~ {"spec":{"maxFailedIndexes":1}} → Invalid spec.maxFailedIndexes; Required spec.backoffLimitPerIndex
    ~ {"spec":null} → Invalid spec.completions; Invalid spec.selector; Invalid spec.template; Invalid spec.template.metadata.labels; Required spec.selector; Required spec.template.spec.containers; Required spec.template.spec.restartPolicy
    ~ {"spec":{"template":null}} → Invalid spec.template; Invalid spec.template.metadata.labels; Required spec.template.metadata.labels[batch.kubernetes.io/controller-uid]; Required spec.template.metadata.labels[batch.kubernetes.io/job-name]; Required spec.template.metadata.labels[controller-uid]; Required spec.template.metadata.labels[job-name]; Required spec.template.spec.containers; Required spec.template.spec.restartPolicy
    ~ {"metadata":{"labels":{"a":"b"}}} → valid

    Job {"spec":{"suspend":false,"completions":5,"parallelism":5,"completionMode":"Indexed"}}
    ~ {"spec":{"completions":6}} → Invalid spec.completions
    ~ {"spec":{"completions":6,"parallelism":6}} → valid
    ~ {"spec":{"completions":4,"parallelism":4}} → valid
    ~ {"spec":{"completions":null}} → Required spec.completions
    ~ {"spec":{"successPolicy":{"rules":[{"succeededCount":1}]}}} → Invalid spec.successPolicy
    ~ {"spec":{"backoffLimitPerIndex":1}} → Invalid spec.backoffLimitPerIndex
    ~ {"spec":{"backoffLimitPerIndex":1,"maxFailedIndexes":1}} → Invalid spec.backoffLimitPerIndex

    Job/status {"spec":{"suspend":false,"completions":5,"parallelism":2}}
    ~ {"status":{"active":-1,"succeeded":-1,"failed":-1,"ready":-1,"terminating":-1}} → Invalid status.active; Invalid status.failed; Invalid status.ready; Invalid status.succeeded; Invalid status.terminating
    ~ {"status":{"startTime":"2026-01-01T00:00:00Z"}} → valid
    ~ {"status":{"completionTime":"2026-01-01T00:00:00Z"}} → Invalid status.completionTime
    ~ {"status":{"startTime":"2026-01-01T01:00:00Z","completionTime":"2026-01-01T00:00:00Z","conditions":[{"type":"SuccessCriteriaMet","status":"True"},{"type":"Complete","status":"True"}]}} → Invalid status.completionTime
    ~ {"status":{"startTime":"2026-01-01T00:00:00Z","completionTime":"2026-01-01T01:00:00Z","conditions":[{"type":"SuccessCriteriaMet","status":"True"},{"type":"Complete","status":"True"}]}} → valid
    ~ {"status":{"conditions":[{"type":"Failed","status":"True"}]}} → Invalid status.conditions; Required status.startTime
    ~ {"status":{"startTime":"2026-01-01T00:00:00Z","conditions":[{"type":"FailureTarget","status":"True"},{"type":"Failed","status":"True"}]}} → valid
    ~ {"status":{"startTime":"2026-01-01T00:00:00Z","conditions":[{"type":"Failed","status":"True"}]}} → Invalid status.conditions
    ~ {"status":{"startTime":"2026-01-01T00:00:00Z","completionTime":"2026-01-01T01:00:00Z","conditions":[{"type":"FailureTarget","status":"True"},{"type":"Failed","status":"True"}]}} → Invalid status.completionTime
    ~ {"status":{"conditions":[{"type":"FailureTarget","status":"True"},{"type":"SuccessCriteriaMet","status":"True"}]}} → Invalid status.conditions
    ~ {"status":{"conditions":[{"type":"Complete","status":"True"},{"type":"Failed","status":"True"},{"type":"SuccessCriteriaMet","status":"True"}],"startTime":"2026-01-01T00:00:00Z"}} → Invalid status.conditions; Required status.completionTime
    ~ {"status":{"completedIndexes":"1,2"}} → Invalid status.completedIndexes
    ~ {"status":{"failedIndexes":"1"}} → Invalid status.failedIndexes
    ~ {"status":{"uncountedTerminatedPods":{"succeeded":["a","a"],"failed":["a",""]}}} → Duplicate status.uncountedTerminatedPods.failed[0]; Duplicate status.uncountedTerminatedPods.succeeded[1]; Invalid status.uncountedTerminatedPods.failed[1]
    ~ {"status":{"startTime":"2026-01-01T00:00:00Z","completionTime":"2026-01-01T01:00:00Z","active":1,"terminating":1,"ready":5,"conditions":[{"type":"SuccessCriteriaMet","status":"True"},{"type":"Complete","status":"True"}]}} → Invalid status.active; Invalid status.ready; Invalid status.terminating
    ~ {"status":{"startTime":"2026-01-01T00:00:00Z","ready":5,"active":1}} → Invalid status.ready
    ~ {"status":{"startTime":"2026-01-01T00:00:00Z","completionTime":"2026-01-01T01:00:00Z","uncountedTerminatedPods":{"succeeded":["a"]},"conditions":[{"type":"SuccessCriteriaMet","status":"True"},{"type":"Complete","status":"True"}]}} → Invalid status.uncountedTerminatedPods
    ~ {"status":{"conditions":[{"type":"x","status":""},{"type":"x","status":"True"}]}} → valid
    ~ {"status":{"conditions":[{"type":"SuccessCriteriaMet","status":"True"}]}} → valid
    ~ {"status":{"active":100}} → valid

    Job/status {"spec":{"suspend":false,"completions":5,"parallelism":2,"completionMode":"Indexed"}}
    ~ {"status":{"completedIndexes":"1,2"}} → valid
    ~ {"status":{"completedIndexes":"2,1"}} → Invalid status.completedIndexes
    ~ {"status":{"completedIndexes":"9"}} → Invalid status.completedIndexes
    ~ {"status":{"completedIndexes":"a"}} → Invalid status.completedIndexes
    ~ {"status":{"completedIndexes":"0-4"}} → valid
    ~ {"status":{"completedIndexes":"0-3"}} → valid
    ~ {"status":{"failedIndexes":"1"}} → Invalid status.failedIndexes
    ~ {"status":{"completedIndexes":"1","failedIndexes":"1"}} → Invalid status.failedIndexes
    ~ {"status":{"completedIndexes":"1","succeeded":2}} → valid
    ~ {"status":{"startTime":"2026-01-01T00:00:00Z","succeeded":6,"completedIndexes":"0-4"}} → valid

    Job/status {"spec":{"suspend":false,"completions":5,"parallelism":2,"completionMode":"Indexed","backoffLimitPerIndex":1}}
    ~ {"status":{"failedIndexes":"1"}} → valid
    ~ {"status":{"failedIndexes":"9"}} → Invalid status.failedIndexes
    ~ {"status":{"completedIndexes":"1","failedIndexes":"1"}} → Invalid status.failedIndexes

    Job/status {"spec":{"suspend":false,"completions":5,"parallelism":2},"status":{"startTime":"2026-01-01T00:00:00Z","completionTime":"2026-01-01T01:00:00Z","succeeded":5,"conditions":[{"type":"SuccessCriteriaMet","status":"True"},{"type":"Complete","status":"True"}]}}
    ~ {"status":{"conditions":[]}} → Invalid status.completionTime; Invalid status.conditions
    ~ {"status":{"conditions":[{"type":"SuccessCriteriaMet","status":"True"},{"type":"Complete","status":"True"},{"type":"FailureTarget","status":"True"}]}} → Invalid status.conditions
    ~ {"status":{"completionTime":"2026-01-01T02:00:00Z"}} → Invalid status.completionTime
    ~ {"status":{"succeeded":4}} → Invalid status.succeeded
    ~ {"status":{"failed":1}} → valid
    ~ {"status":{"conditions":[{"type":"SuccessCriteriaMet","status":"False"},{"type":"Complete","status":"True"}]}} → Invalid status.conditions

    Job/status {"spec":{"suspend":false,"completions":5,"parallelism":2},"status":{"startTime":"2026-01-01T00:00:00Z","succeeded":2,"failed":2,"active":1,"uncountedTerminatedPods":{"succeeded":["a"]}}}
    ~ {"status":{"succeeded":1}} → Invalid status.succeeded
    ~ {"status":{"failed":0}} → Invalid status.failed
    ~ {"status":{"uncountedTerminatedPods":null}} → valid

    Job/status {"spec":{"suspend":true,"completions":5,"parallelism":2},"status":{"startTime":"2026-01-01T00:00:00Z"}}
    ~ {"status":{"startTime":"2026-01-01T01:00:00Z"}} → valid
    ~ {"status":{"startTime":null}} → valid

    CronJob {}
    ~ {"spec":{"schedule":"x"}} → Invalid spec.schedule
    ~ {"spec":{"schedule":"TZ=UTC * * * * *"}} → Invalid spec.schedule
    ~ {"spec":{"suspend":true}} → valid
    ~ {"spec":{"jobTemplate":{"spec":{"parallelism":3}}}} → valid
    ~ {"spec":{"jobTemplate":{"spec":{"template":{"spec":{"hostname":"A"}}}}}} → Invalid spec.jobTemplate.spec.template.spec.hostname

    CronJob/status {}
    ~ {"status":{"active":[{"name":""}],"lastScheduleTime":"2026-01-01T00:00:00Z"}} → valid

    StatefulSet {"spec":{"serviceName":"a"}}
    ~ {"spec":{"replicas":-1}} → Invalid spec.replicas
    ~ {"spec":{"serviceName":"b"}} → Forbidden spec
    ~ {"spec":{"podManagementPolicy":"Parallel"}} → Forbidden spec
    ~ {"spec":{"selector":{"matchLabels":{"z":"z"}}}} → Forbidden spec; Invalid spec.template.metadata.labels
    ~ {"spec":{"volumeClaimTemplates":[{"metadata":{"name":"v"},"spec":{}}]}} → Forbidden spec
    ~ {"spec":{"revisionHistoryLimit":-1}} → valid
    ~ {"spec":{"ordinals":{"start":1}}} → valid
    ~ {"spec":{"minReadySeconds":-1}} → Invalid spec.minReadySeconds
    ~ {"spec":{"updateStrategy":{"type":"x"}}} → Invalid spec.updateStrategy
    ~ {"spec":{"persistentVolumeClaimRetentionPolicy":{"whenDeleted":"Delete"}}} → valid
    ~ {"spec":{"template":{"spec":{"hostname":"A_"}}}} → valid
    ~ {"spec":{"template":{"metadata":{"labels":{"a":"z"}}}}} → Invalid spec.template.metadata.labels

    StatefulSet/status {"status":{"collisionCount":3}}
    ~ {"status":{"collisionCount":2}} → Invalid status.collisionCount
    ~ {"status":{"collisionCount":4}} → valid

    Deployment {}
    ~ {"metadata":{"generateName":"X"}} → valid

    ConfigMap {}
    ~ {"metadata":{"generateName":"X"}} → Invalid metadata.generateName

    VolumeAttachment/status {"spec":{"attacher":"a.b","nodeName":"n","source":{"persistentVolumeName":"v"}}}
    ~ {"status":{"attachError":{"message":"x","errorCode":-1}}} → Invalid status.attachError.errorCode
    ~ {"status":{"attached":true,"attachmentMetadata":{"a":"b"}}} → valid

    Job/status {}
    ~ {"status":{"active":-1}} → Invalid status.active
    ~ {"status":{"active":1,"ready":2}} → Invalid status.ready

    StatefulSet/status {}
    ~ {"status":{"replicas":-1}} → Invalid status.availableReplicas; Invalid status.currentReplicas; Invalid status.readyReplicas; Invalid status.replicas; Invalid status.updatedReplicas
    ~ {"status":{"replicas":1,"readyReplicas":2,"currentReplicas":2,"updatedReplicas":2,"availableReplicas":3}} → Invalid status.availableReplicas; Invalid status.currentReplicas; Invalid status.readyReplicas; Invalid status.updatedReplicas
    ~ {"status":{"observedGeneration":-1}} → Invalid status.observedGeneration
    ~ {"status":{"collisionCount":-1}} → Invalid status.collisionCount
    ~ {"status":{"replicas":3,"readyReplicas":1,"availableReplicas":2}} → Invalid status.availableReplicas
    ~ {"status":{"conditions":[{"type":"","status":""}]}} → valid
    ~ {"status":{"currentRevision":"a","updateRevision":"b"}} → valid
    ~ {"status":{"readyReplicas":-1,"currentReplicas":-1,"updatedReplicas":-1,"availableReplicas":-1}} → Invalid status.availableReplicas; Invalid status.currentReplicas; Invalid status.readyReplicas; Invalid status.updatedReplicas

    Deployment/status {"status":{"replicas":2,"collisionCount":3}}
    ~ {"status":{"replicas":-1}} → Invalid status.availableReplicas; Invalid status.readyReplicas; Invalid status.replicas; Invalid status.updatedReplicas
    ~ {"status":{"replicas":1,"readyReplicas":2,"updatedReplicas":2,"availableReplicas":3,"unavailableReplicas":9}} → Invalid status.availableReplicas; Invalid status.readyReplicas; Invalid status.updatedReplicas
    ~ {"status":{"observedGeneration":-1}} → Invalid status.observedGeneration
    ~ {"status":{"collisionCount":-1}} → Invalid status.collisionCount
    ~ {"status":{"replicas":3,"readyReplicas":1,"availableReplicas":2}} → Invalid status.availableReplicas
    ~ {"status":{"conditions":[{"type":"","status":""}]}} → valid
    ~ {"status":{"readyReplicas":-1,"updatedReplicas":-1,"availableReplicas":-1,"unavailableReplicas":-1,"terminatingReplicas":-1}} → Invalid status.availableReplicas; Invalid status.readyReplicas; Invalid status.terminatingReplicas; Invalid status.unavailableReplicas; Invalid status.updatedReplicas
    ~ {"status":{"collisionCount":2}} → Invalid status.collisionCount
    ~ {"status":{"collisionCount":null}} → Invalid status.collisionCount

    DaemonSet/status {"status":{"currentNumberScheduled":0,"numberMisscheduled":0,"desiredNumberScheduled":0,"numberReady":0,"collisionCount":3}}
    ~ {"status":{"currentNumberScheduled":-1,"numberMisscheduled":-1,"desiredNumberScheduled":-1,"numberReady":-1,"observedGeneration":-1,"updatedNumberScheduled":-1,"numberAvailable":-1,"numberUnavailable":-1,"collisionCount":-1}} → Invalid status.collisionCount; Invalid status.currentNumberScheduled; Invalid status.desiredNumberScheduled; Invalid status.numberAvailable; Invalid status.numberMisscheduled; Invalid status.numberReady; Invalid status.numberUnavailable; Invalid status.observedGeneration; Invalid status.updatedNumberScheduled
    ~ {"status":{"numberReady":5}} → valid
    ~ {"status":{"collisionCount":2}} → Invalid status.collisionCount
    ~ {"status":{"collisionCount":null}} → Invalid status.collisionCount

    ReplicaSet/status {}
    ~ {"status":{"replicas":-1,"observedGeneration":-1}} → Invalid status.availableReplicas; Invalid status.fullyLabeledReplicas; Invalid status.observedGeneration; Invalid status.readyReplicas; Invalid status.replicas
    ~ {"status":{"replicas":1,"fullyLabeledReplicas":2,"readyReplicas":2,"availableReplicas":3,"terminatingReplicas":-1}} → Invalid status.availableReplicas; Invalid status.fullyLabeledReplicas; Invalid status.readyReplicas; Invalid status.terminatingReplicas
    ~ {"status":{"replicas":3,"readyReplicas":1,"availableReplicas":2}} → Invalid status.availableReplicas
    ~ {"status":{"observedGeneration":-1}} → Invalid status.observedGeneration

    DaemonSet {}
    ~ {"spec":{"selector":{"matchLabels":{"z":"z"}}}} → Invalid spec.selector; Invalid spec.template.metadata.labels
    ~ {"spec":{"template":{"metadata":{"annotations":{"a":"b"}}}}} → valid
    ~ {"metadata":{"annotations":{"deprecated.daemonset.template.generation":"7"}}} → valid
    ~ {"metadata":{"annotations":null}} → valid
    ~ {"metadata":{"annotations":{"deprecated.daemonset.template.generation":"0"}}} → valid
    ~ {"spec":{"revisionHistoryLimit":3}} → valid

    ReplicaSet {}
    ~ {"spec":{"selector":{"matchLabels":{"z":"z"}}}} → Invalid spec.selector; Invalid spec.template.metadata.labels
    ~ {"spec":{"template":{"metadata":{"annotations":{"a":"b"}}}}} → valid

    ControllerRevision {"revision":5,"data":{"a":1}}
    ~ {"revision":4} → valid
    ~ {"revision":-1} → Invalid revision
    ~ {"data":{"a":2}} → Invalid data
    ~ {"data":null} → Invalid data
    ~ {"revision":6} → valid

    PodDisruptionBudget {"spec":{"minAvailable":1,"selector":{"matchLabels":{"a":"b"}}}}
    ~ {"spec":{"minAvailable":2}} → valid
    ~ {"spec":{"selector":{"matchLabels":{"a":"c"}}}} → valid
    ~ {"spec":{"selector":{"matchLabels":{"a b":"c"}}}} → Invalid spec.selector.matchLabels

    PodDisruptionBudget/status {"spec":{"minAvailable":1}}
    ~ {"status":{"disruptionsAllowed":-1,"currentHealthy":-1,"desiredHealthy":-1,"expectedPods":-1,"observedGeneration":-1}} → Invalid status.currentHealthy; Invalid status.desiredHealthy; Invalid status.disruptionsAllowed; Invalid status.expectedPods
    ~ {"status":{"conditions":[{"type":"","status":""}]}} → Invalid status.conditions[0].type; NotSupported status.conditions[0].status; Required status.conditions[0].lastTransitionTime; Required status.conditions[0].reason
    ~ {"status":{"disruptedPods":{"A b":"2026-01-01T00:00:00Z"}}} → valid

    ReplicationController {"spec":{"template":{"metadata":{"labels":{"a":"b"}},"spec":{"containers":[{"name":"c","image":"x:1"}]}}}}
    ~ {"spec":{"selector":{"z":"z"}}} → Invalid spec.template.metadata.labels
    ~ {"spec":{"replicas":null}} → valid
    ~ {"spec":{"template":null}} → Required spec.template
    ~ {"spec":{"selector":null}} → valid
    ~ {"metadata":{"labels":null}} → valid

    ReplicationController/status {"spec":{"template":{"metadata":{"labels":{"a":"b"}},"spec":{"containers":[{"name":"c","image":"x:1"}]}}}}
    ~ {"status":{"replicas":-1,"observedGeneration":-1}} → Invalid status.availableReplicas; Invalid status.fullyLabeledReplicas; Invalid status.observedGeneration; Invalid status.readyReplicas; Invalid status.replicas
    ~ {"status":{"replicas":1,"fullyLabeledReplicas":2,"readyReplicas":2,"availableReplicas":3}} → Invalid status.availableReplicas; Invalid status.fullyLabeledReplicas; Invalid status.readyReplicas
    ~ {"status":{"replicas":3,"readyReplicas":1,"availableReplicas":2}} → Invalid status.availableReplicas
    """#
}
