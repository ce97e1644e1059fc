import JSONDocument
import KubernetesCore

/// What the server and a webhook say to each other: `AdmissionReview`. Pure.
public enum AdmissionReview {
  /// What a webhook answers.
  public struct Response: Sendable {
    public var isAllowed: Bool
    /// A JSON patch; nil where nothing is to be changed.
    public var patch: JSONValue?
    /// Of a refusal: a Status.
    public var status: JSONValue?
    public var warnings: [String]
    public var auditAnnotations: [String: String] = [:]
  }

  /// An answer that can't be used.
  public struct Malformed: Error, Sendable {
    public var message: String
  }

  private static let group = "admission.k8s.io"
  private static let versions = ["v1", "v1beta1"]
  private static let kind = "AdmissionReview"

  public static func request(
    _ attributes: AdmissionAttributes, uid: String, version: String
  ) -> JSONValue {
    var request: JSONValue = ["uid": .string(uid)]
    for (name, value) in attributes.request.objectValue ?? [:] { request[name] = value }
    request["object"] = attributes.object ?? .null
    request["oldObject"] = attributes.oldObject ?? .null
    return [
      "kind": .string(kind), "apiVersion": .string("\(group)/\(version)"), "request": request,
    ]
  }

  /// - Parameter isMutating: whether the webhook may change the object.
  public static func response(
    _ body: [UInt8], uid: String, version: String, isMutating: Bool
  ) throws(Malformed) -> Response {
    let review = try parse(body, version: version)
    func invalid(_ message: String) -> Malformed {
      Malformed(message: "received invalid webhook response: \(message)")
    }
    guard let response = review["response"], response.objectValue != nil else {
      throw invalid("webhook response was absent")
    }
    // Before v1 nobody looked at these.
    if version == "v1" {
      let answered = response["uid"]?.stringValue ?? ""
      guard answered == uid else {
        throw invalid(
          "expected response.uid=\(GoFormat.quoted(uid)), got \(GoFormat.quoted(answered))")
      }
      let wanted = "\(group)/v1, Kind=AdmissionReview"
      let given =
        "\(review["apiVersion"]?.stringValue ?? ""), Kind=\(review["kind"]?.stringValue ?? "")"
      guard given == wanted else {
        throw invalid("expected webhook response of \(wanted), got \(given)")
      }
    }
    let patch = response["patch"]?.stringValue ?? ""
    let type = response["patchType"]?.stringValue
    if version == "v1" {
      switch (isMutating, patch.isEmpty, type) {
      case (false, false, _): throw invalid("validating webhook may not return response.patch")
      case (false, _, _?): throw invalid("validating webhook may not return response.patchType")
      case (true, false, nil):
        throw invalid("webhook returned response.patch but not response.patchType")
      case (true, true, _?):
        throw invalid("webhook returned response.patchType but not response.patch")
      default: break
      }
    }
    return Response(
      isAllowed: response["allowed"]?.boolValue ?? false,
      patch: isMutating && !patch.isEmpty
        ? try operations(patch, type: version == "v1" ? type : nil) : nil,
      status: response["status"], warnings: response.texts("warnings"),
      auditAnnotations: Dictionary(
        (response["auditAnnotations"]?.objectValue ?? [:]).compactMap { key, value in
          value.stringValue.map { (key, $0) }
        }, uniquingKeysWith: { first, _ in first }))
  }

  private static func parse(_ body: [UInt8], version: String) throws(Malformed) -> JSONValue {
    func failed(_ message: String) -> Malformed {
      Malformed(message: "failed to call webhook: \(message)")
    }
    guard !body.isEmpty else {
      throw failed(
        "0-length response with status code: 200 and content type: application/json")
    }
    let review: JSONValue
    do {
      review = try JSONValue(parsing: body)
    } catch {
      guard body.first == UInt8(ascii: "{") else { throw failed(unreadable("string")) }
      throw failed("couldn't get version/kind; json parse error: \(error)")
    }
    guard review.objectValue != nil || review.isNull else {
      throw failed(unreadable(review.typeName))
    }
    let given = review["kind"]?.stringValue ?? kind
    let wanted = "\(group)/\(version)"
    let apiVersion = review["apiVersion"]?.stringValue ?? wanted
    guard given == kind, versions.contains(where: { apiVersion == "\(group)/\($0)" }) else {
      throw failed(
        "no kind \(GoFormat.quoted(given)) is registered for version "
          + "\(GoFormat.quoted(apiVersion)) in scheme \"pkg/util/webhook/client.go:71\"")
    }
    guard apiVersion == wanted else {
      let older = apiVersion.dropFirst(group.count + 1)
      throw failed("converting (\(older).\(kind)) to (\(version).\(kind)): unknown conversion")
    }
    return review
  }

  /// What is no JSON is taken for YAML, in which it is a text.
  private static func unreadable(_ typeName: String) -> String {
    "couldn't get version/kind; json parse error: json: cannot unmarshal \(typeName) into Go value of "
      + #"type struct { APIVersion string "json:\"apiVersion,omitempty\""; "#
      + #"Kind string "json:\"kind,omitempty\"" }"#
  }

  /// The operations of a patch; nil where there are none, of whatever type it says it is.
  private static func operations(_ patch: String, type: String?) throws(Malformed) -> JSONValue? {
    guard let bytes = Base64.decode(patch), let value = try? JSONValue(parsing: bytes) else {
      throw Malformed(
        message: "received undecodable patch in webhook response: not base64-encoded JSON")
    }
    guard let operations = value.arrayValue else {
      throw Malformed(
        message: "received undecodable patch in webhook response: json: cannot unmarshal "
          + "\(value.typeName) into Go value of type jsonpatch.Patch")
    }
    guard !operations.isEmpty else { return nil }
    guard type == nil || type == "JSONPatch" else {
      throw Malformed(message: "unsupported patch type \(GoFormat.quoted(type ?? ""))")
    }
    return value
  }
}
