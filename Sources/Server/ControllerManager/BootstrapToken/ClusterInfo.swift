import Crypto
import Foundation
import JSONDocument
import KubernetesClient
import KubernetesCore

/// The ConfigMap `cluster-info` of kube-public, from which a node that joins learns where the cluster is and
/// whom it may trust. Anybody reads it; who knows a bootstrap token sees by its signature that it is
/// genuine. Pure.
enum ClusterInfo {
  static let namespace = "kube-public"
  static let name = "cluster-info"
  /// Before a token's id, in the names of signatures.
  static let signaturePrefix = "jws-kubeconfig-"

  /// The ConfigMap with one signature for each token that is for signing, and no others; nil where it has
  /// them already, or nothing to sign.
  static func signed(_ object: JSONValue, tokens secrets: [JSONValue], nowSeconds: Int64)
    -> JSONValue?
  {
    guard let content = object.at("data", "kubeconfig")?.stringValue else { return nil }
    var data = object["data"]?.objectValue ?? [:]
    for name in data.keys where name.hasPrefix(signaturePrefix) { data[name] = nil }
    for token in secrets.compactMap({ token(in: $0, nowSeconds: nowSeconds) }) {
      data[signaturePrefix + token.id] = .string(
        signature(of: content, id: token.id, secret: token.secret))
    }
    var signed = object
    signed["data"] = .object(data)
    return signed == object ? nil : signed
  }

  /// The token in a Secret, where it is good and meant for signing.
  static func token(in object: JSONValue, nowSeconds: Int64) -> (id: String, secret: String)? {
    func text(_ name: String) -> String {
      object.at("data", name)?.stringValue.flatMap(Base64.decode).map {
        String(decoding: $0, as: UTF8.self)
      } ?? ""
    }
    let (id, secret) = (text("token-id"), text("token-secret"))
    guard id.utf8.count == 6, object.meta.name == "bootstrap-token-" + id, !secret.isEmpty,
      text("usage-bootstrap-signing") == "true",
      !BootstrapTokenController.isExpired(object, nowSeconds: nowSeconds)
    else { return nil }
    return (id, secret)
  }

  /// A JSON Web Signature (RFC 7515) without its content, which the reader has.
  static func signature(of content: String, id: String, secret: String) -> String {
    let header = Base64URL.encode(#"{"alg":"HS256","kid":"\#(id)"}"#.utf8)
    let code = HMAC<SHA256>.authenticationCode(
      for: Data("\(header).\(Base64URL.encode(content.utf8))".utf8),
      using: SymmetricKey(data: Data(secret.utf8)))
    return "\(header)..\(Base64URL.encode(code))"
  }
}
