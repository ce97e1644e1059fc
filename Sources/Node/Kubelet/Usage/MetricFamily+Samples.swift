import KubernetesCore
import MetricFamilies

extension MetricFamily.Sample {
  /// - Parameter time: nil: of the moment when it is read.
  init(_ labels: [(name: String, value: String)], _ value: Double, _ time: Timestamp? = nil) {
    self.init(labels: labels, value: value, time: time?.milliseconds)
  }
}

extension [MetricFamily] {
  mutating func add(
    _ name: String, _ kind: MetricFamily.Kind, _ help: String, _ samples: [MetricFamily.Sample]
  ) {
    append(MetricFamily(name, kind, help, samples))
  }
}
