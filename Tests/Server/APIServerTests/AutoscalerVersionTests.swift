import JSONDocument
import KubernetesRules
import Testing

@testable import APIRegistry
@testable import APIServer

/// Autoscalers in `autoscaling/v1`, which has some of what they say in annotations.
@Suite struct AutoscalerVersionTests {
  private static let autoscaler: JSONValue = [
    "apiVersion": "autoscaling/v2", "metadata": ["name": "a", "annotations": ["own": "x"]],
    "spec": [
      "maxReplicas": 3,
      "metrics": [
        [
          "type": "Resource",
          "resource": [
            "name": "cpu", "target": ["type": "Utilization", "averageUtilization": 60],
          ],
        ],
        [
          "type": "Pods",
          "pods": [
            "metric": ["name": "rps"], "target": ["type": "AverageValue", "averageValue": "1500m"],
          ],
        ],
        [
          "type": "Object",
          "object": [
            "describedObject": ["kind": "Ingress", "name": "i"],
            "metric": ["name": "hits", "selector": ["matchLabels": ["a": "b"]]],
            "target": ["type": "AverageValue", "averageValue": "2k"],
          ],
        ],
        [
          "type": "External",
          "external": ["metric": ["name": "q"], "target": ["type": "Value", "value": "30"]],
        ],
      ],
      "behavior": [
        "scaleDown": [
          "selectPolicy": "Min",
          "policies": [["type": "Percent", "value": 10, "periodSeconds": 30]],
        ]
      ],
    ],
    "status": [
      "desiredReplicas": 0,
      "conditions": [["type": "AbleToScale", "status": "True"]],
      "currentMetrics": [
        [
          "type": "Resource",
          "resource": ["name": "cpu", "current": ["averageUtilization": 7, "averageValue": "1"]],
        ]
      ],
    ],
  ]

