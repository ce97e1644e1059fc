import JSONDocument
import Testing

@testable import KubernetesCore
@testable import KubernetesRules

/// What is said of new objects that are wrong: the words, and how often they are said.
@Suite struct RuleMessageTests {
  private static let flow: JSONValue = [
    "matchingPrecedence": 5, "priorityLevelConfiguration": ["name": "p"],
  ]

  private static func flowRule(_ verbs: JSONValue, _ namespaces: JSONValue) -> JSONValue {
    let rules: JSONValue = [
      [
        "subjects": [["kind": "User", "user": ["name": "u"]]],
        "resourceRules": [
          [
            "verbs": verbs, "apiGroups": ["*"], "resources": ["*"], "namespaces": namespaces,
          ]
        ],
      ]
    ]
    return ["spec": MergePatch.apply(["rules": rules], to: flow)]
  }

  private static func signer(_ name: JSONValue) -> JSONValue {
    ["spec": ["signerName": name, "usages": ["client auth"]]]
  }

  private static func attachment(_ volume: JSONValue) -> JSONValue {
    let common: JSONValue = [
      "accessModes": ["ReadWriteOnce"], "csi": ["driver": "a.b", "volumeHandle": "h"],
    ]
    return [
      "spec": [
        "attacher": "a.b", "nodeName": "n",
        "source": ["inlineVolumeSpec": MergePatch.apply(volume, to: common)],
      ]
    ]
  }

  private static func policy(_ spec: JSONValue) -> JSONValue {
    let common: JSONValue = [
      "matchConstraints": [
        "resourceRules": [
          [
            "operations": ["CREATE"], "apiGroups": [""], "apiVersions": ["v1"],
            "resources": ["pods"],
          ]
        ]
      ]
    ]
    return ["spec": MergePatch.apply(spec, to: common)]
  }

  private static let label =
    "a lowercase RFC 1123 label must consist of lower case alphanumeric characters or '-', and must "
    + "start and end with an alphanumeric character (e.g. 'my-name',  or '123-abc', regex used for "
    + "validation is '[a-z0-9]([-a-z0-9]*[a-z0-9])?')"

