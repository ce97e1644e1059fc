import JSONDocument
import KubernetesCore
import KubernetesRules
import KubernetesSchema
import Testing

@Suite struct PodSubresourceValidationTests {
  static let debugger = #"{"name":"d","image":"x"}"#

  /// Subresource, spec and status before, after, and what must be refused.
  static let changes: [(String, String, String, [String])] = [
    ("ephemeralcontainers", "", ephemeral(debugger), []),
    (
      "ephemeralcontainers", ephemeral(debugger), ephemeral(#"{"name":"d","image":"y"}"#),
      ["FieldValueForbidden spec.ephemeralContainers"]
    ),
    (
      "ephemeralcontainers", ephemeral(debugger), "",
      ["FieldValueForbidden spec.ephemeralContainers"]
    ),
    (
      "ephemeralcontainers", "", ephemeral(#"{"name":"c","image":"x"}"#),
      ["FieldValueDuplicate spec.ephemeralContainers[0].name"]
    ),
    (
      "ephemeralcontainers", "",
      ephemeral(#"{"name":"d","image":"x","resources":{},"targetContainerName":"no"}"#),
      ["FieldValueNotFound spec.ephemeralContainers[0].targetContainerName"]
    ),
    (
      "ephemeralcontainers", "",
      ephemeral(#"{"name":"d","image":"x","ports":[{"containerPort":1}]}"#),
      ["FieldValueForbidden spec.ephemeralContainers[0].ports"]
    ),
    (
      "status", #","status":{"qosClass":"BestEffort"}"#, #","status":{"qosClass":"BestEffort"}"#, []
    ),
    (
      "status", #","status":{"qosClass":"BestEffort"}"#, #","status":{"qosClass":"Guaranteed"}"#,
      ["FieldValueInvalid status.qosClass"]
    ),
  ]

  static func ephemeral(_ container: String) -> String {
    #","ephemeral":[\#(container)]"#
  }

  static func pod(_ more: String, resources: String = "{}") throws -> JSONValue {
    var pod = try JSONValue(
      parsing: #"{"apiVersion":"v1","kind":"Pod","metadata":{"name":"x","namespace":"n"},"#
        + #""spec":{"containers":[{"name":"c","image":"x","resources":\#(resources)}]}\#(more)}"#)
    pod.set(pod["ephemeral"], at: "spec", "ephemeralContainers")
    pod["ephemeral"] = nil
    let resource = try #require(Catalogue.shared.resource(GroupVersionResource(resource: "pods")))
    Defaulting.apply(to: &pod, resource: resource)
    return pod
  }

  static func refused(_ subresource: String, _ before: JSONValue, _ after: JSONValue) throws
    -> [String]
  {
    let resource = try #require(Catalogue.shared.resource(GroupVersionResource(resource: "pods")))
    return Validation.update(
      new: after, old: before, resource: resource, subresource: subresource
    ).map { "\($0.type.rawValue) \($0.field)" }
  }

  @Test(arguments: changes)
  func update(subresource: String, before: String, after: String, causes: [String]) throws {
    #expect(try Self.refused(subresource, Self.pod(before), Self.pod(after)) == causes)
  }

  /// Resources after, and whether they are refused.
  static let sizes: [(String, Bool)] = [
    (#"{"requests":{"cpu":"2"},"limits":{"cpu":"3"}}"#, false),
    (#"{"requests":{"cpu":"4"},"limits":{"cpu":"3"}}"#, true),
    (#"{"requests":{"cpu":"1","a.b/c":"1"},"limits":{"cpu":"3","a.b/c":"1"}}"#, true),
  ]

  @Test(arguments: sizes)
  func resize(resources: String, isRefused: Bool) throws {
    let before = try Self.pod("", resources: #"{"requests":{"cpu":"1"},"limits":{"cpu":"3"}}"#)
    let after = try Self.pod("", resources: resources)
    #expect(try Self.refused("resize", before, after).isEmpty == !isRefused)
  }

  /// Containers (`i` an init container) before and after, and what must be refused.
  static let lists: [([String], [String], [String])] = [
    (["a", "b"], ["a", "b"], []),
    (
      ["a", "b"], ["b", "a"],
      [
        "FieldValueForbidden spec.containers[0].name",
        "FieldValueForbidden spec.containers[1].name",
      ]
    ),
    (["a", "b"], ["a"], ["FieldValueForbidden spec.containers"]),
    (["a"], ["c"], ["FieldValueForbidden spec.containers[0].name"]),
    (["i", "a"], ["a"], ["FieldValueForbidden spec.initContainers"]),
    (["i", "a"], ["i1", "a"], []),
  ]

  /// `resize` changes neither which containers there are nor their order.
  @Test(arguments: lists)
  func resizeKeepsContainers(before: [String], after: [String], causes: [String]) throws {
    func pod(_ names: [String]) throws -> JSONValue {
      var pod = try Self.pod("")
      let containers = names.map { name -> JSONValue in
        [
          "name": .string(String(name.prefix(1))), "image": "x",
          "resources": name.count > 1 ? ["requests": ["cpu": "1"]] : [:],
        ]
      }
      let isInitial = { (container: JSONValue) in container["name"] == "i" }
      pod.set(.array(containers.filter { !isInitial($0) }), at: "spec", "containers")
      pod.set(.array(containers.filter(isInitial)), at: "spec", "initContainers")
      let resource = try #require(Catalogue.shared.resource(GroupVersionResource(resource: "pods")))
      Defaulting.apply(to: &pod, resource: resource)
      return pod
    }
    #expect(try Self.refused("resize", pod(before), pod(after)) == causes)
  }
}
