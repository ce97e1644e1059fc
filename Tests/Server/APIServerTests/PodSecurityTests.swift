import JSONDocument
import Testing

@testable import APIRegistry
@testable import APIServer
@testable import Admission

/// What the security levels of namespaces forbid.
@Suite struct PodSecurityTests {
  struct Security: Sendable {
    var spec: JSONValue
    var level: String
    var text: String?
  }

  private static let hardened: JSONValue = [
    "securityContext": ["runAsNonRoot": true, "seccompProfile": ["type": "RuntimeDefault"]],
    "containers": [
      [
        "name": "c",
        "securityContext": [
          "allowPrivilegeEscalation": false, "capabilities": ["drop": ["ALL"]],
        ],
      ]
    ],
    "volumes": [["name": "v", "emptyDir": [:]]],
  ]

  private static let inUserNamespace: JSONValue = [
    "hostUsers": false, "securityContext": ["seccompProfile": ["type": "RuntimeDefault"]],
    "containers": [
      [
        "name": "c",
        "securityContext": [
          "allowPrivilegeEscalation": false, "capabilities": ["drop": ["ALL"]], "runAsUser": 0,
          "procMount": "Unmasked",
        ],
      ]
    ],
  ]

  @Test(arguments: [
    Security(spec: ["containers": [["name": "c"]]], level: "privileged", text: nil),
    Security(spec: ["containers": [["name": "c"]]], level: "baseline", text: nil),
    Security(
      spec: ["containers": [["name": "c"]]], level: "restricted",
      text: "allowPrivilegeEscalation != false (container \"c\" must set "
        + "securityContext.allowPrivilegeEscalation=false), unrestricted capabilities (container "
        + "\"c\" must set securityContext.capabilities.drop=[\"ALL\"]), runAsNonRoot != true (pod "
        + "or container \"c\" must set securityContext.runAsNonRoot=true), seccompProfile (pod or "
        + "container \"c\" must set securityContext.seccompProfile.type to \"RuntimeDefault\" or "
        + "\"Localhost\")"),
    Security(
      spec: ["containers": [["name": "c"]]], level: "restricted:v1.18",
      text: "allowPrivilegeEscalation != false (container \"c\" must set "
        + "securityContext.allowPrivilegeEscalation=false), runAsNonRoot != true (pod or "
        + "container \"c\" must set securityContext.runAsNonRoot=true)"),
    Security(spec: hardened, level: "restricted", text: nil),
    Security(
      spec: ["hostNetwork": true, "hostPID": true], level: "baseline",
      text: "host namespaces (hostNetwork=true, hostPID=true)"),
    Security(
      spec: ["containers": [["name": "c", "securityContext": ["privileged": true]]]],
      level: "baseline",
      text: "privileged (container \"c\" must not set securityContext.privileged=true)"),
    Security(
      spec: [
        "containers": [
          ["name": "a", "securityContext": ["capabilities": ["add": ["NET_ADMIN", "CHOWN"]]]],
          ["name": "b", "securityContext": ["capabilities": ["add": ["SYS_TIME"]]]],
        ]
      ], level: "baseline",
      text: "non-default capabilities (containers \"a\", \"b\" must not include \"NET_ADMIN\", "
        + "\"SYS_TIME\" in securityContext.capabilities.add)"),
    Security(
      spec: ["volumes": [["name": "v", "hostPath": ["path": "/"]]]], level: "baseline",
      text: "hostPath volumes (volume \"v\")"),
    Security(
      spec: ["containers": [["name": "c", "ports": [["hostPort": 80], ["hostPort": 81]]]]],
      level: "baseline", text: "hostPort (container \"c\" uses hostPorts 80, 81)"),
    Security(
      spec: ["volumes": [["name": "v", "hostPath": ["path": "/"]]]], level: "restricted:v1.7",
      text: "restricted volume types (volume \"v\" uses restricted volume type \"hostPath\")"),
    Security(
      spec: ["securityContext": ["runAsNonRoot": false]], level: "restricted:v1.7",
      text: "runAsNonRoot != true (pod must not set securityContext.runAsNonRoot=false)"),
    Security(spec: inUserNamespace, level: "baseline", text: nil),
    Security(
      spec: inUserNamespace, level: "baseline:v1.34",
      text: "procMount (container \"c\" must not set securityContext.procMount to \"Unmasked\")"),
    Security(
      spec: inUserNamespace, level: "restricted",
      text: "procMount (container \"c\" must not set securityContext.procMount to \"Unmasked\")"),
    Security(
      spec: inUserNamespace, level: "restricted:v1.34",
      text: "procMount (container \"c\" must not set securityContext.procMount to \"Unmasked\"), "
        + "runAsNonRoot != true (pod or container \"c\" must set "
        + "securityContext.runAsNonRoot=true), runAsUser=0 (container \"c\" must not set "
        + "runAsUser=0)"),
    Security(
      spec: ["securityContext": ["sysctls": [["name": "kernel.msgmax", "value": "1"]]]],
      level: "baseline", text: "forbidden sysctls (kernel.msgmax)"),
    Security(
      spec: ["securityContext": ["seccompProfile": ["type": "Unconfined"]]], level: "baseline",
      text: "seccompProfile (pod must not set securityContext.seccompProfile.type to "
        + "\"Unconfined\")"),
  ])
  func podSecurityStandards(_ security: Security) {
    let parts = security.level.split(separator: ":")
    let version = parts.count > 1 ? SecurityLevel.minor(String(parts[1])) ?? nil : nil
    let level = SecurityLevel(
      SecurityLevel.Level(rawValue: String(parts[0])) ?? .privileged, version: version)
    let found = PodSecurity.violations(metadata: nil, spec: security.spec, level: level)
    let text = PodSecurity.text(found, level: level)
    #expect(text == security.text.map { "PodSecurity \"\(level)\": \($0)" })
  }