  static let messages: [(String, JSONValue, [String])] = [
    ("FlowSchema", flowRule(["get", "proxy"], ["*"]), []),
    ("FlowSchema", flowRule(["*"], ["n"]), []),
    (
      "FlowSchema", flowRule(["post"], ["A"]),
      [
        #"spec.rules[0].resourceRules[0].verbs: Unsupported value: ["post"]: supported values: "#
          + #""create", "delete", "deletecollection", "get", "list", "patch", "proxy", "update", "#
          + #""watch""#,
        #"spec.rules[0].resourceRules[0].namespaces[0]: Invalid value: "A": each member of this "#
          + "list must be '*' or a DNS-1123 label; \(label)",
      ]
    ),
    (
      "CertificateSigningRequest", signer("A.B/c"),
      [#"spec.signerName: Invalid value: "A.B": validating label "A": \#(label)"#]
    ),
    (
      "VolumeAttachment",
      attachment(["persistentVolumeReclaimPolicy": "Retain", "volumeMode": "Filesystem"]), []
    ),
    (
      "VolumeAttachment",
      attachment(["persistentVolumeReclaimPolicy": "Delete", "volumeMode": "Block"]),
      [
        "spec.source.inlineVolumeSpec.persistentVolumeReclaimPolicy: Forbidden: may only be Retain "
          + "in the context of inline volumes",
        "spec.source.inlineVolumeSpec.volumeMode: Forbidden: may not specify volumeMode other than "
          + "Filesystem in the context of inline volumes",
      ]
    ),
    (
      "RoleBinding",
      [
        "roleRef": ["apiGroup": "rbac.authorization.k8s.io", "kind": "X", "name": "r"],
        "subjects": [["kind": "Y", "name": "s"]],
      ],
      [
        #"roleRef.kind: Unsupported value: "X": supported values: "Role", "ClusterRole""#,
        #"subjects[0].kind: Unsupported value: "Y": supported values: "ServiceAccount", "User", "#
          + #""Group""#,
      ]
    ),
    (
      "NetworkPolicy",
      [
        "spec": [
          "podSelector": [:], "policyTypes": ["X"],
          "ingress": [["from": [["ipBlock": ["cidr": "010.0.0.0/8", "except": ["fd00::/16"]]]]]],
        ]
      ],
      [
        #"spec.ingress[0].from[0].ipBlock.cidr: Invalid value: "010.0.0.0/8": must not have leading "#
          + "0s in IP or prefix length",
        #"spec.ingress[0].from[0].ipBlock.except[0]: Invalid value: "fd00::/16": must be a strict "#
          + "subset of `cidr`",
        #"spec.policyTypes[0]: Unsupported value: "X": supported values: "Ingress", "Egress""#,
      ]
    ),
    (
      "ServiceCIDR", ["spec": ["cidrs": ["10.0.0.0/8", "fd00::/16", "fd01::/16"]]],
      [
        #"spec.cidrs: Invalid value: {"CIDRs":["10.0.0.0/8","fd00::/16","fd01::/16"]}: may only hold "#
          + "up to 2 values"
      ]
    ),
    (
      "ValidatingAdmissionPolicy",
      policy([
        "variables": [["name": "y", "expression": "1"]],
        "validations": [["expression": "variables.x"]],
      ]),
      [
        #"spec.validations[0].expression: Invalid value: "variables.x": compilation failed: ERROR: "#
          + "<input>:1:10: undefined field 'x'\n | variables.x\n | .........^"
      ]
    ),
    (
      "MutatingAdmissionPolicyBinding",
      [
        "spec": [
          "policyName": "p",
          "matchResources": [
            "resourceRules": [
              [
                "operations": ["DELETE"], "apiGroups": [""], "apiVersions": ["v1"],
                "resources": ["pods"],
              ]
            ]
          ],
        ]
      ],
      [
        #"spec.matchResources.resourceRules.operations: Unsupported value: "DELETE": supported "#
          + #"values: "*", "CONNECT", "CREATE", "UPDATE""#
      ]
    ),
  ]

  @Test(arguments: messages)
  func creationsAreRefusedInTheseWords(kind: String, object: JSONValue, messages: [String]) throws {
    let resource = try info(kind)
    let errors = Validation.create(RuleTableTests.named(object, resource), resource: resource)
    #expect(errors.map { "\($0.field): \($0.body)" } == messages)
  }

  /// The path is no name, so that nobody is told that it should be another one.
  @Test func anAPIServiceIsToldOnceThatItsNameIsNone() throws {
    let spec: JSONValue = [
      "group": "a.b", "version": "v1", "groupPriorityMinimum": 1, "versionPriority": 1,
    ]
    let errors = Validation.create(
      ["metadata": ["name": "a/b"], "spec": spec], resource: try info("APIService"))
    #expect(errors.map(\.detail) == ["may not contain '/'"])
  }

  /// Names that can't change any more are only asked for.
  @Test func attachmentsAreJudgedCloselyOnce() throws {
    func attachment(_ driver: JSONValue) -> JSONValue {
      [
        "metadata": ["name": "a"],
        "spec": ["attacher": driver, "nodeName": "n", "source": ["persistentVolumeName": "A_"]],
      ]
    }
    let resource = try info("VolumeAttachment")
    func faults(_ driver: JSONValue) -> [String] {
      Validation.update(new: attachment(driver), old: attachment("a.b"), resource: resource)
        .map(\.field)
    }
    #expect(faults("A_") == ["spec"])
    #expect(faults("") == ["spec.attacher", "spec"])
    #expect(
      Validation.create(attachment("A_"), resource: resource).map(\.field) == [
        "spec.attacher", "spec.source.persistentVolumeName",
      ])
  }

  @Test(arguments: [
    ("https://h/%zz", #"invalid URL escape "%zz""#),
    ("https://h:x/", #"invalid port ":x" after host"#),
    ("http://[::1/", "missing ']' in host"), (":x", "missing protocol scheme"),
    ("https://a b/", #"invalid character " " in host name"#),
    ("https://h\u{1}", "net/url: invalid control character in URL"),
    ("1a://x", "first path segment in URL cannot contain colon"),
  ])
  func addressesAreWrongForAReason(text: String, problem: String) {
    #expect(WebAddress(reference: text) == nil)
    #expect(WebAddress.problem(of: text) == problem)
  }

  @Test(arguments: [
    ("YWJj=", 4), ("YQ==x", 4), ("YQ==\nx", 5), ("YQ=x", 2), ("YQ=", 3), ("Y", 0), ("\nY", 1),
    ("YWJjYQ", 4), ("YW*j", 2), ("=", 0),
  ])
  func badBytesOfBase64AreCountedAsGoCountsThem(text: String, position: Int) {
    #expect(Base64.decode(text) == nil)
    #expect(Base64.firstBadByte(text) == position)
  }
}
