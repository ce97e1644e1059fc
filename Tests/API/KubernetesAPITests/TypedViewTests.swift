import Foundation
import JSONDocument
import KubernetesCore
import KubernetesSchema
import TestSupport
import Testing

@Suite struct TypedViewTests {
  private static let generated: URL = Repository.root
    .appendingPathComponent("Sources/API/KubernetesCore/Views/Generated")

  /// Returns the type that a view must give to a field, without optionality or namespace.
  private static func swiftType(_ type: FieldType) -> String {
    switch type {
    case .string, .bytes: return "String"
    case .boolean: return "Bool"
    case .integer: return "Int64"
    case .number: return "Double"
    case .list(let element): return "[\(swiftType(element))]"
    case .map(let element): return "MapView<\(swiftType(element))>"
    case .type(let id):
      let info = Catalogue.shared.type(id)
      switch info.special {
      case .time, .microTime: return "Timestamp"
      case .any, .anyObject: return "JSONValue"
      default: return info.shortName == "JSONSchemaProps" ? "JSONValue" : info.shortName
      }
    }
  }

  /// Computed properties have no reflection, so this reads the generated source.
  @Test func everyViewHasExactlyTheFieldsOfItsCatalogueType() throws {
    var views: [String: [String]] = [:]
    for file in try FileManager.default.contentsOfDirectory(atPath: Self.generated.path) {
      let text = try String(contentsOfFile: "\(Self.generated.path)/\(file)", encoding: .utf8)
      for view in text.components(separatedBy: "/// A view of `").dropFirst() {
        let properties = view.split(separator: "\n").filter { $0.hasSuffix("} }") }
        views[String(view.prefix { $0 != "`" })] = properties.map { line in
          let words = Array(line.split(separator: " ").drop { $0.hasPrefix("@") })
          let type = words[3].replacingOccurrences(
            of: #"\w+V\d\w*\.|\?"#, with: "", options: .regularExpression)
          let keys = line.split(separator: "\"")
          return "\(words[2].filter { $0 != "`" }) \(type) \(keys[1]) \(keys[3])"
        }
      }
    }
    #expect(views["core.v1.PodSpec"]?.contains("nodeName: String nodeName nodeName") == true)
    for (name, properties) in views {
      let type = try #require(Catalogue.shared.types.first { $0.name.hasSuffix(".\(name)") })
      let fields = type.fields.map {
        "\($0.name): \(Self.swiftType($0.type)) \($0.name) \($0.name)"
      }
      #expect(properties == fields, "\(name)")
    }
  }

  @Test func editsKeepUnknownFieldsAndEmptyValuesRemoveFields() throws {
    var pod = CoreV1.Pod(
      try JSONValue(
        parsing: #"""
          {"x":1,"metadata":{"labels":{"a":"b"},"finalizers":["f"]},
           "spec":{"x":2,"nodeName":"n","priority":3,"containers":[{"name":"c","x":3}]}}
          """#))
    pod.metadata.labels["a"] = nil
    pod.metadata.finalizers = []
    pod.spec.nodeName = ""
    pod.spec.priority = nil
    pod.spec.hostUsers = false
    pod.spec.containers[0].resources.limits["cpu"] = Quantity(milliValue: 500)
    pod.status.startTime = Timestamp(microseconds: 1_500_000)
    let expected = try JSONValue(
      parsing: #"""
        {"x":1,"metadata":{},"status":{"startTime":"1970-01-01T00:00:01Z"},"spec":{"x":2,
         "hostUsers":false,"containers":[{"name":"c","x":3,"resources":{"limits":{"cpu":"500m"}}}]}}
        """#)
    #expect(pod.json == expected)
    var lease = CoordinationV1.Lease()
    lease.spec.renewTime = Timestamp(microseconds: 1_500_000)
    #expect(lease.json == ["spec": ["renewTime": "1970-01-01T00:00:01.500000Z"]])
  }

  @Test func absentAndMistypedFieldsReadAsEmpty() {
    let spec = CoreV1.PodSpec([
      "nodeName": 1, "priority": "1", "containers": "c", "overhead": ["cpu": "x"], "os": [:],
    ])
    #expect(spec.nodeName.isEmpty && spec.priority == nil && spec.hostNetwork == nil)
    #expect(spec.containers.isEmpty && spec.overhead.dictionary.isEmpty)
    #expect(spec.os.isPresent && !spec.affinity.nodeAffinity.isPresent)
  }

  @Test func podRequestsCountSidecarsInitPeakAndOverhead() {
    func container(_ cpu: String, _ policy: String = "") -> CoreV1.Container {
      CoreV1.Container([
        "restartPolicy": .string(policy), "resources": ["requests": ["cpu": .string(cpu)]],
      ])
    }
    var pod = CoreV1.Pod()
    pod.spec.containers = [container("1"), container("2")]
    pod.spec.initContainers = [container("1", "Always"), container("2")]
    #expect(pod.requests("cpu") == Quantity(4))
    pod.spec.initContainers.append(container("9"))
    pod.spec.overhead = ["cpu": Quantity(1)]
    #expect(pod.requests("cpu") == Quantity(11))
  }
}