  @Test func annotationsCountAsAppArmorProfiles() {
    let key = "container.apparmor.security.beta.kubernetes.io/c"
    let found = PodSecurity.violations(
      metadata: ["annotations": [key: "unconfined"]],
      spec: ["securityContext": ["appArmorProfile": ["type": "Unconfined"]]],
      level: SecurityLevel(.baseline))
    #expect(
      found == [
        PodSecurity.Violation(
          reason: "forbidden AppArmor profiles",
          detail: "pod and annotation must not set AppArmor profile type to \"Unconfined\", "
            + "\"\(key)=\"unconfined\"\"")
      ])
  }

  /// Labels without their prefix, what they enforce and what they warn of.
  @Test(arguments: [
    (["enforce": "baseline"], "baseline:latest", "baseline:latest"),
    (
      ["enforce": "restricted", "enforce-version": "v1.20"], "restricted:v1.20", "restricted:v1.20"
    ),
    (["enforce": "baseline", "warn": "privileged"], "baseline:latest", "privileged:latest"),
    (
      ["enforce": "baseline", "enforce-version": "v1.20", "warn-version": "v1.30"],
      "baseline:v1.20", "baseline:v1.30"
    ),
    (["warn": "restricted"], "privileged:latest", "restricted:latest"),
    (["enforce": "none", "warn": "none"], "restricted:latest", "privileged:latest"),
    (["enforce": "none"], "restricted:latest", "privileged:latest"),
  ])
  func labelsSayWhatIsEnforced(labels: [String: String], enforced: String, warned: String) {
    let labels = labels.map { (SecurityLevel.prefix + $0, $1) }
    let policy = SecurityPolicy(labels: Dictionary(uniqueKeysWithValues: labels))
    #expect(policy.enforced.description == enforced)
    #expect(policy.warned.description == warned)
    #expect(policy.problems.isEmpty == !labels.contains { $0.1 == "none" })
  }

  @Test func onlyImagesAndContainersMatterInAChange() {
    let old: JSONValue = ["spec": ["containers": [["name": "c", "image": "a"]]]]
    var labelled = old
    labelled.set("y", at: "metadata", "labels", "x")
    #expect(!PodSecurity.isSignificant(new: labelled, old: old))
    let other: JSONValue = ["spec": ["containers": [["name": "c", "image": "b"]]]]
    #expect(PodSecurity.isSignificant(new: other, old: old))
  }
}
