import JSONDocument

/// One entry of `metadata.ownerReferences`.
public struct OwnerReference: Sendable, Hashable {
  public var apiVersion: String
  public var kind: String
  public var name: String
  public var uid: String
  public var isController: Bool
  public var blockOwnerDeletion: Bool

  public init(
    apiVersion: String, kind: String, name: String, uid: String, isController: Bool = false,
    blockOwnerDeletion: Bool = false
  ) {
    self.apiVersion = apiVersion
    self.kind = kind
    self.name = name
    self.uid = uid
    self.isController = isController
    self.blockOwnerDeletion = blockOwnerDeletion
  }

  public init(_ json: JSONValue) {
    self.init(
      apiVersion: json["apiVersion"]?.stringValue ?? "", kind: json["kind"]?.stringValue ?? "",
      name: json["name"]?.stringValue ?? "", uid: json["uid"]?.stringValue ?? "",
      isController: json["controller"]?.boolValue ?? false,
      blockOwnerDeletion: json["blockOwnerDeletion"]?.boolValue ?? false)
  }

  public var json: JSONValue {
    var object: JSONObject = [
      "apiVersion": .string(apiVersion), "kind": .string(kind), "name": .string(name),
      "uid": .string(uid),
    ]
    if isController { object["controller"] = true }
    if blockOwnerDeletion { object["blockOwnerDeletion"] = true }
    return .object(object)
  }
}
