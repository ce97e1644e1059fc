import ClusterConfiguration
import KubernetesCore
import Testing

struct NodeRegistrationTests {
  @Test(arguments: [
    ("disk=fast", "disk|fast"), ("a.b/c=", "a.b/c|"),
    ("topology.kubernetes.io/zone=a", "topology.kubernetes.io/zone|a"),
    ("x.node.kubernetes.io/y=z", "x.node.kubernetes.io/y|z"), ("disk", "use KEY=VALUE"),
    ("=a", "invalid key"), ("a=b,c=d", "invalid value"), ("k8s.io/a=b", "NodeRestriction"),
    ("node-role.kubernetes.io/db=", "kubectl label node NAME node-role.kubernetes.io/db="),
  ])
  func labels(text: String, expected: String) {
    do {
      let label = try NodeRegistration.label(parsing: text)
      #expect("\(label.key)|\(label.value)" == expected)
    } catch {
      #expect("\(error)".contains(expected))
    }
  }

  @Test(arguments: [
    ("a=b:NoSchedule", "a|b|NoSchedule"), ("x.y/a:NoExecute", "x.y/a||NoExecute"),
    ("a=b", "KEY[=VALUE]:EFFECT"), ("a=b:Never", "PreferNoSchedule"),
    (":NoSchedule", "invalid key"), ("a=b=c:NoSchedule", "invalid value"),
  ])
  func taints(text: String, expected: String) {
    do {
      let taint = try NodeRegistration.taint(parsing: text)
      #expect("\(taint.key)|\(taint.value)|\(taint.effect)" == expected)
    } catch {
      #expect("\(error)".contains(expected))
    }
  }
}
