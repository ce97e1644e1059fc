import JSONDocument
import Testing

@testable import KubernetesCore
@testable import KubernetesRules
@testable import KubernetesSchema

/// What a kube-apiserver says of objects that it refuses, word for word.
@Suite struct MessageTests {
  struct Case: Sendable, CustomTestStringConvertible {
    var kind: String
    var object: String
    /// The causes, or those that are looked for.
    var messages: [String]

    var testDescription: String { "\(kind) \(object)" }

    /// Objects, each followed by what is said of it.
    static func parse(_ table: String) -> [Case] {
      table.split(separator: "\n\n").map { entry in
        let lines = entry.split(separator: "\n")
        let object = lines[0].split(separator: " ", maxSplits: 1).map(String.init)
        return Case(
          kind: object[0], object: object[1],
          messages: lines.dropFirst().map { String($0.dropFirst(2)) })
      }
    }
  }

  @Test(arguments: [
    ("a\"b", #""a\"b""#), ("é😀", #""é😀""#), ("\u{0}", #""\x00""#), ("\u{85}", #""\u0085""#),
    ("\u{2028}", #""\u2028""#), ("\u{A0}", #""\u00a0""#), ("\u{F0000}", #""\U000f0000""#),
  ])
  func textInQuotes(text: String, quoted: String) { #expect(GoFormat.quoted(text) == quoted) }

  @Test(arguments: Case.parse(creations)) func creation(_ test: Case) throws {
    let object = try WorkloadRuleTests.object(test.kind, JSONValue(parsing: test.object))
    let errors = Validation.create(object, resource: try info(test.kind))
    #expect(errors.map { "\($0.field): \($0.body)" } == test.messages)
  }

  @Test func volumeAttributesClassUpdatesAreForbidden() throws {
    func object(_ value: String) -> JSONValue {
      [
        "metadata": ["name": "a", "resourceVersion": "1"], "driverName": .string(value),
        "parameters": ["iops": .string(value)],
      ]
    }
    let errors = Validation.update(
      new: object("b"), old: object("a"), resource: try info("VolumeAttributesClass"))
    #expect(
      errors == ["driverName", "parameters"].map { .forbidden($0, "updates to \($0) are forbidden.") }
    )
  }

  static let creations = #"""
    Pod {"spec":{"resourceClaims":[{"name":"x"}]}}
    → spec.resourceClaims[0]: Invalid value: {"Name":"x","ResourceClaimName":null,"ResourceClaimTemplateName":null}: must specify one of: `resourceClaimName`, `resourceClaimTemplateName`

    Pod {"spec":{"securityContext":{"seccompProfile":{"type":"Unconfined","localhostProfile":"p"}}}}
    → spec.securityContext.seccompProfile.localhostProfile: Invalid value: {"Type":"Unconfined","LocalhostProfile":"p"}: can only be set when seccomp type is Localhost

    Pod {"spec":{"containers":[{"name":"c","image":"x","livenessProbe":{"exec":{},"httpGet":{"port":1}}}]}}
    → spec.containers[0].livenessProbe.exec.command: Required value
    → spec.containers[0].livenessProbe.httpGet: Forbidden: may not specify more than 1 handler type

    Pod {"spec":{"containers":[{"name":"c","image":"x","resources":{"limits":{"cpu":"1","hugepages-2Mi":"4Mi"},"requests":{"hugepages-2Mi":"1"}}}]}}
    → spec.containers[0].resources.requests: Invalid value: "1": must be equal to hugepages-2Mi limit of 4Mi
    → spec.containers[0].resources.requests[hugepages-2Mi]: Invalid value: "1": 1 is not positive integer multiple of hugepages-2Mi

    Deployment {"spec":{"strategy":{"type":"X","rollingUpdate":{"maxSurge":1}}}}
    → spec.strategy: Unsupported value: {"Type":"X","RollingUpdate":{"MaxUnavailable":0,"MaxSurge":1}}: supported values: "Recreate", "RollingUpdate"

    DaemonSet {"spec":{"updateStrategy":{"type":"X"}}}
    → spec.updateStrategy: Unsupported value: {"Type":"X","RollingUpdate":null}: supported values: "RollingUpdate", "OnDelete"

    StatefulSet {"spec":{"updateStrategy":{"type":"OnDelete","rollingUpdate":{"partition":1}}}}
    → spec.updateStrategy.rollingUpdate: Invalid value: {"Partition":1,"MaxUnavailable":null}: only allowed for updateStrategy 'RollingUpdate'

    Job {"spec":{"successPolicy":{"rules":[{"succeededCount":1}]}}}
    → spec.successPolicy: Invalid value: {"Rules":[{"SucceededIndexes":null,"SucceededCount":1}]}: requires indexed completion mode

    Job {"spec":{"completionMode":"X","backoffLimitPerIndex":1}}
    → spec.completionMode: Unsupported value: "X": supported values: "NonIndexed", "Indexed"

    PodDisruptionBudget {"spec":{"minAvailable":1,"maxUnavailable":1,"selector":{"matchExpressions":[{"operator":"Exists","key":"k"}],"matchLabels":{"b":"","a":"x"}}}}
    → spec: Invalid value: {"MinAvailable":1,"Selector":{"matchLabels":{"a":"x","b":""},"matchExpressions":[{"key":"k","operator":"Exists"}]},"MaxUnavailable":1,"UnhealthyPodEvictionPolicy":null}: minAvailable and maxUnavailable cannot be both set

    Node {"spec":{"taints":[{"key":"k","effect":"NoExecute"},{"key":"k","effect":"NoExecute"}]}}
    → metadata.taints[1]: Duplicate value: {"Key":"k","Value":"","Effect":"NoExecute","TimeAdded":null}: taints must be unique by key and effect pair

    PersistentVolume {"spec":{"hostPath":{},"nfs":{"server":"s","path":"/p"}}}
    → spec.accessModes: Required value
    → spec.capacity: Required value
    → spec.capacity: Unsupported value: null: supported values: "storage"
    → spec.hostPath.path: Required value
    → spec.nfs: Forbidden: may not specify more than 1 volume type

    LimitRange {"spec":{"limits":[{"type":"Container","max":{"cpu":"2"},"min":{"cpu":"1"},"default":{"cpu":"3"},"defaultRequest":{"cpu":"1"},"maxLimitRequestRatio":{"cpu":"3"}}]}}
    → spec.limits[0].default[cpu]: Invalid value: "2": default value 3 is greater than max value 2
    → spec.limits[0].maxLimitRequestRatio[cpu]: Invalid value: "3": ratio 3 is greater than max/min = 2.000000

    LimitRange {"spec":{"limits":[{"type":"a b"}]}}
    → spec.limits[0].type: Invalid value: "a b": name part must consist of alphanumeric characters, '-', '_' or '.', and must start and end with an alphanumeric character (e.g. 'MyName',  or 'my.name',  or '123-abc', regex used for validation is '([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]')

    ResourceQuota {"spec":{"hard":{"x":"1"}}}
    → spec.hard[x]: Invalid value: "x": must be a standard resource type or fully qualified
    → spec.hard[x]: Invalid value: "x": must be a standard resource for quota

    ResourceQuota {"spec":{"hard":{"pods":"1"},"scopeSelector":{"matchExpressions":[{"scopeName":"VolumeAttributesClass","operator":"In","values":["a"]},{"scopeName":"X","operator":"Exists"}]}}}
    → spec.scopeSelector.matchExpressions: Invalid value: {"MatchExpressions":[{"ScopeName":"VolumeAttributesClass","Operator":"In","Values":["a"]},{"ScopeName":"X","Operator":"Exists","Values":null}]}: unsupported scope applied to resource
    → spec.scopeSelector.matchExpressions.scopeName: Invalid value: "X": unsupported scope
    """#

  /// Pods show what of them would change, as lines of what upstream holds.
  @Test func changesOfPodsAreShown() throws {
    let old = try WorkloadRuleTests.object("Pod", [:])
    var new = old
    new.set("n", at: "spec", "nodeName")
    new.set(["a": "b"], at: "spec", "nodeSelector")
    let errors = Validation.update(new: new, old: old, resource: try info("Pod"))
    #expect(errors.map(\.field) == ["spec"])
    let lines = errors[0].body.split(separator: "\n", omittingEmptySubsequences: false).dropFirst()
    #expect(
      lines.joined(separator: "\n") == """
        @@ -39,10 +39,12 @@
          "TerminationGracePeriodSeconds": 30,
          "ActiveDeadlineSeconds": null,
          "DNSPolicy": "ClusterFirst",
        - "NodeSelector": null,
        + "NodeSelector": {
        +  "a": "b"
        + },
          "ServiceAccountName": "",
          "AutomountServiceAccountToken": null,
        - "NodeName": "",
        + "NodeName": "n",
          "SecurityContext": {
           "HostNetwork": false,
           "HostPID": false,

        """)
  }

  @Test func templatesOfJobsAreShown() throws {
    let old = try WorkloadRuleTests.object("Job", ["spec": ["suspend": false]])
    var new = old
    new.set(true, at: "spec", "template", "spec", "hostNetwork")
    let errors = Validation.update(new: new, old: old, resource: try info("Job"))
    let message = try #require(errors.first { $0.field == "spec.template" }).body
    #expect(
      message.hasPrefix(
        #"Invalid value: {"labels":{"batch.kubernetes.io/controller-uid":"u","#
          + #""batch.kubernetes.io/job-name":"w","controller-uid":"u","job-name":"w"},"Spec":{"#
          + #""Volumes":null,"InitContainers":null,"Containers":[{"Name":"c","Image":"x:1","#))
    #expect(
      message.contains(#""NodeName":"","SecurityContext":{"HostNetwork":true,"HostPID":false"#))
    #expect(
      message.hasSuffix(#""HostnameOverride":null,"SchedulingGroup":null}}: field is immutable"#))
  }

  @Test(arguments: [
    ("", "", ""), ("a b c", "a b c", ""), ("a", "b", "@@ -1 +1 @@|-a|+b|"),
    ("", "a", "@@ -0,0 +1 @@|+a|"), ("a", "", "@@ -1 +0,0 @@|-a|"),
    ("a b c d e f", "a b c d x f", "@@ -2,5 +2,5 @@| b| c| d|-e|+x| f|"),
    // Six lines between two changes are shown, seven aren't.
    ("a 1 2 3 4 5 6 b", "c 1 2 3 4 5 6 d", "@@ -1,8 +1,8 @@|-a|+c| 1| 2| 3| 4| 5| 6|-b|+d|"),
    (
      "a 1 2 3 4 5 6 7 b", "c 1 2 3 4 5 6 7 d",
      "@@ -1,4 +1,4 @@|-a|+c| 1| 2| 3|@@ -6,4 +6,4 @@| 5| 6| 7|-b|+d|"
    ),
    // Around the longest part that both have.
    ("x a b c y", "a b x c a b c", "@@ -1,5 +1,7 @@|+a|+b| x|+c| a| b| c|-y|"),
  ])
  func differences(before: String, after: String, difference: String) {
    func lines(_ text: String) -> [String] { text.split(separator: " ").map(String.init) }
    let text = TextDifference.unified(lines(before), lines(after))
    #expect(text.split(separator: "\n").map { "\($0)|" }.joined() == difference)
  }

  /// Comparing them would take minutes.
  @Test(.timeLimit(.minutes(1))) func longTextsAreNotCompared() {
    let lines = [String](repeating: "a", count: 100_000)
    #expect(TextDifference.unified(lines, ["b"] + lines) == "")
    // Half of the lines are in both, each many times.
    func mixed(_ other: String) -> [String] {
      (0..<TextDifference.maximumLines).map { $0 % 2 == 0 ? "\($0 / 2 % 50)" : "\(other)\($0)" }
    }
    #expect(TextDifference.unified(mixed("a"), mixed("b")) == "")
  }

  @Test(arguments: [
    ("Pod", #"{"spec":{"containers":[{"imagePullPolicy":5}]}}"#, "number", "v1.PullPolicy"),
    (
      "Pod", #"{"spec":{"containers":[{"resources":{"limits":[]}}]}}"#, "array", "v1.ResourceList"
    ),
    ("Deployment", #"{"spec":{"replicas":2.0}}"#, "number 2.0", "int32"),
    (
      "Deployment", #"{"spec":{"replicas":9223372036854775808}}"#, "number 9223372036854775808",
      "int32"
    ),
    ("Service", #"{"spec":{"ports":[{"targetPort":1.5}]}}"#, "number 1.5", "int32"),
    ("Service", #"{"spec":{"ports":[{"targetPort":1.0}]}}"#, "number 1.0", "int32"),
    ("Lease", #"{"spec":{"renewTime":5}}"#, "number", "string"),
  ])
  func wrongTypes(kind: String, text: String, given: String, type: String) throws {
    var object = try JSONValue(parsing: text)
    let message = FieldValidation.prune(&object, resource: try info(kind)).mismatch?.ofText.message
    #expect(message?.hasPrefix("json: cannot unmarshal \(given) into Go struct field ") == true)
    #expect(message?.hasSuffix(" of type \(type)") == true)
  }

  @Test(arguments: [
    ("2020-13-01T00:00:00Z", ": month out of range"),
    ("2020-02-30T00:00:00Z", ": day out of range"),
    ("2020-02-01T24:00:00Z", ": hour out of range"),
    ("2020-02-01", #" as "2006-01-02T15:04:05Z07:00": cannot parse "" as "T""#),
    ("2020-02-01T00:00:00", #" as "2006-01-02T15:04:05Z07:00": cannot parse "" as "Z07:00""#),
    ("x", #" as "2006-01-02T15:04:05Z07:00": cannot parse "x" as "2006""#),
    ("2020-02-01T00:00:00Zx", #": extra text: "x""#),
  ])
  func badTimes(time: String, problem: String) throws {
    var object: JSONValue = ["metadata": ["creationTimestamp": .string(time)]]
    let findings = FieldValidation.prune(&object, resource: try info("ConfigMap"))
    #expect(findings.mismatch?.message == "parsing time \"\(time)\"\(problem)")
  }
}
