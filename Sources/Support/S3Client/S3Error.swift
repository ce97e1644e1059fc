/// A failed request or unusable configuration. The description never contains credentials.
public struct S3Error: Error, Sendable, Hashable, CustomStringConvertible {
  public var description: String
  /// Whether the same request may succeed later.
  public private(set) var isTransient: Bool = false
  /// Whether the server responded, with an error.
  var isResponse: Bool = false

  init(_ description: String, isTransient: Bool = false) {
    self.description = description
    self.isTransient = isTransient
  }

  /// Describes an error response. Only its code and message are used, because other elements may
  /// repeat the signed request.
  init(status: UInt, body: String, request: String) {
    let document = XMLText(body)
    let code = document.text(of: "Code") ?? "HTTP \(status)"
    let message = document.text(of: "Message").map { " (\($0.prefix(200)))" } ?? ""
    let isTransient = status >= 500 || status == 429 || status == 200 || code == "RequestTimeout"
    let advice: String =
      switch code {
      case "NoSuchBucket": "create the bucket or correct its name"
      case "NoSuchKey": "the object was deleted meanwhile; try again"
      case "InvalidAccessKeyId", "SignatureDoesNotMatch", "ExpiredToken", "InvalidToken":
        "check the credentials"
      case "RequestTimeTooSkewed": "correct this machine's clock"
      case "AuthorizationHeaderMalformed", "PermanentRedirect": "check the region and the endpoint"
      default:
        status == 403
          ? "check the credentials and their permissions"
          : isTransient ? "check the S3 server" : "check the endpoint, the region and the bucket"
      }
    let cause = (code.prefix(100) + message).filter { !$0.isNewline }
    self.init("\(request): \(cause); \(advice)", isTransient: isTransient)
    isResponse = true
  }
}
