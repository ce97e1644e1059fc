import JSONDocument
import KubernetesCore
import KubernetesSchema
import NIOCore
import YAMLDocument

/// Reads the body of a request, JSON or YAML, into a tree.
enum RequestBody {
  struct Parsed {
    var value: JSONValue
    /// Members that an object has more than once.
    var problems = TextProblems()
    /// Whether it has parts that other objects have too.
    var isSharing = false
  }

  /// - Parameters:
  ///   - kind: what is expected; nil for options, of which messages say only what is wrong.
  ///   - isTyped: whether the object becomes one of a fixed type, in which objects that stand under one
  ///     name are united.
  static func parse(_ request: APIRequest, kind: String?, isTyped: Bool = true) throws(APIStatus)
    -> Parsed
  {
    switch request.contentType {
    case "", "application/json": break
    case "application/yaml": return try yaml(request.body, kind: kind)
    case "application/vnd.kubernetes.protobuf":
      let bytes = Array(request.body.readableBytesView)
      if let text = ProtobufDecoder.text(of: bytes),
        let result = try? JSONValue.parse(
          text, findDuplicates: true, mergesDuplicates: isTyped, sharing: ObjectCodec.subtrees),
        result.duplicates.isEmpty
      {
        return Parsed(value: result.value, isSharing: result.isSharing)
      }
      do throws(ProtobufError) {
        return Parsed(value: try ProtobufDecoder.decode(bytes))
      } catch {
        throw unreadable(request.body, kind: kind, "\(error)")
      }
    default:
      throw APIStatus(
        code: 415, reason: "UnsupportedMediaType",
        message: "the body of the request was in an unknown format - accepted media types "
          + "include: application/json, application/yaml, application/vnd.kubernetes.protobuf")
    }
    return try json(request.body, kind: kind, isTyped: isTyped)
  }

  private static func json(_ body: ByteBuffer, kind: String?, isTyped: Bool) throws(APIStatus)
    -> Parsed
  {
    let parsed: Parsed
    do throws(JSONError) {
      let result = try JSONValue.parse(
        body.readableBytesView, findDuplicates: true, mergesDuplicates: isTyped,
        sharing: ObjectCodec.subtrees)
      parsed = Parsed(
        value: result.value,
        problems: TextProblems(
          duplicates: result.duplicates, in: isTyped ? body.readableBytesView : ByteBufferView()),
        isSharing: result.isSharing)
    } catch {
      throw unreadable(
        body, kind: kind, "couldn't get version/kind; json parse error: \(error.message)")
    }
    if isTyped, kind != nil, let problem = headProblem(parsed.value) {
      throw unreadable(
        body, kind: kind,
        "couldn't get version/kind; json parse error: json: cannot unmarshal \(problem)")
    }
    return parsed
  }

  /// Why kind and version can't be told from a body, in the words of Go's decoder.
  private static func headProblem(_ value: JSONValue) -> String? {
    guard value.objectValue != nil || value.isNull else {
      return "\(value.typeName) into Go value of type struct { "
        + "APIVersion string \"json:\\\"apiVersion,omitempty\\\"\"; "
        + "Kind string \"json:\\\"kind,omitempty\\\"\" }"
    }
    for name in ["apiVersion", "kind"] {
      if let member = value[name], member.stringValue == nil, !member.isNull {
        return "\(member.typeName) into Go struct field .\(name) of type string"
      }
    }
    return nil
  }

  private static func yaml(_ body: ByteBuffer, kind: String?) throws(APIStatus) -> Parsed {
    do throws(YAMLReader.Failure) {
      let document = try YAMLReader.readVerbatim(body.readableBytesView)
      return Parsed(
        value: document.value, problems: TextProblems(repeatedYAMLKeys: document.repeated))
    } catch {
      throw unreadable(body, kind: kind, error.responseText)
    }
  }

  private static func unreadable(_ body: ByteBuffer, kind: String?, _ problem: String)
    -> APIStatus
  {
    guard let kind else { return .badRequest(problem) }
    return .badRequest(
      "the object provided is unrecognized (must be of type \(kind)): \(problem) "
        + "(\(summary(of: body)))")
  }

  /// The first bytes of a body, in which its sender may know it again.
  private static func summary(of body: ByteBuffer) -> String {
    let bytes = body.readableBytesView
    guard let first = bytes.first else { return "<empty>" }
    let start = bytes.prefix(30)
    let text =
      first == UInt8(ascii: "{")
      ? String(decoding: start, as: UTF8.self)
      : start.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined()
    return bytes.count > start.count ? text + " ..." : text
  }
}
