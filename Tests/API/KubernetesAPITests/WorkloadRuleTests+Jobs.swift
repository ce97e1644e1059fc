import JSONDocument
import KubernetesRules
import Testing

/// What is asked of Jobs, and of CronJobs.
extension WorkloadRuleTests {
  static let jobs = #"""
    Job {"spec":{"template":null}}
    → Required spec.template.spec.containers; Required spec.template.spec.restartPolicy

    Job {"spec":{"completions":-1,"parallelism":-1,"backoffLimit":-1,"activeDeadlineSeconds":-1,
    "ttlSecondsAfterFinished":-1}}
    → Invalid spec.activeDeadlineSeconds; Invalid spec.backoffLimit; Invalid spec.completions;
    → Invalid spec.parallelism; Invalid spec.ttlSecondsAfterFinished

    Job {"spec":{"completions":0}}
    → valid

    Job {"spec":{"manualSelector":true}}
    → Invalid spec.template.metadata.labels; Required spec.selector

    Job {"spec":{"manualSelector":true,"selector":{}}}
    → valid

    Job {"spec":{"manualSelector":true,"selector":{"matchLabels":{"a":"b"}}}}
    → Invalid spec.template.metadata.labels

    Job {"spec":{"selector":{"matchLabels":{"a":"b"}}}}
    → Invalid spec.selector; Invalid spec.template.metadata.labels

    Job {"spec":{"selector":{"matchExpressions":[{"key":"a","operator":"In"}]}}}
    → Required spec.selector.matchExpressions[0].values

    Job {"spec":{"completionMode":"x"}}
    → NotSupported spec.completionMode

    Job {"spec":{"completionMode":""}}
    → NotSupported spec.completionMode

    Job {"spec":{"completionMode":"Indexed","completions":5,"maxFailedIndexes":6,
    "backoffLimitPerIndex":1}}
    → Invalid spec.maxFailedIndexes

    Job {"spec":{"completionMode":"Indexed","completions":5,"maxFailedIndexes":-1,
    "backoffLimitPerIndex":-1}}
    → Invalid spec.backoffLimitPerIndex; Invalid spec.maxFailedIndexes

    Job {"spec":{"completionMode":"Indexed","completions":200000,"backoffLimitPerIndex":1,
    "parallelism":100}}
    → Required spec.maxFailedIndexes

    Job {"spec":{"completionMode":"Indexed","completions":200000,"backoffLimitPerIndex":1,
    "maxFailedIndexes":20000,"parallelism":20000}}
    → Invalid spec.maxFailedIndexes; Invalid spec.parallelism

    Job {"spec":{"completionMode":"Indexed","completions":100001,"parallelism":5,
    "maxFailedIndexes":200000,"backoffLimitPerIndex":1}}
    → Invalid spec.maxFailedIndexes

    Job {"spec":{"backoffLimitPerIndex":1,"maxFailedIndexes":1}}
    → Invalid spec.backoffLimitPerIndex; Invalid spec.maxFailedIndexes

    Job {"spec":{"podReplacementPolicy":"x"}}
    → NotSupported spec.podReplacementPolicy

    Job {"spec":{"podReplacementPolicy":"TerminatingOrFailed","podFailurePolicy":{"rules":[]}}}
    → NotSupported spec.podReplacementPolicy

    Job {"spec":{"managedBy":""}}
    → Required spec.managedBy

    Job {"spec":{"managedBy":"a"}}
    → Invalid spec.managedBy

    Job {"spec":{"managedBy":"A_/b"}}
    → Invalid spec.managedBy

    Job {"spec":{"managedBy":"a.b/cccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccc"}}
    → TooLong spec.managedBy

    Job {"spec":{"podFailurePolicy":{"rules":[{}]}}}
    → Invalid spec.podFailurePolicy.rules[0]; Required spec.podFailurePolicy.rules[0].action

    Job {"spec":{"podFailurePolicy":{"rules":[{"action":"x"}]}}}
    → Invalid spec.podFailurePolicy.rules[0]; NotSupported spec.podFailurePolicy.rules[0].action

    Job {"spec":{"podFailurePolicy":{"rules":[{"action":"FailIndex"}]}}}
    → Invalid spec.podFailurePolicy.rules[0]; Invalid spec.podFailurePolicy.rules[0].action

    Job {"spec":{"podFailurePolicy":{"rules":[{"action":"FailJob","onExitCodes":{"operator":"In",
    "values":[1,1]}}]}}}
    → Duplicate spec.podFailurePolicy.rules[0].onExitCodes.values[1]

    Job {"spec":{"podFailurePolicy":{"rules":[{"action":"FailJob","onExitCodes":{"operator":"In",
    "values":[2,1]}}]}}}
    → Invalid spec.podFailurePolicy.rules[0].onExitCodes.values

