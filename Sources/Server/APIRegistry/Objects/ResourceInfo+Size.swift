import KubernetesCore
import KubernetesRules
import KubernetesSchema

extension ResourceInfo {
  /// Rejects an object that exceeds etcd's limit in the encoding that upstream stores.
  ///
  /// That is protobuf for built-in kinds, where escaped characters count once. Their JSON must still
  /// fit a request body, so that every client can update the object.
  func checkStoredSize(of json: [UInt8]) throws(APIStatus) {
    let limit = Registry.maximumObjectBytes
    guard json.count > limit else { return }
    if custom == nil, json.count <= 2 * limit, gvr == storageGVR,
      let protobuf = ProtobufKind(apiVersion: apiVersion, kind: kind, typeName: typeName),
      let item = try? protobuf.item(json[...]), item.count <= limit
    {
      return
    }
    // Clients know this message.
    throw .withoutReason("etcdserver: request is too large")
  }
}
