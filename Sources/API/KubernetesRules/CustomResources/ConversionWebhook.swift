import JSONDocument
import KubernetesCore

/// The webhook that converts the objects of a definition between its versions.
public struct ConversionWebhook: Sendable, Hashable {
  public let client: AdmissionWebhook.Client
  /// PEM; empty for the system's certificate authorities.
  public let certificateAuthorities: [UInt8]
  /// `v1`, or `v1beta1` where that is all that it reads.
  public let reviewVersion: String
  /// Upstream's bound, which no definition can change.
  public static let timeoutSeconds = 30

  /// - Parameter conversion: `spec.conversion` of a definition; nil for the strategy None.
  init?(_ conversion: JSONValue?) {
    guard conversion?["strategy"] == "Webhook", let webhook = conversion?["webhook"] else {
      return nil
    }
    client = AdmissionWebhook.Client(webhook["clientConfig"])
    certificateAuthorities =
      Base64.decode(webhook.at("clientConfig", "caBundle")?.stringValue ?? "") ?? []
    reviewVersion =
      webhook.texts("conversionReviewVersions").first { $0 == "v1" || $0 == "v1beta1" } ?? "v1"
  }

  /// What the webhook is sent: `ConversionReview`.
  public func review(of objects: [JSONValue], to apiVersion: String, uid: String) -> JSONValue {
    [
      "kind": "ConversionReview", "apiVersion": .string("apiextensions.k8s.io/\(reviewVersion)"),
      "request": [
        "uid": .string(uid), "desiredAPIVersion": .string(apiVersion), "objects": .array(objects),
      ],
    ]
  }

  /// An answer that can't be used.
  public struct Malformed: Error, Sendable {
    public var message: String
  }

  /// The converted objects out of the webhook's answer, with the metadata that is not its to change.
  public func objects(
    in answer: [UInt8], of originals: [JSONValue], to apiVersion: String, uid: String
  ) throws(Malformed) -> [JSONValue] {
    guard let review = try? JSONValue(parsing: answer), let response = review["response"] else {
      throw Malformed(message: "no response provided")
    }
    guard response["uid"]?.stringValue == uid else {
      throw Malformed(
        message: "expected response.uid=\(GoFormat.quoted(uid)), got "
          + GoFormat.quoted(response["uid"]?.stringValue ?? ""))
    }
    guard response.at("result", "status") == "Success" else {
      throw Malformed(
        message: response.at("result", "message")?.stringValue ?? "response.result.status was '"
          + (response.at("result", "status")?.stringValue ?? "") + "', not 'Success'")
    }
    let converted = response["convertedObjects"]?.arrayValue ?? []
    guard converted.count == originals.count else {
      throw Malformed(
        message: "webhook returned \(converted.count) objects, expected \(originals.count)")
    }
    var objects: [JSONValue] = []
    for (index, (object, original)) in zip(converted, originals).enumerated() {
      let version = object["apiVersion"]?.stringValue ?? ""
      guard version == apiVersion, object["kind"] == original["kind"] else {
        throw Malformed(
          message: "invalid groupVersion or kind of response.convertedObjects[\(index)]: "
            + "\(version), Kind=\(object["kind"]?.stringValue ?? "")")
      }
      var object = object
      var metadata = original["metadata"] ?? [:]
      for key in ["labels", "annotations"] { metadata[key] = object.at("metadata", key) }
      object["metadata"] = metadata
      objects.append(object)
    }
    return objects
  }
}