    Job {"spec":{"podFailurePolicy":{"rules":[{"action":"FailJob","onExitCodes":{"operator":"In",
    "values":[0]}}]}}}
    → Invalid spec.podFailurePolicy.rules[0].onExitCodes.values[0]

    Job {"spec":{"podFailurePolicy":{"rules":[{"action":"FailJob","onExitCodes":{"operator":"",
    "values":[1]}}]}}}
    → Required spec.podFailurePolicy.rules[0].onExitCodes.operator

    Job {"spec":{"podFailurePolicy":{"rules":[{"action":"FailJob","onExitCodes":{"operator":"x",
    "values":[1]}}]}}}
    → NotSupported spec.podFailurePolicy.rules[0].onExitCodes.operator

    Job {"spec":{"podFailurePolicy":{"rules":[{"action":"FailJob","onExitCodes":{"operator":"In",
    "values":[]}}]}}}
    → Invalid spec.podFailurePolicy.rules[0].onExitCodes.values

    Job {"spec":{"podFailurePolicy":{"rules":[{"action":"FailJob","onExitCodes":{"operator":"In",
    "values":[1],"containerName":"zz"}}]}}}
    → Invalid spec.podFailurePolicy.rules[0].onExitCodes.containerName

    Job {"spec":{"podFailurePolicy":{"rules":[{"action":"FailJob","onExitCodes":{"operator":"In",
    "values":[1],"containerName":""}}]}}}
    → Invalid spec.podFailurePolicy.rules[0].onExitCodes.containerName

    Job {"spec":{"podFailurePolicy":{"rules":[{"action":"FailJob","onExitCodes":{"operator":"In",
    "values":[1]},"onPodConditions":[{"type":"a","status":"True"}]}]}}}
    → Invalid spec.podFailurePolicy.rules[0]

    Job {"spec":{"podFailurePolicy":{"rules":[{"action":"Count","onPodConditions":[{"type":"",
    "status":""}]}]}}}
    → Invalid spec.podFailurePolicy.rules[0].onPodConditions[0].type

    Job {"spec":{"podFailurePolicy":{"rules":[{"action":"Count","onPodConditions":[{"type":"a b",
    "status":"x"}]}]}}}
    → Invalid spec.podFailurePolicy.rules[0].onPodConditions[0].type;
    → NotSupported spec.podFailurePolicy.rules[0].onPodConditions[0].status

    Job {"spec":{"podFailurePolicy":{"rules":[{"action":"Count","onPodConditions":[]}]}}}
    → Invalid spec.podFailurePolicy.rules[0]

    Job {"spec":{"completionMode":"Indexed","completions":5,"successPolicy":{"rules":[]}}}
    → Required spec.successPolicy.rules

    Job {"spec":{"completionMode":"Indexed","completions":5,"successPolicy":{"rules":[{}]}}}
    → Required spec.successPolicy.rules[0]

