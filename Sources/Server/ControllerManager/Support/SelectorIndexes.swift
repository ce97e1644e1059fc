import JSONDocument
import KubernetesClient
import KubernetesCore

/// Finds the objects that a label selector matches, without reading their whole namespace.
struct LabelIndex: Sendable {
  private static let name: String = "labels"
  private let informer: Informer

  init(_ informer: Informer) {
    self.informer = informer
    informer.addIndex(Self.name, Self.values)
  }

  func objects(in namespace: String, matching selector: LabelSelector) -> [JSONValue] {
    if selector.matchesNothing { return [] }
    let value = Self.narrowestValue(of: selector, in: namespace, index: Self.name, informer)
    return informer.list(index: Self.name, value: value)
      .filter { selector.matches($0.meta.labelObject) }
  }

  /// Returns the entry with the fewest objects that holds all matches of a selector.
  ///
  /// - Parameter index: An index that files objects under `values`.
  static func narrowestValue(
    of selector: LabelSelector, in namespace: String, index: String, _ informer: Informer
  ) -> String {
    requiredValues(of: selector, in: namespace)
      .map { (value: $0, count: informer.count(index: index, value: $0)) }
      .min { $0.count < $1.count }?.value ?? namespace
  }

  /// The object's namespace, and each of its labels qualified by the namespace.
  @Sendable static func values(_ object: JSONValue) -> [String] {
    let namespace = object.meta.namespace
    var values = [namespace]
    for (key, value) in object.meta.labelObject ?? [:] {
      values.append(qualified(key, value.stringValue ?? "", in: namespace))
    }
    return values
  }

  /// The qualified labels that every object matching `selector` has.
  fileprivate static func requiredValues(of selector: LabelSelector, in namespace: String)
    -> [String]
  {
    selector.requirements.compactMap { requirement in
      guard [.equals, .doubleEquals, .in].contains(requirement.operator),
        requirement.values.count == 1
      else { return nil }
      return qualified(requirement.key, requirement.values[0], in: namespace)
    }
  }

  private static func qualified(_ key: String, _ value: String, in namespace: String) -> String {
    namespace + "/" + key + "=" + value
  }
}

/// Finds the objects whose label selector matches a pod, without reading their whole namespace.
struct SelectorIndex: Sendable {
  private static let name: String = "selector"
  private let informer: Informer
  private let selector: @Sendable (JSONValue) -> LabelSelector

  init(_ informer: Informer, selector: @escaping @Sendable (JSONValue) -> LabelSelector) {
    self.informer = informer
    self.selector = selector
    informer.addIndex(SharedIndex.namespace, StandardIndex.namespace)
    informer.addIndex(Self.name) { object in
      let (selector, namespace) = (selector(object), object.meta.namespace)
      if selector.matchesNothing { return [] }
      // A match has all required labels, so one of them is enough to find the selector.
      return [LabelIndex.requiredValues(of: selector, in: namespace).max() ?? namespace]
    }
  }

  /// Returns the objects that select the pod before or after a change, each once.
  func objects(selecting delta: InformerDelta) -> [JSONValue] {
    let current = objects(selecting: delta.object)
    guard let old = delta.old, old.meta.labelObject != delta.object.meta.labelObject else {
      return current
    }
    return current
      + objects(selecting: old).filter { old in !current.contains { $0.key == old.key } }
  }

  func objects(selecting pod: JSONValue) -> [JSONValue] {
    guard informer.count(index: SharedIndex.namespace, value: pod.meta.namespace) > 0
    else { return [] }
    let labels = pod.meta.labelObject
    return LabelIndex.values(pod).flatMap { informer.list(index: Self.name, value: $0) }
      .filter { selector($0).matches(labels) }
  }
}
