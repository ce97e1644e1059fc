import JSONDocument
import KubernetesCore
import KubernetesRules

/// Between the versions in which one stored object can be served.
package enum Conversion {
  package static func convert(
    _ object: inout JSONValue, from: GroupVersionResource, to: GroupVersionResource
  ) {
    guard from != to else { return }
    StrategyTable.strategy(forBuiltIn: from).convert(&object, to: to)
    object["apiVersion"] = .string(to.apiVersion)
  }

  /// An object in another version as field managers compare it.
  static func compared(
    _ object: JSONValue, from: GroupVersionResource, to: GroupVersionResource
  ) -> JSONValue {
    var object = object
    convert(&object, from: from, to: to)
    StrategyTable.strategy(forBuiltIn: from).addConversionDefaults(to: &object, from: from)
    return object
  }

  /// An object as it is stored, in the version of a resource.
  package static func serve(_ object: inout JSONValue, _ info: ResourceInfo, revision: UInt64) {
    guard let custom = info.custom else {
      return convert(&object, from: info.storageGVR, to: info.gvr)
    }
    let isPresent = revision == 0 || revision > custom.schemaRevision
    guard !isPresent || info.gvr != info.storageGVR else { return }
    custom.decodeStored(&object)
    custom.convert(&object, isStored: false)
  }
}