    Job {"spec":{"completionMode":"Indexed","completions":5,
    "successPolicy":{"rules":[{"succeededIndexes":"0-2,3","succeededCount":9},{"succeededIndexes":"2,
    1"},{"succeededIndexes":"a"},{"succeededIndexes":"1-2-3"},{"succeededIndexes":""},
    {"succeededCount":-1},{"succeededCount":0},{"succeededIndexes":"-1"},{"succeededIndexes":"3-3"},
    {"succeededIndexes":"1,"},{"succeededIndexes":"+1"}]}}}
    → Invalid spec.successPolicy.rules[0].succeededCount;
    → Invalid spec.successPolicy.rules[1].succeededIndexes;
    → Invalid spec.successPolicy.rules[2].succeededIndexes;
    → Invalid spec.successPolicy.rules[3].succeededIndexes;
    → Invalid spec.successPolicy.rules[5].succeededCount;
    → Invalid spec.successPolicy.rules[7].succeededIndexes;
    → Invalid spec.successPolicy.rules[8].succeededIndexes;
    → Invalid spec.successPolicy.rules[9].succeededIndexes

    Job {"spec":{"completionMode":"Indexed","completions":5,
    "successPolicy":{"rules":[{"succeededIndexes":"x","succeededCount":2}]}}}
    → Invalid spec.successPolicy.rules[0].succeededIndexes;
    → Invalid spec.successPolicy.rules[0].succeededCount

    Job {"spec":{"successPolicy":{"rules":[]}}}
    → Invalid spec.successPolicy

    Job {"spec":{"template":{"spec":{"restartPolicy":null}}}}
    → Required spec.template.spec.restartPolicy

    Job {"spec":{"template":{"spec":{"restartPolicy":"OnFailure"}},"podFailurePolicy":{"rules":[]}}}
    → Invalid spec.template.spec.restartPolicy

    Job {"spec":{"template":{"spec":{"restartPolicy":"x"}}}}
    → NotSupported spec.template.spec.restartPolicy

    Job {"spec":{"template":{"metadata":{"labels":{"job-name":"z","controller-uid":"q"}}}}}
    → Invalid spec.template.metadata.labels[controller-uid];
    → Invalid spec.template.metadata.labels[job-name]

    Job {"spec":{"template":{"metadata":{"labels":{"batch.kubernetes.io/job-name":"z","a":"b"}}}}}
    → Invalid spec.template.metadata.labels[batch.kubernetes.io/job-name]

    Job {"spec":{"completionMode":"Indexed","completions":5},
    "metadata":{"name":"aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"}}
    → Invalid metadata.name

    Job {"metadata":{"name":"aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"}}
    → Invalid spec.template.labels

    Job {"spec":null}
    → Required spec.template.spec.containers; Required spec.template.spec.restartPolicy

    CronJob {"spec":{"schedule":""}}
    → Required spec.schedule

    CronJob {"spec":{"concurrencyPolicy":"x"}}
    → NotSupported spec.concurrencyPolicy

    CronJob {"spec":{"startingDeadlineSeconds":-1,"successfulJobsHistoryLimit":-1,
    "failedJobsHistoryLimit":-1}}
    → Invalid spec.failedJobsHistoryLimit; Invalid spec.startingDeadlineSeconds;
    → Invalid spec.successfulJobsHistoryLimit

    CronJob {"spec":{"jobTemplate":null}}
    → Required spec.jobTemplate.spec.template.spec.containers;
    → Required spec.jobTemplate.spec.template.spec.restartPolicy

    CronJob {"spec":{"jobTemplate":{"metadata":{"labels":{"a b":"c"},"name":"A_",
    "annotations":{"a b":"c"}}}}}
    → valid

    CronJob {"metadata":{"name":"aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"}}
    → Invalid metadata.name

    CronJob {"spec":{"jobTemplate":{"spec":{"manualSelector":true,
    "selector":{"matchLabels":{"a":"b"}}}}}}
    → Invalid spec.jobTemplate.spec.selector; NotSupported spec.jobTemplate.spec.manualSelector

    CronJob {"spec":{"jobTemplate":{"spec":{"manualSelector":false,"selector":{}}}}}
    → Invalid spec.jobTemplate.spec.selector

    CronJob {"spec":{"jobTemplate":{"spec":{"completionMode":"Indexed"}}}}
    → Required spec.jobTemplate.spec.completions

    CronJob {"spec":{"jobTemplate":{"spec":{"podFailurePolicy":{"rules":[{"action":"Count",
    "onPodConditions":[{"type":"a"}]}]}}}}}
    → valid

    CronJob {"spec":{"jobTemplate":{"spec":{"completionMode":"","podReplacementPolicy":"x",
    "parallelism":-1,"completions":-1,"managedBy":"x"}}}}
    → Invalid spec.jobTemplate.spec.completions; Invalid spec.jobTemplate.spec.managedBy;
    → Invalid spec.jobTemplate.spec.parallelism; NotSupported spec.jobTemplate.spec.completionMode;
    → NotSupported spec.jobTemplate.spec.podReplacementPolicy

    CronJob {"spec":{"jobTemplate":{"spec":{"template":{"metadata":{"labels":{"a b":"c"}}}}}}}
    → Invalid spec.jobTemplate.spec.template.labels

    CronJob {"spec":{"jobTemplate":{"spec":{"template":{"spec":{"restartPolicy":"Always"}}}}}}
    → Required spec.jobTemplate.spec.template.spec.restartPolicy
    """#

  /// When CronJobs run: what is taken, and what is refused.
  @Test(arguments: [
    (
      "schedule", ["@every -1h", "5/10 * * * *", "? * * * *", "1,,2 * * * *", "*-5 * * * *"],
      [
        "x", "@x", "@Daily", "@every x", "* * * * * *", "* * * * 7", "* * 32 * *", "* * * 13 *",
        "*/0 * * * *", "*/a * * * *", "*/-1 * * * *", "1-2-3 * * * *", "1/2/3 * * * *",
        "TZ=UTC * * * * *",
      ]
    ),
    ("timeZone", [], ["", "Local", "local", "europe/berlin", "utc", "X/Y", "/etc/x"]),
  ])
  func timesOfCronJobs(field: String, right: [String], wrong: [String]) throws {
    for text in right + wrong {
      let object = try Self.object("CronJob", ["spec": [field: .string(text)]])
      let errors = Validation.create(object, resource: try info("CronJob"))
      let causes = wrong.contains(text) ? ["Invalid spec.\(field)"] : []
      #expect(Self.causes(errors) == causes, "\(text)")
    }
  }
}
