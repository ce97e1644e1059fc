import JSONDocument
import KubernetesCore
import KubernetesRules
import KubernetesSchema
import Testing

func info(_ kind: String) throws -> ResourceInfo {
  try #require(Catalogue.shared.resources.first { $0.kind == kind })
}

/// What the registry keeps of an object: decoded, with defaults.
func kept(_ text: String, _ kind: String) throws -> JSONValue {
  var object = try JSONValue(parsing: text)
  let resource = try info(kind)
  let findings = FieldValidation.prune(&object, resource: resource)
  try #require(findings.mismatch == nil)
  Defaulting.apply(to: &object, resource: resource)
  return object
}

@Suite struct DecodingTests {
  @Test(.timeLimit(.minutes(1))) func spacesAroundQuantitiesAreDropped() throws {
    let spaces = String(repeating: " ", count: 3_000_000)
    for text in [" 1 ", spaces + "1", "1" + spaces] {
      let quota = try kept(#"{"spec":{"hard":{"pods":"\#(text)"}}}"#, "ResourceQuota")
      #expect(quota.at("spec", "hard", "pods") == "1")
    }
  }

  /// A schema below another one is read by itself: what is unknown there is dropped without a word, so that
  /// definitions that upstream takes are taken with strict validation too.
  @Test func unknownFieldsOfInnerSchemasAreOnlyDropped() throws {
    var object = try JSONValue(
      parsing: #"""
        {"spec":{"versions":[{"schema":{"openAPIV3Schema":{"a":1,"properties":{
          "list":{"b":1,"items":{"type":"string","c":1}},
          "map":{"additionalProperties":{"properties":{"x":{"type":"string","d":1}}}},
          "last":{"e":1}}}}}]}}
        """#)
    let findings = FieldValidation.prune(&object, resource: try info("CustomResourceDefinition"))
    let schema = "spec.versions[0].schema.openAPIV3Schema"
    #expect(
      findings.unknown == [
        schema + ".a", schema + ".properties.list.b", schema + ".properties.last.e",
      ])
    let kept = object.at("spec", "versions")?[0]?.at("schema", "openAPIV3Schema", "properties")
    #expect(kept?.at("list", "items") == ["type": "string"])
    #expect(
      kept?.at("map", "additionalProperties", "properties", "x") == ["type": "string"])
  }

  /// Upstream says nothing of what stands twice in parts that it reads by themselves.
  @Test(arguments: [
    ("spec.group", false), ("spec.versions[0].name", false),
    ("spec.versions[0].schema.openAPIV3Schema.type", false),
    ("spec.versions[0].schema.openAPIV3Schema.properties.a.b.items", false),
    ("spec.versions[0].schema.openAPIV3Schema.properties.a.b.items.type", true),
    ("spec.versions[0].schema.openAPIV3Schema.properties.a.type", false),
    ("spec.versions[0].schema.openAPIV3Schema.enum[0]", false),
    ("spec.versions[0].schema.openAPIV3Schema.enum[0].x", true),
    ("metadata.managedFields[0].manager", false), ("metadata.managedFields[0].fieldsV1.f:a", true),
    ("metadata.labels.a.b", false), ("spec.versions[1].name", false), ("none.a", false),
  ])
  func partsThatAreReadApart(path: String, isApart: Bool) throws {
    let schema: JSONValue = [
      "type": "object", "enum": [["x": 1]],
      "properties": ["a": ["type": "string"], "a.b": ["items": ["type": "string"]]],
    ]
    let definition: JSONValue = [
      "metadata": [
        "labels": ["a.b": "c"],
        "managedFields": [["manager": "a", "fieldsV1": ["f:a": [:]]]],
      ],
      "spec": [
        "group": "example.com",
        "versions": [["name": "v1", "schema": ["openAPIV3Schema": schema]]],
      ],
    ]
    let type = try info("CustomResourceDefinition").typeName
    #expect(FieldValidation.isReadApart(path, of: definition, typeName: type) == isApart)
  }

  @Test func unknownFieldsAreNamedAndDropped() throws {
    var object = try JSONValue(
      parsing: #"""
        {"apiVersion":"v1","kind":"Service","metadata":{"name":"a","bogus":1},
         "spec":{"ports":[{"port":80,"zap":1}],"zip":"x"},"extra":{"a":1}}
        """#)
    let services = try info("Service")
    let findings = FieldValidation.prune(&object, resource: services)
    #expect(
      findings.messages == [
        #"unknown field "metadata.bogus""#, #"unknown field "spec.ports[0].zap""#,
        #"unknown field "spec.zip""#, #"unknown field "extra""#,
      ])
    #expect(object["extra"] == nil)
    #expect(object.at("spec", "ports")?[0] == ["port": 80])
    #expect(
      FieldValidation.strictError(
        [FieldValidation.duplicateMessage("spec.a")] + findings.messages, resource: services)?
        .message
        == "Service in version \"v1\" cannot be handled as a Service: strict decoding error: "
        + "duplicate field \"spec.a\", unknown field \"metadata.bogus\", "
        + "unknown field \"spec.ports[0].zap\", unknown field \"spec.zip\", unknown field \"extra\""
    )
  }

  @Test(arguments: [
    (
      #"{"data":{"a":1}}"#,
      "json: cannot unmarshal number into Go struct field ConfigMap.data of type string"
    ),
    (
      #"{"data":[]}"#,
      "json: cannot unmarshal array into Go struct field ConfigMap.data of type map[string]string"
    ),
    (
      #"{"metadata":{"name":1}}"#,
      "json: cannot unmarshal number into Go struct field ObjectMeta.metadata.name of type string"
    ),
    (
      #"{"metadata":[]}"#,
      "json: cannot unmarshal array into Go struct field ConfigMap.metadata of type v1.ObjectMeta"
    ),
    (#"{"binaryData":{"a":"!!"}}"#, "illegal base64 data at input byte 0"),
  ])
  func wrongTypes(text: String, message: String) throws {
    var object = try JSONValue(parsing: text)
    let findings = FieldValidation.prune(&object, resource: try info("ConfigMap"))
    #expect(findings.mismatch?.message == message)
  }

  @Test(
    arguments: [
      ("2020-01-02T03:04:05.000001Z", nil), ("2020-01-02T03:04:05.000001+02:00", nil),
      ("2020-01-02T03:04:05Z", #""Z" as ".000000""#),
      ("2020-01-02T03:04:05.123Z", #"".123Z" as ".000000""#),
      ("2020-01-02T03:04:05.1234567Z", #""7Z" as "Z07:00""#),
    ] as [(String, String?)])
  func microsecondsHaveSixDigits(time: String, problem: String?) throws {
    var lease: JSONValue = ["spec": ["renewTime": .string(time)]]
    let findings = FieldValidation.prune(&lease, resource: try info("Lease"))
    let message = problem.map {
      "parsing time \"\(time)\" as \"2006-01-02T15:04:05.000000Z07:00\": cannot parse \($0)"
    }
    #expect(findings.mismatch?.message == message)
  }

  @Test func aQuantityIsNoObject() throws {
    for text in [#"{"spec":{"hard":{"cpu":{}}}}"#, #"{"spec":{"hard":{"cpu":[]}}}"#] {
      var quota = try JSONValue(parsing: text)
      let findings = FieldValidation.prune(&quota, resource: try info("ResourceQuota"))
      #expect(findings.mismatch != nil)
    }
    #expect(
      try kept(#"{"spec":{"hard":{"cpu":null}}}"#, "ResourceQuota").at("spec", "hard", "cpu") == "0"
    )
  }

  @Test func valuesBecomeCanonical() throws {
    let pod = try kept(
      #"""
      {"spec":{"hostNetwork":false,"nodeName":"","containers":[{"name":"c","image":"x:1","env":[],
       "resources":{"limits":{"cpu":0.5,"memory":"1024Mi"}}}]}}
      """#, "Pod")
    let resources = pod.at("spec", "containers")?[0]?["resources"]
    #expect(resources?.at("limits") == ["cpu": "500m", "memory": "1Gi"])
    #expect(resources?.at("requests") == ["cpu": "500m", "memory": "1Gi"])
    #expect(pod.at("spec", "hostNetwork") == nil)
    #expect(pod.at("spec", "nodeName") == nil)
    #expect(pod.at("spec", "containers")?[0]?["env"] == nil)
  }

  /// What is too long for the name of an image has no tag that would be the latest.
  @Test(arguments: [(247, "Always"), (248, "IfNotPresent")])
  func pullPolicyOfLongNames(length: Int, policy: String) throws {
    let image = String(repeating: "x", count: length)
    let pod = try kept(
      #"{"spec":{"containers":[{"name":"c","image":"\#(image)"}]}}"#, "Pod")
    #expect(pod.at("spec", "containers")?[0]?["imagePullPolicy"] == .string(policy))
  }

  @Test(arguments: [
    ("a:latest", 64, "Always"), ("host:5000/a:latest", 64, "Always"), ("a", 64, "IfNotPresent"),
    ("a:1", 64, "IfNotPresent"), ("a:latest", 63, "IfNotPresent"),
  ])
  func pullPolicyWithDigest(name: String, digits: Int, policy: String) throws {
    let image = name + "@sha256:" + String(repeating: "a", count: digits)
    let pod = try kept(#"{"spec":{"containers":[{"name":"c","image":"\#(image)"}]}}"#, "Pod")
    #expect(CoreV1.Pod(pod).spec.containers.map(\.imagePullPolicy) == [policy])
  }

  @Test func deploymentDefaults() throws {
    let deployment = try kept(
      #"""
      {"spec":{"selector":{"matchLabels":{"a":"b"}},"template":{"metadata":{"labels":{"a":"b"}},
       "spec":{"containers":[{"name":"c","image":"x"}]}}}}
      """#, "Deployment")
    let expected = try JSONValue(
      parsing: #"""
        {"apiVersion":"apps/v1","kind":"Deployment","metadata":{},
         "spec":{"replicas":1,"selector":{"matchLabels":{"a":"b"}},
          "strategy":{"type":"RollingUpdate","rollingUpdate":{"maxSurge":"25%","maxUnavailable":"25%"}},
          "revisionHistoryLimit":10,"progressDeadlineSeconds":600,
          "template":{"metadata":{"labels":{"a":"b"}},
           "spec":{"containers":[{"name":"c","image":"x","resources":{},"imagePullPolicy":"Always",
             "terminationMessagePath":"/dev/termination-log","terminationMessagePolicy":"File"}],
            "restartPolicy":"Always","terminationGracePeriodSeconds":30,"dnsPolicy":"ClusterFirst",
            "securityContext":{},"schedulerName":"default-scheduler"}}},"status":{}}
        """#)
    #expect(deployment == expected)
    var again = deployment
    Defaulting.apply(to: &again, resource: try info("Deployment"))
    #expect(again == deployment)
  }

  @Test(arguments: [
    (
      "Service", #"{"spec":{"ports":[{"port":80}]}}"#, "spec.ports",
      #"[{"port":80,"protocol":"TCP","targetPort":80}]"#
    ),
    ("Service", #"{"spec":{"type":"NodePort"}}"#, "spec.externalTrafficPolicy", #""Cluster""#),
    ("Secret", #"{"stringData":{"a":"b"}}"#, "data", #"{"a":"Yg=="}"#),
    ("Secret", "{}", "type", #""Opaque""#),
    ("ConfigMap", #"{"data":{"x":null}}"#, "data", #"{"x":""}"#),
    ("Role", "{}", "rules", "null"),
    (
      "RoleBinding", #"{"subjects":[{"kind":"User","name":"u"}]}"#, "subjects",
      #"[{"kind":"User","name":"u","apiGroup":"rbac.authorization.k8s.io"}]"#
    ),
    ("StatefulSet", "{}", "spec.podManagementPolicy", #""OrderedReady""#),
    (
      "Pod", #"{"spec":{"volumes":[{"name":"v","projected":{}}]}}"#, "spec.volumes",
      #"[{"name":"v","projected":{"defaultMode":420,"sources":null}}]"#
    ),
    (
      "StatefulSet", "{}", "spec.updateStrategy",
      #"{"type":"RollingUpdate","rollingUpdate":{"partition":0}}"#
    ),
    (
      "StatefulSet", #"{"spec":{"updateStrategy":{"type":"RollingUpdate"}}}"#,
      "spec.updateStrategy", #"{"type":"RollingUpdate"}"#
    ),
    (
      "DaemonSet", "{}", "spec.updateStrategy",
      #"{"type":"RollingUpdate","rollingUpdate":{"maxSurge":0,"maxUnavailable":1}}"#
    ),
    ("Job", "{}", "spec.backoffLimit", "6"),
    ("Lease", "{}", "spec", "{}"),
    ("EndpointSlice", #"{"addressType":"IPv4"}"#, "endpoints", "null"),
    ("PersistentVolumeClaim", "{}", "spec.volumeMode", #""Filesystem""#),
    (
      "Ingress", #"{"spec":{"defaultBackend":{"resource":{"kind":"k","name":"n"}}}}"#,
      "spec.defaultBackend.resource.apiGroup", "null"
    ),
    // What is left over in the last digit says nothing.
    ("Secret", #"{"data":{"a":"AAEC/W=="}}"#, "data.a", #""AAEC/Q==""#),
    // No class, which is not the same as whatever class.
    (
      "PersistentVolumeClaim", #"{"spec":{"storageClassName":""}}"#, "spec.storageClassName", #""""#
    ),
    ("Event", #"{"series":{"count":1}}"#, "series.lastObservedTime", "null"),
    (
      "PersistentVolume", #"{"spec":{"azureFile":{"secretName":"s","shareName":"s"}}}"#,
      "spec.azureFile.secretNamespace", "null"
    ),
    (
      "DaemonSet", #"{"spec":{"updateStrategy":{"type":"OnDelete","rollingUpdate":{}}}}"#,
      "spec.updateStrategy",
      #"{"type":"OnDelete","rollingUpdate":{"maxUnavailable":0,"maxSurge":0}}"#
    ),
    // Amounts of resources are exact to a thousandth, other quantities to a billionth.
    (
      "ResourceQuota", #"{"spec":{"hard":{"cpu":"0.0001","memory":"1.5Gi","pods":"1.500"}}}"#,
      "spec.hard", #"{"cpu":"1m","memory":"1536Mi","pods":"1.500"}"#
    ),
    ("CSIStorageCapacity", #"{"capacity":"0.0001"}"#, "capacity", #""100u""#),
    ("Node", #"{"status":{"capacity":{"cpu":"1"}}}"#, "status.allocatable", #"{"cpu":"1"}"#),
    (
      "Pod",
      #"{"metadata":{"annotations":{"a":"b","pod.beta.kubernetes.io/init-containers":"[]"}}}"#,
      "metadata.annotations", #"{"a":"b"}"#
    ),
    (
      "Namespace", #"{"metadata":{"name":"x"}}"#, "metadata.labels",
      #"{"kubernetes.io/metadata.name":"x"}"#
    ),
  ])
  func defaults(kind: String, text: String, path: String, expected: String) throws {
    let object = try kept(text, kind)
    let value = object.at(path: path.split(separator: ".").map(String.init))
    #expect(try value == JSONValue(parsing: expected))
  }

  @Test func everyKindSurvivesDecodingAndDefaults() throws {
    for resource in Catalogue.shared.resources {
      var object: JSONValue = [
        "apiVersion": .string(resource.apiVersion), "kind": .string(resource.kind),
        "metadata": ["name": "x"],
      ]
      let findings = FieldValidation.prune(&object, resource: resource)
      #expect(findings.unknown.isEmpty && findings.mismatch == nil, "\(resource.gvr)")
      Defaulting.apply(to: &object, resource: resource)
      #expect(object.at("metadata", "name") == "x", "\(resource.gvr)")
    }
  }
}
