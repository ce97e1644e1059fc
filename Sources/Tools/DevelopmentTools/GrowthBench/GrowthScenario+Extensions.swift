import JSONDocument

extension GrowthScenario {
  /// CRDs, custom resources and aggregated APIs.
  static let extensions: [GrowthScenario] = [
    GrowthScenario(
      "crds", usualCount: 50, readyLimitSeconds: 1, item: definition,
      use: { name in
        let version = "/apis/\(group(of: name))/v1"
        return [
          .fetch(path: "/apis", accept: aggregatedDiscovery), .fetch(path: version),
          .fetch(path: "/openapi/v3"), .fetch(path: "/openapi/v3" + version),
        ]
      }),
    GrowthScenario(
      "custom-resources", usualCount: 300, setup: definition("base-0"),
      item: { [customResource($0)] }),
    GrowthScenario(
      "custom-resources-among-crds", usualCount: 20,
      setup: definition("base-0") + [webhook("Validating", "base")],
      item: { [customResource($0)] }, filler: definition),
    // The Service does not exist, so the server opens no connection.
    GrowthScenario(
      "apiservices", usualCount: 10,
      item: { name in
        let services = GrowthKind(
          "apiregistration.k8s.io/v1", "APIService", "apiservices", namespace: nil)
        let spec = """
          "spec": {"group": "\(name).example.com", "version": "v1", "groupPriorityMinimum": 100,
            "versionPriority": 10, "service": {"namespace": "default", "name": "\(name)"}}
          """
        return [
          services.create("v1.\(name).example.com", spec),
          services.expect("v1.\(name).example.com", condition: "Available", "False"),
        ]
      }),
  ]

  private static let aggregatedDiscovery: String =
    "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList"

  /// An add-on brings about ten CRDs in one group. Each added CRD has a group of its own.
  private static func group(of name: String) -> String {
    name.hasPrefix("filler") ? "group-\(number(of: name) / 10).example.com" : "\(name).example.com"
  }

  @Sendable private static func definition(_ name: String) -> [GrowthStep] {
    let definitions = GrowthKind(
      "apiextensions.k8s.io/v1", "CustomResourceDefinition", "customresourcedefinitions",
      namespace: nil)
    let kind = "Widget\(number(of: name))"
    let plural = kind.lowercased() + "s"
    let properties = (0..<50).map {
      #""field\#($0)": {"type": "string", "maxLength": 63, "description": "Field \#($0)."}"#
    }
    let spec = """
      "spec": {"group": "\(group(of: name))", "scope": "Namespaced",
        "names": {"kind": "\(kind)", "plural": "\(plural)"},
        "versions": [{"name": "v1", "served": true, "storage": true,
          "schema": {"openAPIV3Schema": {"type": "object", "properties": {
            "spec": {"type": "object", "properties": {\(properties.joined(separator: ", "))}}}}}}]}
      """
    let fullName = "\(plural).\(group(of: name))"
    return [
      definitions.create(fullName, spec), definitions.expect(fullName, condition: "Established"),
    ]
  }

  private static func customResource(_ name: String) -> GrowthStep {
    GrowthKind("base-0.example.com/v1", "Widget0", "widget0s")
      .create(name, #""spec": {"field0": "value"}"#)
  }
}
