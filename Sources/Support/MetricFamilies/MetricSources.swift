/// The metrics of a process, by the component that serves them upstream.
///
/// A scrape of `/metrics?component=NAME` selects one source, so that each Prometheus job stores a
/// series once.
public struct MetricSources: Sendable {
  public typealias Source = @Sendable () async -> [MetricFamily]

  /// The requested component does not run in this process.
  public struct UnknownComponent: Error, CustomStringConvertible {
    var available: [String]

    public var description: String {
      "the component does not run in this process; omit the component parameter, or use one of: "
        + available.joined(separator: ", ")
    }
  }

  /// The query parameter that selects a component.
  public static let parameter: String = "component"

  private var sources: [String: Source] = [:]

  public init() {}

  public subscript(component: String) -> Source? {
    get { sources[component] }
    set { sources[component] = newValue }
  }

  /// Returns the metrics of `component`, or of all components if it is nil. Families that several
  /// components report are merged, because the text format allows a name only once.
  public func families(of component: String?) async throws(UnknownComponent) -> [MetricFamily] {
    if let component {
      guard let source = sources[component] else {
        throw UnknownComponent(available: sources.keys.sorted())
      }
      return await source()
    }
    var merged: [MetricFamily] = []
    var positions: [String: Int] = [:]
    for (_, source) in sources.sorted(by: { $0.key < $1.key }) {
      for family in await source() {
        if let position = positions[family.name] {
          merged[position] = MetricFamily(
            family.name, family.kind, family.help, merged[position].samples + family.samples)
        } else {
          positions[family.name] = merged.count
          merged.append(family)
        }
      }
    }
    return merged
  }
}
