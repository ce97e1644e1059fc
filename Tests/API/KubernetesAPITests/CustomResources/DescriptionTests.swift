import JSONDocument
import Testing

@testable import KubernetesRules

/// What the documents say of custom resources; who generates clients takes the names from there.
@Suite struct DescriptionTests {
  private static func document(hasScale: Bool) throws -> JSONValue {
    let object = try DefinitionTests.definition { object in
      object.set("cert-manager.io", at: "spec", "group")
      object.set("widgets.cert-manager.io", at: "metadata", "name")
      guard hasScale, var version = object.at("spec", "versions")?[0] else { return }
      version["subresources"] = [
        "scale": ["specReplicasPath": ".spec.a", "statusReplicasPath": ".status.a"]
      ]
      object.set([version], at: "spec", "versions")
    }
    let catalogue = CustomCatalogue(
      definitions: [(DefinitionTests.established(object), 5)], previous: CustomCatalogue())
    let resources = catalogue.resources(group: "cert-manager.io", version: "v1")
    return try JSONValue(parsing: OpenAPI.v3(custom: resources))
  }

  @Test func operationsHaveUpstreamsNamesAndParameters() throws {
    let document = try Self.document(hasScale: true)
    let path = "/apis/cert-manager.io/v1/namespaces/{namespace}/widgets"
    let cases: [(path: String, method: String, name: String, parameters: Int, hasBody: Bool)] = [
      (path, "get", "listCertManagerIoV1NamespacedWidget", 10, false),
      (path, "delete", "deleteCertManagerIoV1CollectionNamespacedWidget", 10, false),
      (path + "/{name}", "get", "readCertManagerIoV1NamespacedWidget", 1, false),
      (path + "/{name}", "delete", "deleteCertManagerIoV1NamespacedWidget", 4, true),
      (path + "/{name}/scale", "get", "readCertManagerIoV1NamespacedWidgetScale", 1, false),
    ]
    for (path, method, name, parameters, hasBody) in cases {
      let operation = document.at("paths", path, method)
      #expect(operation?["operationId"]?.stringValue == name)
      #expect(operation?["tags"] == ["certManagerIo_v1"])
      #expect(operation?["parameters"]?.arrayValue?.count == parameters, "\(name)")
      #expect((operation?["requestBody"] != nil) == hasBody, "\(name)")
      #expect(operation?.at("x-kubernetes-group-version-kind", "kind") == "Widget")
    }
  }

  @Test(arguments: [true, false]) func onlyWhatIsUsedIsDescribed(hasScale: Bool) throws {
    let schemas = try Self.document(hasScale: hasScale).at("components", "schemas")
    #expect((schemas?["io.k8s.api.autoscaling.v1.Scale"] != nil) == hasScale)
    let metadata = schemas?.at("io.cert-manager.v1.Widget", "properties", "metadata")
    #expect(metadata != nil && metadata?["default"] == nil)
  }
}
