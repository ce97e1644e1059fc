import JSONDocument
import Keyspace
import KubernetesCore
import KubernetesRules

extension Registry {
  /// The bytes of a stored object in the version that was asked for.
  package func servedBytes(_ entry: Entry, _ info: ResourceInfo) -> [UInt8] {
    guard let custom = info.custom,
      entry.modRevision <= custom.schemaRevision || info.gvr != info.storageGVR,
      var object = try? JSONValue(parsing: entry.value)
    else { return entry.value }
    Conversion.serve(&object, info, revision: entry.modRevision)
    return ObjectCodec.encode(object).bytes(at: entry.modRevision)
  }
}
