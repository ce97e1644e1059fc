import JSONDocument
import KubernetesSchema
import Testing

/// Which quantities of an earlier object take the words of a later one.
@Suite struct EqualAmountsTests {
  static let cases: [(kind: String, earlier: String, later: String, isSame: Bool)] = [
    ("Pod", #"{"containers":[{"resources":{"requests":{"memory":"%"}}}]}"#, "1Ki 1024", true),
    ("Pod", #"{"containers":[{"resources":{"requests":{"memory":"%"}}}]}"#, "1Ki 1025", false),
    ("Pod", #"{"containers":[{"name":"%"}]}"#, "1k 1000", false),
    ("Pod", #"{"volumes":[{"emptyDir":{"sizeLimit":"%"}}]}"#, "1e3 1k", true),
    ("Pod", #"{"nodeSelector":{"a":"%"}}"#, "1e3 1k", false),
    (
      "PersistentVolumeClaim", #"{"resources":{"requests":{"storage":"%"}}}"#, "1Gi 1073741824",
      true
    ),
    (
      "Deployment", #"{"template":{"spec":{"containers":[{"resources":{"limits":{"cpu":"%"}}}]}}}"#,
      "1.500 1500m", true
    ),
  ]

  @Test(arguments: cases)
  func restated(kind: String, pattern: String, texts: String, isSame: Bool) throws {
    let resource = try info(kind)
    let objects = try texts.split(separator: " ").map { text -> JSONValue in
      let parts = pattern.split(separator: "%", omittingEmptySubsequences: false)
      return ["spec": try JSONValue(parsing: parts.joined(separator: String(text)))]
    }
    let restated = EqualAmounts.restate(objects[0], as: objects[1], resource: resource)
    #expect(restated == objects[isSame ? 1 : 0])
  }

  @Test func whatIsNotThereLaterStays() throws {
    let resource = try info("ResourceQuota")
    let earlier: JSONValue = ["spec": ["hard": ["pods": "1k", "memory": "1Ki", "cpu": "2"]]]
    let later: JSONValue = ["spec": ["hard": ["pods": "1000", "cpu": "3"]]]
    #expect(
      EqualAmounts.restate(earlier, as: later, resource: resource)
        == ["spec": ["hard": ["pods": "1000", "memory": "1Ki", "cpu": "2"]]])
  }
}
