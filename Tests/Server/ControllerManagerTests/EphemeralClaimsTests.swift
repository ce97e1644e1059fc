import JSONDocument
import KubernetesClient
import KubernetesCore
import Testing

@testable import ControllerManager

@Suite struct EphemeralClaimsTests {
  @Test func ephemeralClaims() {
    let pod: JSONValue = [
      "metadata": ["name": "p", "namespace": "n", "uid": "u"],
      "spec": [
        "volumes": [
          ["name": "e", "emptyDir": [:]],
          [
            "name": "s",
            "ephemeral": [
              "volumeClaimTemplate": [
                "metadata": ["labels": ["a": "b"]], "spec": ["storageClassName": "c"],
              ]
            ],
          ],
        ]
      ],
    ]
    let claims = EphemeralClaims.wanted(by: pod)
    #expect(claims.map(\.key) == [ObjectKey(namespace: "n", name: "p-s")])
    #expect(claims.map { EphemeralClaims.volume(of: $0, in: pod) } == ["s"])
    #expect(claims.allSatisfy { ClaimFacts($0).isOwned(by: pod) })
    #expect(claims.first?.at("spec", "storageClassName") == "c")
    var finished = pod
    finished["status"] = ["phase": "Succeeded"]
    #expect(EphemeralClaims.wanted(by: finished).isEmpty)
  }
}
