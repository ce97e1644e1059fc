import Foundation
import JSONDocument
import NIOHTTP1
import Testing

@testable import APIRegistry
@testable import APIServer

/// Webhooks and policies that ask for another version than the one that is written.
@Suite struct EquivalentVersionTests {
  private static let group = "/apis/admissionregistration.k8s.io/v1/"
  private static let path = "/apis/autoscaling/v2/namespaces/default/horizontalpodautoscalers"

  private static let rules: JSONValue = [
    [
      "apiGroups": ["autoscaling"], "apiVersions": ["v1"], "operations": ["CREATE", "UPDATE"],
      "resources": ["horizontalpodautoscalers"],
    ]
  ]

  private static func autoscaler(_ name: String, cpu: Int64) -> JSONValue {
    [
      "apiVersion": "autoscaling/v2", "kind": "HorizontalPodAutoscaler",
      "metadata": ["name": .string(name)],
      "spec": [
        "maxReplicas": 3,
        "scaleTargetRef": ["apiVersion": "apps/v1", "kind": "Deployment", "name": "d"],
        "metrics": [
          [
            "type": "Resource",
            "resource": [
              "name": "cpu", "target": ["type": "Utilization", "averageUtilization": .int(cpu)],
            ],
          ]
        ],
      ],
    ]
  }

  private static func cpu(_ object: JSONValue) -> JSONValue? {
    object.at("spec", "metrics")?[0]?.at("resource", "target", "averageUtilization")
  }

  private static func add(
    _ objects: [(resource: String, kind: String, JSONValue)], _ to: TestClient
  )
    async throws
  {
    for (resource, kind, object) in objects {
      var object = object
      object["apiVersion"] = "admissionregistration.k8s.io/v1"
      object["kind"] = .string(kind)
      let created = try await to.send(.POST, group + resource, object)
      try #require(created.status == 201, "\(created.text)")
    }
  }

  @Test(arguments: ["Equivalent", "Exact"])
  func aPolicyJudgesTheVersionThatItNames(matchPolicy: String) async throws {
    try await TestServer.run { server in
      let admin = server.admin
      try await Self.add(
        [
          (
            "validatingadmissionpolicies", "ValidatingAdmissionPolicy",
            [
              "metadata": ["name": "p"],
              "spec": [
                "matchConstraints": [
                  "matchPolicy": .string(matchPolicy), "resourceRules": Self.rules,
                ],
                "validations": [
                  [
                    "expression": "object.spec.targetCPUUtilizationPercentage < 90",
                    "messageExpression":
                      "request.resource.version + ' for ' + request.requestResource.version",
                  ]
                ],
              ],
            ]
          ),
          (
            "validatingadmissionpolicybindings", "ValidatingAdmissionPolicyBinding",
            [
              "metadata": ["name": "b"],
              "spec": ["policyName": "p", "validationActions": ["Deny"]],
            ]
          ),
        ], admin)
      #expect(try await admin.send(.POST, Self.path, Self.autoscaler("a", cpu: 80)).status == 201)
      let high = try await admin.send(.POST, Self.path, Self.autoscaler("b", cpu: 95))
      #expect(high.status == (matchPolicy == "Exact" ? 201 : 422))
      if matchPolicy == "Equivalent" { #expect(high.message.hasSuffix("v1 for v2")) }
    }
  }

  @Test func aPolicyChangesTheVersionThatItNames() async throws {
    try await TestServer.run { server in
      try await Self.add(
        [
          (
            "mutatingadmissionpolicies", "MutatingAdmissionPolicy",
            [
              "metadata": ["name": "p"],
              "spec": [
                "reinvocationPolicy": "Never", "matchConstraints": ["resourceRules": Self.rules],
                "mutations": [
                  [
                    "patchType": "ApplyConfiguration",
                    "applyConfiguration": [
                      "expression": "Object{spec: Object.spec{targetCPUUtilizationPercentage: 42}}"
                    ],
                  ]
                ],
              ],
            ]
          ),
          (
            "mutatingadmissionpolicybindings", "MutatingAdmissionPolicyBinding",
            ["metadata": ["name": "b"], "spec": ["policyName": "p"]]
          ),
        ], server.admin)
      let created = try await server.admin.send(
        .POST, Self.path, Self.autoscaler("a", cpu: 80))
      #expect(created.json["apiVersion"] == "autoscaling/v2")
      #expect(Self.cpu(created.json) == 42, "\(created.text)")
    }
  }

  @Test func aWebhookSeesAndChangesTheVersionThatItNames() async throws {
    let patch = #"[{"op":"replace","path":"/spec/targetCPUUtilizationPercentage","value":42}]"#
    try await TestServer.run { server in
      try await TestWebhook.run(
        on: server,
        { _ in
          [
            "allowed": true, "patchType": "JSONPatch",
            "patch": .string(Data(patch.utf8).base64EncodedString()),
          ]
        }
      ) { webhook in
        let authority = try Data(contentsOf: URL(fileURLWithPath: server.keys.authority))
        try await Self.add(
          [
            (
              "mutatingwebhookconfigurations", "MutatingWebhookConfiguration",
              [
                "metadata": ["name": "w"],
                "webhooks": [
                  [
                    "name": "w.example.com", "admissionReviewVersions": ["v1"],
                    "sideEffects": "None", "rules": Self.rules,
                    "clientConfig": [
                      "url": .string("https://127.0.0.1:\(webhook.port)/hook"),
                      "caBundle": .string(authority.base64EncodedString()),
                    ],
                  ]
                ],
              ]
            )
          ], server.admin)
        let created = try await server.admin.send(
          .POST, Self.path, Self.autoscaler("a", cpu: 80))
        #expect(Self.cpu(created.json) == 42, "\(created.text)")
        let request = try #require(webhook.requests.first)
        #expect(request.at("object", "apiVersion") == "autoscaling/v1")
        #expect(request.at("kind", "version") == "v1")
        #expect(request.at("requestKind", "version") == "v2")
        #expect(request.at("requestResource", "version") == "v2")
      }
    }
  }
}
