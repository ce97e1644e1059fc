import KubernetesCore
import KubernetesRules

/// One entry of an Accept header, or a Content-Type.
struct MediaType: Sendable, Hashable {
  var type: String
  var parameters: [String: String] = [:]

  init(_ text: String) { self.init(Substring(text)) }

  init(_ text: Substring) {
    guard text.utf8.contains(UInt8(ascii: ";")) else {
      type = text.trimmed.lowercased()
      return
    }
    let parts = text.utf8.split(separator: UInt8(ascii: ";"), omittingEmptySubsequences: false)
    type = parts.first.map { Substring($0).trimmed.lowercased() } ?? ""
    for part in parts.dropFirst() {
      let sides = part.split(separator: UInt8(ascii: "="), maxSplits: 1)
      guard sides.count == 2 else { continue }
      parameters[Substring(sides[0]).trimmed.lowercased()] = Substring(sides[1]).trimmed
    }
  }

  static func list(_ header: String) -> [MediaType] {
    header.utf8.split(separator: UInt8(ascii: ",")).map { MediaType(Substring($0)) }
  }

  /// What an Accept header names, the best liked first, and wildcards behind what is named.
  static func preferred(_ header: String) -> [MediaType] {
    let types = list(header)
    let isInOrder =
      !types.contains { $0.parameters["q"] != nil }
      && !types.dropLast().contains(where: \.isWildcard)
    if isInOrder { return types }
    // Swift's sort is stable.
    return types.map { (type: $0, weight: $0.parameters["q"].flatMap(Double.init) ?? 1) }
      .sorted {
        $0.weight == $1.weight
          ? !$0.type.isWildcard && $1.type.isWildcard : $0.weight > $1.weight
      }
      .map(\.type)
  }

  private var isWildcard: Bool { type.utf8.last == UInt8(ascii: "*") }
}

/// In which form objects are answered.
struct Representation: Sendable, Hashable {
  enum Format: Sendable { case json, yaml, protobuf }
  enum Transform: String, Sendable {
    case none = ""
    case table = "Table"
    case partial = "PartialObjectMetadata"
  }

  var format = Format.json
  var transform = Transform.none
  /// Of a partial object: whether it is to be a list of them.
  var isOfList = false
  /// Of `meta.k8s.io`, for tables and partial objects.
  var metaVersion = "v1"

  var contentType: String {
    switch format {
    case .json: "application/json"
    case .yaml: "application/yaml"
    case .protobuf: Self.protobufType
    }
  }

  /// What a watch is answered with.
  var streamContentType: String {
    format == .json ? contentType : "\(contentType);stream=watch"
  }

  static let protobufType = "application/vnd.kubernetes.protobuf"
  private static let usualProtobufHeaders: [String] = [",application/json", ", */*", ""].map {
    protobufType + $0
  }

  static let acceptedTypes =
    "application/json, application/yaml, application/vnd.kubernetes.protobuf"
  static let streamedTypes =
    "application/json;stream=watch, application/vnd.kubernetes.protobuf;stream=watch"

  /// Chooses among what the client accepts.
  ///
  /// - Parameters:
  ///   - hasProtobuf: whether the kind has a protobuf form.
  ///   - hasTable: whether it can be shown as a table.
  ///   - hasMetadata: whether its metadata can be shown alone.
  ///   - isStreamable: whether the path takes watches.
  ///   - takesRanges: whether a client may accept `application/*`. Upstream looks at what objects may be answered
  ///     in twice, and the first time takes names and `*/*` alone.
  /// - Throws: 406 where nothing fits.
  init(
    accept header: String?, hasProtobuf: @autoclosure () -> Bool = true,
    hasTable: @autoclosure () -> Bool = true, hasMetadata: Bool = true, isStreamable: Bool = false,
    takesRanges: Bool = false
  ) throws(APIStatus) {
    // What most clients say needs no reading.
    guard let header, header != "application/json", header != "application/json, */*",
      header != "*/*", !header.trimmed.isEmpty
    else { return }
    let hasProtobuf = hasProtobuf()
    if hasProtobuf, Self.usualProtobufHeaders.contains(header) {
      format = .protobuf
      return
    }
    let hasTable = hasTable()
    var isKnown = false
    for accepted in MediaType.preferred(header) {
      switch accepted.type {
      case "application/json", "*/*": format = .json
      case "application/*", "*": if takesRanges { format = .json } else { continue }
      case "application/yaml": format = .yaml
      case Self.protobufType:
        isKnown = true
        let kind = accepted.parameters["as"]
        guard hasProtobuf || kind?.hasPrefix("PartialObjectMetadata") == true, kind != "Table"
        else { continue }
        format = .protobuf
      default: continue
      }
      isKnown = true
      // Nothing else comes as a stream than what is watched.
      if let stream = accepted.parameters["stream"], stream != "watch" { continue }
      guard let kind = accepted.parameters["as"] else {
        // A group or version of nothing.
        if accepted.parameters["g"] != nil || accepted.parameters["v"] != nil { continue }
        return
      }
      guard accepted.parameters["g"] == "meta.k8s.io", let version = accepted.parameters["v"],
        ["v1", "v1beta1"].contains(version)
      else { continue }
      switch kind {
      case "Table" where hasTable: transform = .table
      case "PartialObjectMetadata" where hasMetadata: transform = .partial
      case "PartialObjectMetadataList" where hasMetadata:
        // The v1beta1 message has other field numbers than every other list.
        if format == .protobuf, version == "v1beta1" { continue }
        transform = .partial
        isOfList = true
      default: continue
      }
      metaVersion = version
      return
    }
    guard !isKnown, !takesRanges else { throw .notAcceptable }
    throw .noRepresentation(Self.acceptedTypes + (isStreamable ? ", \(Self.streamedTypes)" : ""))
  }

  /// - Throws: 406 where the metadata of one object are asked for and there is a list, or the other
  ///   way round.
  func check(isList: Bool, _ resource: ResourceInfo) throws(APIStatus) {
    guard transform == .partial, isOfList != isList else { return }
    let group = resource.errorGroup
    let package = group.isEmpty ? "core" : group.prefix { $0 != "." }
    let kind = isList ? resource.listKind : resource.kind
    let type =
      resource.custom == nil
      ? "\(package).\(kind)" : "unstructured.Unstructured\(isList ? "List" : "")"
    throw APIStatus(
      code: 406, reason: "NotAcceptable",
      message: "you requested PartialObjectMetadata\(isOfList ? "List" : ""), but the requested "
        + "object is \(isList ? "" : "not ")a list (*\(type))")
  }

  init() {}
}

extension APIStatus {
  static let notAcceptable = APIStatus(
    code: 406, reason: "NotAcceptable",
    message: "only the following media types are accepted: \(Representation.acceptedTypes)")

  /// Where not even the media type is known.
  static func noRepresentation(_ types: String) -> APIStatus {
    APIStatus(
      code: 406, reason: "NotAcceptable",
      message: "406: Not Acceptable\n\nAvailable representations: \(types)", hasDetails: true)
  }

  /// Of a watch.
  static let notStreamable = APIStatus(
    code: 406, reason: "NotAcceptable",
    message: "only the following media types are accepted: \(Representation.streamedTypes)")
}
