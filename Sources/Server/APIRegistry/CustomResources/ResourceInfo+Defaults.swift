import JSONDocument
import KubernetesCore
import KubernetesRules
import KubernetesSchema

extension ResourceInfo {
  /// Whether a write gets this version's defaults only before the strategy runs, as it is decoded.
  ///
  /// kube-apiserver always works so, and adds the storage version's defaults to each read. Where
  /// reads skip that, the write defaults the strategy's result instead.
  var defaultsOnlyWhenDecoded: Bool {
    guard let custom, gvr != storageGVR else { return false }
    return custom.schemaRevision == .max || custom.storageSchema?.hasDefaults != true
  }

  /// Rejects a custom object that its defaults made far too large, before anything serializes it.
  func checkDefaultedSize(of object: JSONValue) throws(APIStatus) {
    guard custom?.schema?.hasDefaults == true else { return }
    var remaining = 4 * Registry.maximumObjectBytes
    func fits(_ value: JSONValue) -> Bool {
      remaining -= 1 + (value.stringValue?.utf8.count ?? 0)
      switch value {
      case .array(let items): return items.allSatisfy(fits)
      case .object(let members):
        return members.allSatisfy { name, member in
          remaining -= name.utf8.count
          return fits(member)
        }
      default: return remaining >= 0
      }
    }
    guard fits(object), remaining >= 0 else {
      throw .withoutReason("etcdserver: request is too large")
    }
  }
}
