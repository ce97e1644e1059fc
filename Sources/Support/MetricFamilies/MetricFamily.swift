import UserText

/// Figures of one name, as servers and nodes' agents show them at `/metrics`.
public struct MetricFamily: Sendable {
  public enum Kind: String, Sendable { case counter, gauge, histogram }

  public struct Sample: Sendable {
    /// `_bucket`, `_sum` or `_count` of a histogram, else empty.
    public var suffix: String
    public var labels: [(name: String, value: String)]
    public var value: Double
    /// When it was measured, in milliseconds since 1970; nil: when it is read.
    public var time: Int64?

    public init(
      suffix: String = "", labels: [(name: String, value: String)], value: Double,
      time: Int64? = nil
    ) {
      self.suffix = suffix
      self.labels = labels
      self.value = value
      self.time = time
    }
  }

  public var name: String
  public var help: String
  public var kind: Kind
  public private(set) var samples: [Sample]

  public init(_ name: String, _ kind: Kind, _ help: String, _ samples: [Sample] = []) {
    self.name = name
    self.help = help
    self.kind = kind
    self.samples = samples
  }

  /// A family of one figure without labels.
  public init(_ name: String, _ kind: Kind, _ help: String, value: some BinaryInteger) {
    self.init(name, kind, help)
    add(Double(value))
  }

  /// Creates a family of one histogram without labels.
  public init(_ name: String, _ help: String, histogram: LatencyHistogram) {
    self.init(name, .histogram, help)
    add(histogram)
  }

  public mutating func add(_ value: Double, _ labels: KeyValuePairs<String, String> = [:]) {
    samples.append(Sample(labels: labels.map { ($0.key, $0.value) }, value: value))
  }

  public mutating func add(
    _ value: some BinaryInteger, _ labels: KeyValuePairs<String, String> = [:]
  ) {
    add(Double(value), labels)
  }

  /// The buckets, sum and count of a histogram.
  public mutating func add(
    _ histogram: LatencyHistogram, _ labels: KeyValuePairs<String, String> = [:]
  ) {
    let labels = labels.map { (name: $0.key, value: $0.value) }
    var total = 0
    for (bound, count) in zip(histogram.bounds + [.infinity], histogram.counts) {
      total += count
      samples.append(
        Sample(
          suffix: "_bucket", labels: labels + [("le", Self.text(bound))], value: Double(total)))
    }
    samples.append(Sample(suffix: "_sum", labels: labels, value: histogram.sumSeconds))
    samples.append(Sample(suffix: "_count", labels: labels, value: Double(total)))
  }

  /// Prometheus' text format, version 0.0.4.
  public static func text(_ families: [MetricFamily]) -> String {
    var text = ""
    for family in families where !family.samples.isEmpty {
      text +=
        "# HELP \(family.name) \(family.help)\n# TYPE \(family.name) \(family.kind.rawValue)\n"
      for sample in family.samples {
        text += family.name + sample.suffix
        if !sample.labels.isEmpty {
          text += "{"
          for (position, label) in sample.labels.enumerated() {
            text += (position > 0 ? "," : "") + "\(label.name)=\"\(escaped(label.value))\""
          }
          text += "}"
        }
        text += " \(Self.text(sample.value))"
        if let time = sample.time { text += " \(time)" }
        text += "\n"
      }
    }
    return text
  }

  private static func escaped(_ value: String) -> String {
    guard value.utf8.contains(where: { $0 == 0x5C || $0 == 0x22 || $0 == 0x0A }) else {
      return value
    }
    return Escaping.doubleQuote.apply(to: value)
  }

  static func text(_ value: Double) -> String {
    if value == .infinity { return "+Inf" }
    if value == -.infinity { return "-Inf" }
    if value.isNaN { return "NaN" }
    return value == value.rounded() && abs(value) < 1e15 ? String(Int(value)) : String(value)
  }
}
