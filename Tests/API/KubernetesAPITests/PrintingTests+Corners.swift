import JSONDocument
import KubernetesRules
import Testing

/// Cells of objects that say less, more or something else than most do.
extension PrintingTests {
  static let none: [JSONValue] = ["<unknown>", "<none>", "<none>", "<none>", "<none>"]

  /// A pod of two containers that have ended, the second with this exit code.
  private static func ended(_ phase: String, _ second: String) -> String {
    #"""
    {"metadata":{"name":"a"},"spec":{"containers":[{"name":"c"},{"name":"d"}]},"status":{"phase":"\#(phase)",
     "containerStatuses":[{"name":"c","state":{"terminated":{"exitCode":0,"reason":"Completed"}}},\#(second)]}}
    """#
  }

  static let corners: [(String, String, [JSONValue])] = [
    // A failure shows, though the first container has done what it should.
    (
      "Pod",
      ended("Failed", #"{"name":"d","state":{"terminated":{"exitCode":1,"reason":"Error"}}}"#),
      ["a", "0/2", "Error", "0"] + none
    ),
    (
      "Pod", ended("Running", #"{"name":"d","ready":true,"state":{"running":{}}}"#),
      ["a", "1/2", "NotReady", "0"] + none
    ),
    (
      "IngressClass",
      #"""
      {"metadata":{"name":"a","annotations":{"ingressclass.kubernetes.io/is-default-class":"true"}},
       "spec":{"controller":"x"}}
      """#, ["a (default)", "x", "<none>", "<unknown>"]
    ),
    (
      "StorageClass",
      #"""
      {"metadata":{"name":"a","annotations":{"storageclass.beta.kubernetes.io/is-default-class":"true"}},
       "provisioner":"p","reclaimPolicy":"Delete","volumeBindingMode":"Immediate"}
      """#, ["a (default)", "p", "Delete", "Immediate", false, "<unknown>"]
    ),
    // Rules are counted, with a host or without.
    (
      "Ingress",
      #"{"metadata":{"name":"a"},"spec":{"rules":[{"host":"x"},{},{"host":"y"},{"host":"z"},{}]}}"#,
      ["a", "<none>", "x,y,z + 2 more...", "", "80", "<unknown>"]
    ),
    (
      "EndpointSlice", #"{"metadata":{"name":"e"},"addressType":"IPv4","ports":[{"name":""}]}"#,
      ["e", "IPv4", "<unset>", "<unset>", "<unknown>"]
    ),
    (
      "PersistentVolumeClaim",
      #"""
      {"metadata":{"name":"a","annotations":{"volume.beta.kubernetes.io/storage-class":"old"}},
       "spec":{"storageClassName":"new","volumeAttributesClassName":""},"status":{"phase":"Pending"}}
      """#, ["a", "Pending", "", "", "", "old", "", "<unknown>", "<unset>"]
    ),
    (
      "PersistentVolume",
      #"""
      {"metadata":{"name":"a","annotations":{"volume.beta.kubernetes.io/storage-class":"old"}},
       "spec":{"capacity":{"storage":"1Gi"},"storageClassName":"new"},"status":{"phase":"Available"}}
      """#,
      ["a", "1Gi", "", "", "Available", "", "old", "<unset>", "", "<unknown>", "<unset>"]
    ),
    (
      "ResourceQuota",
      #"""
      {"metadata":{"name":"a"},"status":{"hard":{"limits.cpu":"2","limitsx":"3"},"used":{"limits.cpu":"1"}}}
      """#, ["a", "limitsx: 0/3", "limits.cpu: 1/2", "<unknown>"]
    ),
    (
      "Node", #"{"metadata":{"name":"n"},"status":{"nodeInfo":{"architecture":"arm64"}}}"#,
      [
        "n", "Unknown", "<none>", "<unknown>", "", "<none>", "<none>", "<unknown>",
        "<unknown> (arm64)", "<unknown>",
      ]
    ),
    (
      "ControllerRevision",
      #"""
      {"metadata":{"name":"a","ownerReferences":[{"apiVersion":"Example.com/v1","kind":"Kind","name":"B","controller":true}]},
       "revision":2}
      """#, ["a", "kind.example.com/B", 2, "<unknown>"]
    ),
    (
      "ValidatingAdmissionPolicyBinding",
      #"{"metadata":{"name":"x"},"spec":{"policyName":"p","paramRef":{"name":"n"}}}"#,
      ["x", "p", "*/n", "<unknown>"]
    ),
    // What is reported lacks just what the target is about.
    (
      "HorizontalPodAutoscaler",
      #"""
      {"apiVersion":"autoscaling/v2","metadata":{"name":"h"},"spec":{"scaleTargetRef":{"kind":"Deployment","name":"d"},
       "maxReplicas":3,"metrics":[{"type":"Pods","pods":{"metric":{"name":"m"},"target":{"type":"AverageValue","averageValue":"5"}}}]},
       "status":{"currentMetrics":[{"type":"Pods","pods":{"metric":{"name":"m"},"current":{"value":"1"}}}]}}
      """#, ["h", "Deployment/d", "<nil>/5", "<unset>", 3, 0, "<unknown>"]
    ),
  ]

  @Test(arguments: corners)
  func cellsOfCorners(kind: String, text: String, cells: [JSONValue]) throws {
    let found = TablePrinter.cells(
      for: try JSONValue(parsing: text), resource: try info(kind), now: Self.now)
    #expect(found == cells)
  }

  /// Kinds without columns of their own have no list of rows where there are none.
  @Test(arguments: [("LimitRange", "null"), ("ClusterRole", "null"), ("ConfigMap", "[]")])
  func tablesOfNothing(kind: String, rows: String) throws {
    let table = TablePrinter.table(
      objects: [], resource: try info(kind), resourceVersion: "7", now: Self.now)
    #expect(table["rows"]?.text == rows)
  }
}
