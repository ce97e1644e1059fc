import JSONDocument
import KubernetesCore
import KubernetesRules
import KubernetesSchema
import Testing

@testable import APIRegistry
@testable import Admission

@Suite struct TokenProjectionTests {
  /// Skipping the shared tree must give the bytes and warnings that a walk of a copy gives.
  @Test(arguments: [[], [["name": "settings", "configMap": ["name": "c"]]]] as [[JSONValue]])
  func skippedPassesWouldChangeNothing(volumes: [JSONValue]) throws {
    let info = try #require(Catalogue.shared.resource(group: "", version: "v1", resource: "pods"))
    var defaulted: JSONValue = ["spec": ["containers": [["name": "c", "image": "i"]]]]
    if !volumes.isEmpty { defaulted.set(.array(volumes), at: "spec", "volumes") }
    Defaulting.apply(to: &defaulted, resource: info)
    var pod = defaulted
    TokenVolume.mount(in: &pod, volumeSuffix: "bcdfg")
    var copy = try JSONValue(parsing: pod.text)
    Defaulting.apply(to: &copy, resource: info)

    PodStrategy().addDefaultedParts(of: pod, to: &defaulted)
    Defaulting.apply(to: &pod, resource: info, stored: defaulted)
    #expect(pod.text == copy.text)
    #expect(TokenProjection.isSource(of: try #require(pod.at("spec", "volumes")?[volumes.count])))
    #expect(ObjectWarnings.volumes(copy["spec"], "spec").isEmpty)
    copy.set("default", at: "spec", "serviceAccountName")
    let errors = Validation.create(copy, resource: info)
    #expect(!errors.contains { $0.field.hasPrefix("spec.volumes") })
  }

  @Test func anEditedProjectionIsNotSkipped() {
    var volume: JSONValue = ["name": "token", "projected": TokenProjection.source]
    volume.set([[:]], at: "projected", "sources")
    #expect(
      ObjectWarnings.volumes(["volumes": [volume]], "spec")
        == [#"volume "token" (Projected) has no sources provided"#])
  }
}
