import JSONDocument
import KubernetesCore
import Testing

@testable import ControllerManager

@Suite struct ServedResourcesTests {
  /// Other servers' groups count once, in the version that is to be preferred.
  @Test func othersAnswerForGroupsOfTheirOwn() {
    func service(_ group: String, _ version: String, _ priority: Int64, isOwn: Bool = false)
      -> JSONValue
    {
      var service: JSONValue = [
        "spec": [
          "group": .string(group), "version": .string(version), "versionPriority": .int(priority),
        ]
      ]
      if !isOwn { service.set(["name": "s"], at: "spec", "service") }
      return service
    }
    let apis = AggregatedAPI.all([
      service("wardle.example.com", "v1alpha1", 10), service("wardle.example.com", "v1beta1", 20),
      service("apps", "v1", 15, isOwn: true), service("a.example.com", "v1", 1),
    ])
    #expect(
      apis == [
        AggregatedAPI(group: "a.example.com", version: "v1"),
        AggregatedAPI(group: "wardle.example.com", version: "v1beta1"),
      ])
  }

  @Test func whatCanBeEmptiedIsListedAndDeleted() {
    let list: JSONValue = [
      "resources": [
        [
          "name": "flunders", "kind": "Flunder", "namespaced": true,
          "verbs": ["create", "delete", "get", "list"],
        ],
        ["name": "flunders/status", "kind": "Flunder", "verbs": ["delete", "list"]],
        ["name": "reviews", "kind": "Review", "verbs": ["create"]],
      ]
    ]
    let api = AggregatedAPI(group: "wardle.example.com", version: "v1")
    #expect(
      api.resources(in: list) == [
        ServedResource(
          resource: GroupVersionResource(group: api.group, resource: "flunders"), kind: "Flunder",
          isNamespaced: true)
      ])
  }
}