  @Test func anAutoscalerSurvivesTheOlderVersion() {
    var object = Self.autoscaler
    AutoscalerConversion.toV1(&object)
    #expect(object.at("spec", "targetCPUUtilizationPercentage") == 60)
    #expect(object.at("status", "currentCPUUtilizationPercentage") == 7)
    #expect(object.at("status", "currentReplicas") == 0)
    #expect(object.at("spec", "metrics") == nil && object.at("spec", "behavior") == nil)
    let annotations = object.at("metadata", "annotations")
    #expect(
      annotations?["autoscaling.alpha.kubernetes.io/behavior"]
        == #"{"ScaleDown":{"StabilizationWindowSeconds":null,"SelectPolicy":"Min","Policies":[{"Type":"Percent","Value":10,"PeriodSeconds":30}],"Tolerance":null}}"#
    )
    #expect(
      annotations?["autoscaling.alpha.kubernetes.io/metrics"]?.stringValue?.hasPrefix(
        #"[{"type":"Pods","pods":{"metricName":"rps","targetAverageValue":"1500m"}},{"type":"Object","object":{"target":{"kind":"Ingress","name":"i"},"metricName":"hits","targetValue":"0","selector""#
      )
        == true)
    AutoscalerConversion.toV2(&object)
    var expected = Self.autoscaler
    // The CPU comes last.
    var metrics = expected.at("spec", "metrics")?.arrayValue ?? []
    metrics.append(metrics.removeFirst())
    expected.set(.array(metrics), at: "spec", "metrics")
    #expect(object == expected)
  }

  /// Who knows only the older version reports what it has a field for.
  @Test func whatTheOlderVersionReportsOfTheCPUIsAMetric() {
    var object: JSONValue = ["status": ["currentCPUUtilizationPercentage": 7]]
    AutoscalerConversion.toV2(&object)
    #expect(
      object.at("status", "currentMetrics") == [
        ["type": "Resource", "resource": ["name": "cpu", "current": ["averageUtilization": 7]]]
      ])
    AutoscalerConversion.toV1(&object)
    #expect(object.at("status", "currentCPUUtilizationPercentage") == 7)
    #expect(
      object.at("metadata", "annotations", "autoscaling.alpha.kubernetes.io/current-metrics")
        == #"[{"type":"Resource","resource":{"name":"cpu","currentAverageUtilization":7,"currentAverageValue":"0"}}]"#
    )
  }

  /// The newer version always says what was measured, if only that it was nothing.
  @Test func whatWasNeverMeasuredIsNull() {
    var object: JSONValue = ["status": ["desiredReplicas": 0]]
    AutoscalerConversion.toV2(&object)
    #expect(object["status"] == ["desiredReplicas": 0, "currentMetrics": .null])
    AutoscalerConversion.toV1(&object)
    #expect(object["status"] == ["desiredReplicas": 0, "currentReplicas": 0])
  }

  /// Who knows only the older version loses nothing of what it has in annotations.
  @Test(arguments: ["", "status"])
  func aWriteOfOnePartOfAnAutoscalerKeepsTheOther(subresource: String) throws {
    let info = try PreparationTests.resource("horizontalpodautoscalers", "autoscaling")
    var old = Self.autoscaler
    AutoscalerConversion.toV1(&old)
    var new = old
    new.set(nil, at: "metadata", "annotations")
    info.strategy.prepareForUpdate(&new, old: old, subresource: subresource, info)
    AutoscalerConversion.toV2(&new)
    let isStatus = subresource == "status"
    #expect((new.at("spec", "behavior") != nil) == isStatus)
    #expect((new.at("status", "conditions") != nil) == !isStatus)
  }

  @Test(arguments: ["ScaleDown", "scaleDown"])
  func behaviorIsReadWhateverItsCapitals(name: String) {
    var object: JSONValue = [
      "metadata": [
        "annotations": [
          "autoscaling.alpha.kubernetes.io/behavior": .string(
            #"{"\#(name)":{"SelectPolicy":"Min"}}"#)
        ]
      ]
    ]
    AutoscalerConversion.toV2(&object)
    #expect(object.at("spec", "behavior", "scaleDown", "selectPolicy") == "Min")
  }

  /// Clients compare the texts of annotations, whatever the order was in which members were sent.
  @Test func annotationsHaveTheirMembersInOrder() {
    var object: JSONValue = [
      "spec": [
        "metrics": [
          [
            "type": "Object",
            "object": [
              "describedObject": ["apiVersion": "v1", "name": "s", "kind": "Service"],
              "metric": [
                "name": "m",
                "selector": [
                  "matchExpressions": [["values": ["b"], "operator": "In", "key": "k"]],
                  "matchLabels": ["z": "1", "a": "2"],
                ],
              ], "target": ["type": "Value", "value": "5"],
            ],
          ]
        ]
      ],
      "status": ["conditions": [["status": "True", "type": "AbleToScale"]]],
    ]
    AutoscalerConversion.toV1(&object)
    let annotations = object.at("metadata", "annotations")
    #expect(
      annotations?["autoscaling.alpha.kubernetes.io/metrics"]
        == #"[{"type":"Object","object":{"target":{"kind":"Service","name":"s","apiVersion":"v1"},"metricName":"m","targetValue":"5","selector":{"matchLabels":{"a":"2","z":"1"},"matchExpressions":[{"key":"k","operator":"In","values":["b"]}]}}}]"#
    )
    #expect(
      annotations?["autoscaling.alpha.kubernetes.io/conditions"]
        == #"[{"type":"AbleToScale","status":"True"}]"#)
    AutoscalerConversion.toV2(&object)
    #expect(object.at("status", "currentMetrics") == .null)
  }

  // MARK: Owners in both versions

  private static func path(_ version: String) -> String {
    "/apis/autoscaling/\(version)/namespaces/default/horizontalpodautoscalers"
  }

  /// Applies a specification in the version that its members are of.
  private static func apply(
    _ server: TestServer, _ version: String, _ spec: JSONValue, by manager: String,
    force: Bool = false
  ) async throws -> TestResponse {
    try await server.admin.send(
      .PATCH, path(version) + "/h?fieldManager=\(manager)&force=\(force)",
      [
        "apiVersion": .string("autoscaling/\(version)"), "kind": "HorizontalPodAutoscaler",
        "metadata": ["name": "h"], "spec": spec,
      ], contentType: "application/apply-patch+yaml")
  }

  private static func cpu(_ percentage: Int64) -> JSONValue {
    [
      [
        "type": "Resource",
        "resource": [
          "name": "cpu",
          "target": ["type": "Utilization", "averageUtilization": .int(percentage)],
        ],
      ]
    ]
  }

  private static let target: JSONValue = [
    "apiVersion": "apps/v1", "kind": "Deployment", "name": "d",
  ]

  /// Who owns what of the specification, e.g. `one v1: maxReplicas`.
  private static func owners(_ response: TestResponse) -> Set<String> {
    Set(
      (response.json.at("metadata", "managedFields")?.arrayValue ?? []).map { entry in
        let fields = (entry.at("fieldsV1", "f:spec")?.objectValue ?? [:])
          .map { $0.0.dropFirst(2) }.sorted()
        let version = entry["apiVersion"]?.stringValue?.split(separator: "/").last ?? ""
        return "\(entry["manager"]?.stringValue ?? "") \(version): "
          + fields.joined(separator: " ")
      })
  }

  private static func conflicts(_ response: TestResponse) -> [String] {
    (response.json.at("details", "causes")?.arrayValue ?? [])
      .compactMap { $0["field"]?.stringValue }
  }

  @Test func whatOneVersionOwnsTheOtherConflictsWith() async throws {
    try await TestServer.run { server in
      let first = try await Self.apply(
        server, "v1",
        ["scaleTargetRef": Self.target, "maxReplicas": 5, "targetCPUUtilizationPercentage": 50],
        by: "one")
      #expect(first.status == 201, "\(first.text)")
      let other = try await Self.apply(server, "v2", ["metrics": Self.cpu(60)], by: "two")
      #expect(other.status == 409)
      #expect(Self.conflicts(other) == [".spec.targetCPUUtilizationPercentage"])
      // Who wants the same owns it too, by the name that it has there.
      let same = try await Self.apply(server, "v2", ["metrics": Self.cpu(50)], by: "two")
      #expect(
        Self.owners(same) == [
          "one v1: maxReplicas scaleTargetRef targetCPUUtilizationPercentage", "two v2: metrics",
        ])
      let forced = try await Self.apply(
        server, "v2", ["metrics": Self.cpu(60)], by: "two", force: true)
      #expect(
        Self.owners(forced) == ["one v1: maxReplicas scaleTargetRef", "two v2: metrics"])
      let older = try await Self.apply(
        server, "v1", ["targetCPUUtilizationPercentage": 70], by: "three")
      #expect(Self.conflicts(older) == [".spec.metrics"])
    }
  }

  @Test func aChangeInOneVersionTakesTheFieldsOfTheOther() async throws {
    try await TestServer.run { server in
      let made = try await server.admin.send(
        .POST, Self.path("v1") + "?fieldManager=one",
        [
          "metadata": ["name": "h"],
          "spec": [
            "scaleTargetRef": Self.target, "maxReplicas": 5, "targetCPUUtilizationPercentage": 50,
          ],
        ])
      #expect(made.status == 201, "\(made.text)")
      let patched = try await server.admin.send(
        .PATCH, Self.path("v2") + "/h?fieldManager=two", ["spec": ["metrics": Self.cpu(60)]],
        contentType: "application/merge-patch+json")
      #expect(
        Self.owners(patched) == [
          "one v1: maxReplicas minReplicas scaleTargetRef", "two v2: metrics",
        ])
      let again = try await server.admin.send(
        .PATCH, Self.path("v2") + "/h?fieldManager=one", ["spec": ["maxReplicas": 7]],
        contentType: "application/merge-patch+json")
      #expect(
        Self.owners(again) == [
          "one v1: minReplicas scaleTargetRef", "one v2: maxReplicas", "two v2: metrics",
        ])
    }
  }

  /// What a manager applied in one version and leaves out in the other goes.
  @Test func aManagerMayChangeItsVersion() async throws {
    try await TestServer.run { server in
      _ = try await Self.apply(
        server, "v1",
        [
          "scaleTargetRef": Self.target, "maxReplicas": 5, "minReplicas": 2,
          "targetCPUUtilizationPercentage": 50,
        ], by: "one")
      let newer = try await Self.apply(
        server, "v2", ["scaleTargetRef": Self.target, "maxReplicas": 5], by: "one")
      #expect(newer.status == 200, "\(newer.text)")
      #expect(newer.json.at("spec", "minReplicas") == 1)
      // No metrics at all is what the older version can't say.
      #expect(newer.json.at("spec", "metrics") == Self.cpu(50))
      #expect(Self.owners(newer) == ["one v2: maxReplicas scaleTargetRef"])
      let same = try await Self.apply(
        server, "v2", ["scaleTargetRef": Self.target, "maxReplicas": 5], by: "one")
      #expect(same.json.resourceVersion == newer.json.resourceVersion)
    }
  }
}
