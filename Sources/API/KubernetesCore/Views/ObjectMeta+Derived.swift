import JSONDocument

extension JSONValue {
  /// The metadata of an object of any kind.
  public var meta: MetaV1.ObjectMeta {
    get { MetaV1.ObjectMeta(self["metadata"] ?? .null) }
    set { self[member: "metadata"] = newValue.json }
  }

  /// Creates an object from a map of strings, with the keys in sorted order.
  public init(strings: [String: String]) { self = .object(MapView(strings).object) }

  /// The string members of an object; empty for any other value.
  public var stringMembers: [String: String] { MapView(object: objectValue ?? [:]).dictionary }
}

extension MetaV1.ObjectMeta {
  public var isBeingDeleted: Bool { json["deletionTimestamp"]?.stringValue != nil }

  /// `creationTimestamp` unparsed, which sorts chronologically; empty if absent.
  public var creationText: String { json[string: "creationTimestamp"] }

  /// The labels in the form that `LabelSelector` matches; nil if absent.
  public var labelObject: JSONObject? { json["labels"]?.objectValue }

  public func label(_ key: String) -> String? { json.at("labels", key)?.stringValue }
  public func annotation(_ key: String) -> String? { json.at("annotations", key)?.stringValue }

  /// The owner reference with `controller: true`.
  public var controller: OwnerReference? {
    json["ownerReferences"]?.arrayValue?.first { $0["controller"]?.boolValue == true }
      .map { OwnerReference($0) }
  }
}
