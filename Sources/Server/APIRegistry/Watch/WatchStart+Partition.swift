import JSONDocument
import Keyspace
import KubernetesCore

extension WatchStart {
  private static let nodeNamePath: [[UInt8]] = [Array("spec".utf8), Array("nodeName".utf8)]
  private static let separator: UInt8 = UInt8(ascii: "/")

  /// Returns the narrowest partition that contains every event of the watch.
  ///
  /// - Parameter scope: The key prefix of the resource in all namespaces.
  func partition(in scope: Key) -> WatchPartition {
    let namespaceStart = scope.bytes.count
    let name: WatchPartition.Index = { event in
      [Array(event.key.bytes[namespaceStart...].drop { $0 != Self.separator }.dropFirst())]
    }
    let namespace = prefix.bytes[namespaceStart...].prefix { $0 != Self.separator }
    let selectedName =
      onlyKey.map { Array($0.bytes.dropFirst(namespaceStart + namespace.count + 1)) }
      ?? selection.fields?.exactName.map { Array($0.utf8) }
    if let selectedName {
      return WatchPartition(scope: scope, indexName: "name", value: selectedName, index: name)
    }
    // A custom resource may store any string there, also one with JSON escapes.
    let node = selection.fields?.terms.first { $0.field == "spec.nodeName" && !$0.negated }?.value
    if let node, !node.isEmpty, info.custom == nil {
      return WatchPartition(
        scope: scope, indexName: "node", value: Array(node.utf8), index: Self.nodeNames)
    }
    guard !namespace.isEmpty else {
      return WatchPartition(scope: scope, indexName: "all", value: []) { _ in [[]] }
    }
    return WatchPartition(scope: scope, indexName: "namespace", value: Array(namespace)) { event in
      [Array(event.key.bytes[namespaceStart...].prefix { $0 != Self.separator })]
    }
  }

  /// Returns the object's node before and after the event.
  @Sendable private static func nodeNames(_ event: Event) -> [[UInt8]] {
    func nodeName(_ bytes: [UInt8]) -> [UInt8]? {
      JSONScan.range(of: nodeNamePath, in: bytes).map { Array(bytes[$0].dropFirst().dropLast()) }
    }
    let new = event.kind == .put ? nodeName(event.value) : nil
    let old = event.previous.flatMap { nodeName($0.value) }
    return [new, old == new ? nil : old].compactMap { $0 }
  }
}
