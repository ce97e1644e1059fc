import JSONDocument
import Testing

@testable import Kubelet

@Suite struct ExtendedResourcesTests {
  private func changes(_ capacity: JSONValue, _ allocatable: JSONValue) -> JSONValue {
    let status: JSONValue = ["capacity": capacity, "allocatable": allocatable]
    return .object(JSONObject(ExtendedResources.changes(of: status).map { ($0.name, $0.amount) }))
  }

  @Test func whatTheCapacityHasCanBeGivenOut() {
    let native: JSONValue = ["cpu": "2", "memory": "1Gi"]
    #expect(changes(native, ["cpu": "1"]) == [:], "native resources are the agent's own")
    #expect(changes(["example.com/gpu": "3"], [:]) == ["example.com/gpu": "3"])
    #expect(changes(["example.com/gpu": "3"], ["example.com/gpu": "2"]) == ["example.com/gpu": "3"])
    #expect(changes(["example.com/gpu": "3"], ["example.com/gpu": "3"]) == [:])
    #expect(changes([:], ["example.com/gpu": "3"]) == ["example.com/gpu": .null])
    #expect(changes(["batch.kubernetes.io/x": "3"], [:]) == [:])
  }
}
