import JSONDocument
import KubernetesCore

// What a server says of itself; these kinds are not among the catalogue's types.
extension ProtobufEncoder {
  /// The message of `APIVersions`, `APIGroup` or `APIGroupList`.
  static func discovery(_ object: JSONValue, kind: String) -> ProtobufWriter {
    var writer = ProtobufWriter()
    switch kind {
    case "APIVersions":
      for version in object.texts("versions") { writer.string(version, field: 1) }
      for address in object["serverAddressByClientCIDRs"]?.arrayValue ?? [] {
        var message = ProtobufWriter()
        message.string(address["clientCIDR"]?.stringValue ?? "", field: 1)
        message.string(address["serverAddress"]?.stringValue ?? "", field: 2)
        writer.message(message, field: 2)
      }
    case "APIGroup": writer = group(object)
    default:
      for member in object["groups"]?.arrayValue ?? [] { writer.message(group(member), field: 1) }
    }
    return writer
  }

  private static func group(_ object: JSONValue) -> ProtobufWriter {
    func version(_ value: JSONValue?) -> ProtobufWriter {
      var writer = ProtobufWriter()
      writer.string(value?["groupVersion"]?.stringValue ?? "", field: 1)
      writer.string(value?["version"]?.stringValue ?? "", field: 2)
      return writer
    }
    var writer = ProtobufWriter()
    writer.string(object["name"]?.stringValue ?? "", field: 1)
    for member in object["versions"]?.arrayValue ?? [] {
      writer.message(version(member), field: 2)
    }
    writer.message(version(object["preferredVersion"]), field: 3)
    return writer
  }

  /// The message of an `APIGroupDiscoveryList`: groups with their versions and resources.
  func aggregatedDiscovery(_ object: JSONValue) throws(ProtobufError) -> ProtobufWriter {
    var list = try metadata(object, "ListMeta")
    for group in object["items"]?.arrayValue ?? [] {
      var message = try metadata(group, "ObjectMeta")
      for version in group["versions"]?.arrayValue ?? [] {
        message.message(Self.version(version), field: 2)
      }
      list.message(message, field: 2)
    }
    return list
  }

  private static func version(_ object: JSONValue) -> ProtobufWriter {
    var writer = ProtobufWriter()
    writer.string(object["version"]?.stringValue ?? "", field: 1)
    for resource in object["resources"]?.arrayValue ?? [] {
      writer.message(Self.resource(resource), field: 2)
    }
    writer.string(object["freshness"]?.stringValue ?? "", field: 3)
    return writer
  }

  private static func resource(_ object: JSONValue) -> ProtobufWriter {
    var writer = ProtobufWriter()
    writer.string(object["resource"]?.stringValue ?? "", field: 1)
    writer.message(Self.kind(object["responseKind"]), field: 2)
    writer.string(object["scope"]?.stringValue ?? "", field: 3)
    writer.string(object["singularResource"]?.stringValue ?? "", field: 4)
    for verb in object.texts("verbs") { writer.string(verb, field: 5) }
    for name in object.texts("shortNames") { writer.string(name, field: 6) }
    for category in object.texts("categories") { writer.string(category, field: 7) }
    for subresource in object["subresources"]?.arrayValue ?? [] {
      var message = ProtobufWriter()
      message.string(subresource["subresource"]?.stringValue ?? "", field: 1)
      message.message(Self.kind(subresource["responseKind"]), field: 2)
      for verb in subresource.texts("verbs") { message.string(verb, field: 4) }
      writer.message(message, field: 8)
    }
    return writer
  }

  private static func kind(_ object: JSONValue?) -> ProtobufWriter {
    var writer = ProtobufWriter()
    for (index, name) in ["group", "version", "kind"].enumerated() {
      writer.string(object?[name]?.stringValue ?? "", field: index + 1)
    }
    return writer
  }
}
